// The protocol times as people type them: a preset, and single times that override it.
import { formatDuration } from '@koi/lib/config/config-duration';
import { ConfigError } from '@koi/lib/config/config-error';
import { parseConfig } from '@koi/lib/config/config-file';
import type { ProtocolTimes } from '@koi/lib/config/lost-lease-times';
import { PRESET_NAMES, PRESETS, percent } from '@koi/lib/config/timing-rules';
import { misused } from '@koi/lib/terminal/command-failure';

export const TIME_KEYS = [
  'heartbeat',
  'leaderLease',
  'masterLease',
  'demoteGrace',
  'drift',
] as const satisfies readonly (keyof ProtocolTimes)[];

type TimeKey = (typeof TIME_KEYS)[number];

/** The keys of the section `timing`, with their values as koi.yaml has them. */
export type WantedTimes = Readonly<{ preset: string } & Partial<Record<TimeKey, string>>>;

/** The form of a time's value. Such a value needs no quotes in YAML. */
const VALUE = /^\d[\d.]*( ?[a-z%]+)?$/i;

/**
 * Parses the arguments PRESET [KEY=VALUE ...] into the wanted protocol times. Throws a usage error if they are invalid.
 */
export function readTimes([preset = '', ...settings]: readonly string[]): WantedTimes {
  if (!PRESET_NAMES.some((name) => name === preset))
    throw misused(
      `${preset} is not a preset`,
      `give one of these as the first argument: ${PRESET_NAMES.join(', ')}`,
    );
  const own: Partial<Record<TimeKey, string>> = {};
  for (const setting of settings) {
    const key = TIME_KEYS.find((one) => setting.startsWith(`${one}=`));
    if (key === undefined)
      throw misused(
        `${setting}: must be KEY=VALUE, where KEY is one of ${TIME_KEYS.join(', ')}`,
        'the other keys of `timing` need no restart: edit koi.yaml, and run `koi-admin reconfigure`',
      );
    const value = setting.slice(key.length + 1);
    if (!VALUE.test(value))
      throw misused(`${setting}: must be a value like ${key === 'drift' ? '3%' : '500ms or 10s'}`);
    if (key in own) throw misused(`${key} is given twice`);
    own[key] = value;
  }
  return { preset, ...own };
}

/** Returns the times as the arguments PRESET [KEY=VALUE ...], which `readTimes` parses. */
export function wordsOf({ preset, ...own }: WantedTimes): readonly string[] {
  return [preset, ...Object.entries(own).map(([key, value]) => `${key}=${value}`)];
}

/**
 * Resolves a preset and its overrides into all protocol times, as the daemons would. Throws a usage error if they would
 * refuse these times with so many electors.
 */
export function resolveTimes(timing: WantedTimes, electorCount: number): ProtocolTimes {
  const electors = Array.from({ length: electorCount }, (_, index) => ({
    name: `host${index}`,
    address: `127.0.0.1:${index + 1}`,
  }));
  try {
    const text = JSON.stringify({ cluster: 'koi', electors, timing });
    return parseConfig(text, 'koi.yaml', 'host0').timing;
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    throw misused(error.problems.map(({ key, text }) => `${key}: ${text}`).join('\n'));
  }
}

/** Returns the names of the protocol times in which two sets differ. */
export function differingKeys(one: ProtocolTimes, other: ProtocolTimes): readonly TimeKey[] {
  return TIME_KEYS.filter((key) => formatProtocolTime(one, key) !== formatProtocolTime(other, key));
}

/** Formats the value of one protocol time as one word of a command, such as "500ms" or "3%". */
export function formatProtocolTime(times: ProtocolTimes, key: TimeKey): string {
  return (key === 'drift' ? percent(times.drift) : formatDuration(times[key])).replace(' ', '');
}

/** Returns the shortest way to type these times: the nearest preset, and the single times that differ from it. */
export function spellTimes(times: ProtocolTimes): WantedTimes {
  const distance = (name: keyof typeof PRESETS) => differingKeys(PRESETS[name], times).length;
  const [preset = 'default'] = PRESET_NAMES.toSorted((a, b) => distance(a) - distance(b));
  const own = differingKeys(PRESETS[preset], times).map((key) => [
    key,
    formatProtocolTime(times, key),
  ]);
  return { preset, ...Object.fromEntries(own) };
}
