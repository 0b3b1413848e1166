// The settings in a host's koi.yaml that a cluster.yaml can describe. The electors, the protocol times and the watchdog
// are not among them, because each has a command of its own.
import { deepEqual } from '@koi/lib/base/deep-equal';
import { ConfigSource } from '@koi/lib/config/config-source';
import { parseYaml } from '@koi/lib/config/yaml-parser';
import { isMap } from 'yaml';

/** These keys are compared and replaced as a whole. */
export const WHOLE_KEYS = ['preempt', 'http', 'notify', 'recovery', 'services'] as const;

/** The keys of these sections are compared and replaced one by one. */
export const SECTION_KEYS = {
  runner: ['mode', 'priority', 'groups', 'differs', 'fence'],
  timing: ['status', 'suspendFor', 'initialPromotion', 'forgetAfter', 'takeoverLimit'],
} as const;

const KEYS = [
  ...WHOLE_KEYS,
  ...Object.entries(SECTION_KEYS).flatMap(([section, keys]) =>
    keys.map((key) => `${section}.${key}`),
  ),
];

/** Values as they are written, by keys such as `http` and `runner.priority`. */
export type HostSettings = Readonly<Record<string, unknown>>;

/** Picks the settings from the parsed content of a koi.yaml, or of a part of a cluster.yaml. */
export function settingsIn(content: unknown): HostSettings {
  const valueAt = (key: string) =>
    key.split('.').reduce((section, step) => Object(section)[step], content) ?? undefined;
  return Object.fromEntries(
    KEYS.map((key) => [key, valueAt(key)]).filter(([, value]) => value !== undefined),
  );
}

export function settingsOfText(text: string): HostSettings {
  return settingsIn(new ConfigSource(text, 'koi.yaml').content);
}

/** The reverse of `settingsIn`. */
export function contentOf(settings: HostSettings): Record<string, unknown> {
  const content: Record<string, unknown> = {};
  for (const key of KEYS.filter((one) => one in settings)) {
    const [first = '', second] = key.split('.');
    content[first] =
      second === undefined ? settings[key] : { ...Object(content[first]), [second]: settings[key] };
  }
  return content;
}

export function changedKeys(one: HostSettings, other: HostSettings): readonly string[] {
  return KEYS.filter((key) => !deepEqual(one[key], other[key]));
}

/** Returns the text of a koi.yaml with exactly these settings. Its other keys and its comments stay. */
export function withSettings(text: string, wanted: HostSettings): string {
  const document = parseYaml(text, 'koi.yaml');
  for (const key of changedKeys(settingsOfText(text), wanted)) {
    const path = key.split('.');
    const [first = ''] = path;
    const section = document.get(first);
    // `timing: virtual` is short for a section with a preset.
    if (path.length > 1 && !isMap(section))
      document.set(
        first,
        document.createNode(first === 'timing' && section ? { preset: section } : {}),
      );
    if (key in wanted) document.setIn(path, document.createNode(wanted[key]));
    else document.deleteIn(path);
    const rest = document.get(first);
    if (path.length > 1 && isMap(rest) && rest.items.length === 0) document.delete(first);
  }
  return document.toString({ lineWidth: 0 });
}
