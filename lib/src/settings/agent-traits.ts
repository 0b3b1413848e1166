// Reads an agent's optional `traits.yaml`: what koi has to know about its settings to change them safely. Every new
// fact about an agent belongs here. During an upgrade the earlier koi-runner reads the new files, and only in this one
// does it skip keys that it lacks. Releases up to a00140ec refuse them here too.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import type { ConfigProblem } from '../config/config-error.ts';
import { checkedContent, readConfigText } from '../config/config-file.ts';
import { ConfigSource } from '../config/config-source.ts';
import { nearest, section, sectionOf, wanted } from '../config/config-value.ts';
import { prose, type Setting, sentence } from './setting.ts';

export const TRAITS_FILE = 'traits.yaml';

const TARGETS = ['file', 'directory', 'password'] as const;

export interface AgentTraits {
  /** The settings of which a service that runs keeps the old value until its restart. */
  readonly restart: readonly string[];
  /** What must be at the path in a setting. A `password` is a file that is the same on all hosts. */
  readonly names: Readonly<Record<string, (typeof TARGETS)[number]>>;
  /** The values with which nothing runs on a standby. Absent: something always does. */
  readonly 'idle-standby'?: Readonly<Record<string, string>> | undefined;
  /** What a service must not set, or not together, and why. These may be settings that only other agents have. */
  readonly refuses?:
    | readonly { readonly settings: readonly string[]; readonly why: string }[]
    | undefined;
  /** A warning for each key that this release does not know. */
  readonly skipped: readonly ConfigProblem[];
}

/** Whether a setting names a file that may have secrets, and that root opens. */
export function isSecretFile(setting: string, names: AgentTraits['names']): boolean {
  return names[setting] === 'password' || setting.endsWith('-file');
}

/**
 * Reads the traits.yaml in an agent's directory: which settings need a restart, name files, or are refused. Without the
 * file, the traits are empty. Rejects with a `ConfigError` that lists its problems.
 */
export async function readTraits(
  folder: string,
  settings: readonly Setting[],
): Promise<AgentTraits> {
  const file = join(folder, TRAITS_FILE);
  if (!existsSync(file)) return { restart: [], names: {}, skipped: [] };
  const isKnown = (name: string) => settings.some((one) => one.name === name);
  const setting = v.pipe(v.string(), v.check(isKnown, 'is not a setting in agent.yaml'));
  const target = v.picklist(TARGETS, wanted(`one of ${TARGETS.join(', ')}`));
  const refusal = section({
    settings: v.pipe(
      v.array(prose, wanted('a list of settings')),
      v.minLength(1, 'must not be empty'),
    ),
    why: sentence,
  });
  const known = {
    restart: v.optional(v.array(setting, wanted('a list of settings')), []),
    names: v.optional(sectionOf(setting, target, 'a section of settings'), {}),
    'idle-standby': v.optional(sectionOf(setting, prose, 'a section of settings')),
    refuses: v.optional(v.array(refusal, wanted('a list of refusals'))),
  };
  const source = new ConfigSource(await readConfigText(file, { regularFileOnly: true }), file);
  // A misspelt `restart` stays an error: koi would stop a service with the wrong settings.
  const later = Object.keys(source.content ?? {}).filter(
    (key) => nearest(key, Object.keys(known)) === undefined,
  );
  const anything: object = Object.fromEntries(later.map((key) => [key, v.unknown()]));
  return {
    ...checkedContent(source, section({ ...anything, ...known })),
    skipped: later.map((key) =>
      source.atKey([key], 'is ignored, because this release of koi does not know it'),
    ),
  };
}
