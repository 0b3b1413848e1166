// Reads and checks a cluster.yaml, which describes the hosts of a cluster and their settings.

import { NAME_PATTERN } from '@koi/lib/base/name-pattern';
import type { Config } from '@koi/lib/config/config';
import { ConfigError } from '@koi/lib/config/config-error';
import { checkedContent, parseConfig } from '@koi/lib/config/config-file';
import { ConfigSource, type KeyPath } from '@koi/lib/config/config-source';
import * as value from '@koi/lib/config/config-value';
import { PRESET_NAMES } from '@koi/lib/config/timing-rules';
import { isNumbered, isWatchdogDevice } from '@koi/lib/config/watchdog-device';
import { Failure } from '@koi/lib/terminal/command-failure';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import * as v from 'valibot';
import {
  contentOf,
  type HostSettings,
  SECTION_KEYS,
  settingsIn,
  WHOLE_KEYS,
} from '../own-host/host-settings.ts';
import { TIME_KEYS, type WantedTimes } from '../own-host/wanted-times.ts';
import { readNode } from '../pki/node-address.ts';
import { inlineWebhooks, withWebhooksOf } from './withheld-webhooks.ts';

export const CLUSTER_FILE = 'cluster.yaml';

export interface WantedHost {
  readonly name: string;
  /** host:port. Undefined: the name is resolved when the host joins. */
  readonly address: string | undefined;
  readonly votes: boolean;
  readonly isWitness: boolean;
  /** The common settings, overridden by its own. */
  readonly settings: HostSettings;
  /** These follow from the settings. */
  readonly isPassive: boolean;
  readonly differs: readonly string[];
  readonly groups: Config['runner']['groups'];
}

export interface ClusterFile {
  readonly name: string;
  /** In the order of the file, the witnesses last. */
  readonly hosts: readonly WantedHost[];
  /** Undefined: the cluster keeps its times. */
  readonly times: WantedTimes | undefined;
  /** True: any device that works. Undefined: the hosts keep what they have. */
  readonly watchdog: boolean | string | undefined;
  /** Whether a host keeps the settings that the file does not mention. Otherwise they return to their defaults. */
  readonly keepsOthers: boolean;
}

/** koi.yaml's own schema checks these values, once they are put together for each host. */
const unchecked = (keys: readonly string[]) =>
  Object.fromEntries(keys.map((key) => [key, v.optional(v.unknown())]));

const SETTINGS = {
  ...unchecked(WHOLE_KEYS),
  runner: value.optionalSection(unchecked(SECTION_KEYS.runner)),
};

/** Returns a schema that reads a text as the value of `key` in a section. */
const shortFor = (key: string) =>
  v.pipe(
    v.unknown(),
    v.transform((input) => (typeof input === 'string' ? { [key]: input } : (input ?? {}))),
  );

const address = value.readBy((input) => {
  try {
    if (typeof input === 'string') return { value: readNode(`host=${input}`).address };
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
  }
  return value.wanted('an address like 10.0.0.1 or 10.0.0.1:42012')({ input });
});

const OWN = {
  address: v.optional(address),
  ...SETTINGS,
  timing: value.optionalSection(unchecked(SECTION_KEYS.timing)),
};

const isList = (input: unknown): input is string[] =>
  Array.isArray(input) && input.every((name) => typeof name === 'string');

/** Returns a schema for hosts by their names. A list of names is short for hosts without settings. */
const hostsWith = <Entry extends v.GenericSchema>(entry: Entry) =>
  v.pipe(
    v.unknown(),
    v.check(
      (input) => !isList(input) || new Set(input).size === input.length,
      'lists a host twice',
    ),
    v.transform((input) =>
      isList(input) ? Object.fromEntries(input.map((name) => [name, null])) : (input ?? {}),
    ),
    value.sectionOf(
      v.pipe(v.string(), v.regex(NAME_PATTERN, 'is not a valid host name')),
      entry,
      'a list like [a, b], or a section with lines like `a: 10.0.0.1`',
    ),
  );

const watchdog = value.readBy<boolean | string>((input) => {
  const flag = value.parseBoolean(input);
  if (flag !== undefined) return { value: flag };
  // A host stores another name for a numbered device, so it would always differ.
  return typeof input === 'string' && isWatchdogDevice(input) && !isNumbered(input)
    ? { value: input }
    : value.wanted('on, off, softdog or identity:NAME')({ input });
});

const Content = value.section({
  cluster: value.name,
  hosts: v.pipe(
    hostsWith(
      v.pipe(shortFor('address'), value.section({ ...OWN, vote: v.optional(value.flag, 'yes') })),
    ),
    v.minEntries(1, 'must name at least one host'),
  ),
  witnesses: v.optional(hostsWith(v.pipe(shortFor('address'), value.section(OWN))), {}),
  timing: v.optional(
    v.pipe(
      shortFor('preset'),
      value.section({
        preset: v.optional(value.word(...PRESET_NAMES)),
        ...unchecked([...TIME_KEYS, ...SECTION_KEYS.timing]),
      }),
    ),
    {},
  ),
  watchdog: v.optional(watchdog),
  keepOtherSettings: v.optional(value.flag, 'no'),
  ...SETTINGS,
});

function timesIn(timing: Readonly<Record<string, unknown>>): WantedTimes | undefined {
  const given = ['preset', ...TIME_KEYS].filter((key) => timing[key] !== undefined);
  if (given.length === 0) return undefined;
  const words = given.map((key) => [key, String(timing[key]).replace(' ', '')]);
  return { preset: 'default', ...Object.fromEntries(words) };
}

/** Whether a host's settings let it be the master of a group. The empty name stands for the services in no group. */
export function mayBeMaster({ isWitness, isPassive, groups }: WantedHost, group: string): boolean {
  return !isWitness && (groups[group]?.mode ?? (isPassive ? 'passive' : 'active')) === 'active';
}

/** Parses the text of a cluster.yaml. Throws a `ConfigError` with the place of each mistake. */
export function parseClusterFile(text: string, file: string): ClusterFile {
  const source = new ConfigSource(text, file);
  const content = checkedContent(source, Content);
  const times = timesIn(content.timing);
  const both = Object.keys(content.witnesses).find((name) => Object.hasOwn(content.hosts, name));
  if (both !== undefined)
    throw new ConfigError([
      source.atKey(['witnesses', both], 'is also listed under `hosts`: remove one of the two'),
    ]);
  const entries = [
    ...Object.entries(content.hosts).map(([name, own]) => ({
      name,
      own,
      votes: own.vote,
      list: 'hosts',
    })),
    ...Object.entries(content.witnesses).map(([name, own]) => ({
      name,
      own,
      votes: true,
      list: 'witnesses',
    })),
  ];
  const electors = entries
    .filter(({ votes }) => votes)
    .map(({ name }, index) => ({ name, address: `192.0.2.${index + 1}:42012` }));
  const hosts = entries.map(({ name, own, votes, list }, index): WantedHost => {
    const fail = (path: KeyPath, mistake: string) => new ConfigError([source.atKey(path, mistake)]);
    const earlier = entries.slice(0, index);
    const twin = earlier.find(
      (one) => own.address !== undefined && one.own.address === own.address,
    );
    if (twin !== undefined) throw fail([list, name], `has the same address as ${twin.name}`);
    const settings = { ...settingsIn(content), ...settingsIn(own) };
    const placeOf = (path: KeyPath) =>
      source.has([list, name, ...path]) ? [list, name, ...path] : path;
    const [secret] = inlineWebhooks(settings);
    if (secret !== undefined) throw fail(placeOf(['notify', secret]), NO_SECRET);
    // koi.yaml would take both for the relative path of a program.
    if (/^(none$|https?:)/i.test(String(settings['notify'])))
      throw fail(
        placeOf(['notify']),
        'must be off, the path of a program, or like { people: "file:/etc/koi/webhook" }',
      );
    const { runner } = checkedConfig({ name, electors, times, settings }, (path, mistake) =>
      source.atValue(placeOf(path), mistake),
    );
    const role = { votes, isWitness: list === 'witnesses', isPassive: runner.mode === 'passive' };
    return {
      name,
      address: own.address,
      ...role,
      settings,
      differs: runner.differs,
      groups: runner.groups,
    };
  });
  const groups = ['', ...hosts.flatMap((host) => Object.keys(host.groups))];
  const idle = groups.find((group) => !hosts.some((host) => mayBeMaster(host, group)));
  if (idle !== undefined)
    throw new ConfigError([
      source.atKey(
        ['hosts'],
        `are all passive${idle && ` in the group ${idle}`}, so nobody could be master`,
      ),
    ]);
  const { cluster: name, keepOtherSettings: keepsOthers } = content;
  return { name, hosts, times, watchdog: content.watchdog, keepsOthers };
}

const NO_SECRET =
  "must not contain a webhook's address, because that is a secret: write file:/etc/koi/webhook, " +
  'and put the address into that file with `koi-setup notify`';

interface Sketch {
  readonly name: string;
  readonly electors: readonly object[];
  readonly times: WantedTimes | undefined;
  readonly settings: HostSettings;
}

/** Checks the koi.yaml that a host would have. `problemAt` finds a key of that file in cluster.yaml. */
function checkedConfig(
  { name, electors, times, settings }: Sketch,
  problemAt: ConfigSource['atValue'],
) {
  const anyAddress = 'https://example.org/';
  const own = contentOf(
    withWebhooksOf({ notify: { people: anyAddress, webhook: anyAddress } }, settings),
  );
  const timing = { ...times, ...Object(own['timing']) };
  const whole = { cluster: 'koi', name, electors, tls: 'insecure', ...own, timing };
  try {
    return parseConfig(JSON.stringify(whole), CONFIG_FILE, name);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    const pathOf = (key: string) =>
      key
        .replace(/^electors.*/, 'hosts')
        .replace(/\[.*/, '')
        .split('.');
    throw new ConfigError(error.problems.map(({ key, text }) => problemAt(pathOf(key), text)));
  }
}
