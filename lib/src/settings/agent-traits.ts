// Reads an agent's optional `traits.yaml`: what koi has to know about the agent beyond its settings' types. Every new
// fact about an agent belongs here. During an upgrade the old koi-runner reads the new files, and this is the only one
// in which it skips unknown keys. A new key must not resemble an old one, or it would be refused as a misspelling.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import type { ConfigProblem } from '../config/config-error.ts';
import { checkedContent, readConfigText } from '../config/config-file.ts';
import { ConfigSource } from '../config/config-source.ts';
import { nearest, section, sectionOf, wanted } from '../config/config-value.ts';
import { readAgent } from './agent-file.ts';
import { prose, type Setting, sentence } from './setting.ts';

export const TRAITS_FILE = 'traits.yaml';

const TARGETS = ['file', 'directory', 'password'] as const;

/** M17: what a setting can name that only one service of a host may have. */
const OWNED_KINDS = [
  'data directory',
  'data file',
  'mount point',
  'device',
  'port',
  'unit',
  'address',
] as const;

export type OwnedKind = (typeof OWNED_KINDS)[number];

const SUSPENSION_PARTS = ['frozen', 'demoted', 'needless'] as const;

/** The names of programs and packages are passed to other programs, so they must not look like options or paths. */
const plainName = v.pipe(
  v.string(wanted('a name')),
  v.regex(/^[A-Za-z0-9][\w.+-]*$/, 'must be a plain name, such as rsync'),
);

/** For each program that an agent needs, its package for each package manager. */
export const Needs = sectionOf(
  plainName,
  section({ apt: plainName, dnf: plainName }),
  'a section of programs',
);

export type Needs = v.InferOutput<typeof Needs>;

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
  /** The kind of resource that each of these settings names. */
  readonly owns: Readonly<Record<string, OwnedKind>>;
  readonly needs: Needs;
  /** S1: what happens to its services while a primary is suspended. See `inSuspension` of a service's definition. */
  readonly suspension?: (typeof SUSPENSION_PARTS)[number] | undefined;
  /** The settings that name the units which systemd runs after a hand-back, on the last master and on kept standbys. */
  readonly 'hand-back'?:
    | { readonly master: readonly string[]; readonly standby: readonly string[] }
    | undefined;
  /** A warning for each key that this release does not know. */
  readonly skipped: readonly ConfigProblem[];
}

function oneOf<const Choice extends string>(choices: readonly Choice[]) {
  return v.picklist(choices, wanted(`one of ${choices.join(', ')}`));
}

/** Whether a setting names a file that may have secrets, and that root opens. */
export function isSecretFile(setting: string, names: AgentTraits['names']): boolean {
  return names[setting] === 'password' || setting.endsWith('-file');
}

/**
 * Reads the traits.yaml in an agent's directory. Without the file, the traits are empty. Rejects with a `ConfigError`
 * that lists its problems. `settings`: those of its agent.yaml, if the caller has read that already.
 */
export async function readTraits(
  folder: string,
  settings?: readonly Setting[],
): Promise<AgentTraits> {
  const declared = settings ?? (await readAgent(folder)).settings;
  const file = join(folder, TRAITS_FILE);
  if (!existsSync(file)) return { restart: [], names: {}, owns: {}, needs: {}, skipped: [] };
  const isKnown = (name: string) => declared.some((one) => one.name === name);
  const setting = v.pipe(v.string(), v.check(isKnown, 'is not a setting in agent.yaml'));
  const list = v.array(setting, wanted('a list of settings'));
  const refusal = section({
    settings: v.pipe(
      v.array(prose, wanted('a list of settings')),
      v.minLength(1, 'must not be empty'),
    ),
    why: sentence,
  });
  const known = {
    restart: v.optional(list, []),
    names: v.optional(sectionOf(setting, oneOf(TARGETS), 'a section of settings'), {}),
    'idle-standby': v.optional(sectionOf(setting, prose, 'a section of settings')),
    refuses: v.optional(v.array(refusal, wanted('a list of refusals'))),
    owns: v.optional(sectionOf(setting, oneOf(OWNED_KINDS), 'a section of settings'), {}),
    needs: v.optional(Needs, {}),
    suspension: v.optional(oneOf(SUSPENSION_PARTS)),
    'hand-back': v.optional(
      section({
        master: v.pipe(list, v.minLength(1, 'must not be empty')),
        standby: v.optional(list, []),
      }),
    ),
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
