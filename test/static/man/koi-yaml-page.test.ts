// Compares koi.yaml(5) with the code that reads the configuration: every key, its type, default and limits, and the
// keys that a reload can change. The test gives valid and invalid values to that code.

import { type Config, RELOADED, scriptTimeouts } from '@koi/lib/config/config';
import { DURATION_MAX, formatDuration, readDuration } from '@koi/lib/config/config-duration';
import { ConfigError } from '@koi/lib/config/config-error';
import { parseConfig } from '@koi/lib/config/config-file';
import {
  DEMOTE_GRACE_MIN,
  DRIFT_MIN,
  failover,
  LEADER_LEASE_HEARTBEATS,
  PRESETS,
} from '@koi/lib/config/timing-rules';
import test from 'ava';
import { MarkedPage } from './marked-page.ts';
import { itemsOf, readPage } from './mdoc-page.ts';

const page = readPage('koi.yaml.5');

interface Key {
  /** Its section in the file; empty: the top level. */
  readonly section: string;
  readonly name: string;
  /** The allowed words, if it takes words. */
  readonly words: readonly string[];
  /** Its type, such as `duration`; empty: it takes only words. */
  readonly kind: string;
  readonly required: boolean;
  /** The default as written in the file; undefined: the page gives no fixed default. */
  readonly fallback: string | undefined;
  readonly body: string;
}

/** The keys of the page: `.It Cm KEY : KIND , No default Li VALUE`. */
const keys: readonly Key[] = itemsOf(page, 'DESCRIPTION')
  .filter(({ subsection }) => subsection !== '')
  .map(({ subsection, head, body }) => {
    const line = head.join(' ');
    const [, name = '', kinds = '', rest = ''] =
      /^Cm (\w+) : (.*?)(?: , No (.*))?$/.exec(line) ?? [];
    const [, words = ''] = /^Cm ([\w |]+?)(?: Ar \w+)?$/.exec(kinds) ?? [];
    return {
      section: subsection === 'Top level' ? '' : subsection,
      name,
      words: words === '' ? [] : words.split(' | ').map((word) => word.replace(/ \|$/, '')),
      kind: /Ar (\w+)$/.exec(kinds)?.[1] ?? '',
      required: rest === 'required',
      fallback: /^default Li (.*)$/.exec(rest)?.[1],
      // A limit can apply to all keys of a section.
      body: `${body}${introduction(subsection)}`,
    };
  });

/** The text between a subsection's title and its list. */
function introduction(subsection: string): string {
  const [, after = ''] = page.text.split(`\n.Ss ${subsection}\n`);
  return after.slice(0, Math.max(0, after.indexOf('\n.Bl')));
}

type Content = Readonly<Record<string, unknown>>;

const ELECTOR: Content = { name: 'a', address: '127.0.0.1:42012' };
const TLS: Content = { ca: '/ca', certificate: '/certificate', key: '/key' };

/** A complete configuration in which one key has a value; undefined: without that key. */
function contentWith({ section, name }: Pick<Key, 'section' | 'name'>, value: unknown): Content {
  const base: Content = { cluster: 'shop', name: 'a', electors: [ELECTOR] };
  switch (section) {
    case '':
      return { ...base, [name]: value };
    case 'electors':
      return { ...base, electors: [{ ...ELECTOR, [name]: value }] };
    case 'tls':
      return { ...base, tls: { ...TLS, [name]: value } };
    default:
      return { ...base, [section]: { [name]: value } };
  }
}

function read(content: Content): Config {
  return parseConfig(JSON.stringify(content), '/etc/koi/koi.yaml', 'a');
}

/** The error for a value of a key; undefined: the value is valid. */
function refusal(key: Pick<Key, 'section' | 'name'>, value: unknown): string | undefined {
  try {
    read(contentWith(key, value));
    return undefined;
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return error.problems.find((problem) => problem.key.endsWith(key.name))?.text;
  }
}

/** The value that YAML reads from a text. */
function written(value: string): unknown {
  return /^(true|false|-?\d+|\[\])$/.test(value) ? JSON.parse(value) : value;
}

function pathOf({ section, name }: Pick<Key, 'section' | 'name'>): string {
  return section === '' ? name : `${section}.${name}`;
}

test('every key is documented, and no other', (t) => {
  // The message about an unknown key lists those of its section.
  const namesIn = (section: string): readonly string[] => {
    const message = refusal({ section, name: 'xyzzy' }, '') ?? '';
    return /the valid keys are (.*)$/.exec(message)?.[1]?.split(', ') ?? [];
  };
  const top = namesIn('');
  const inner = top.flatMap((section) => namesIn(section).map((name) => `${section}.${name}`));
  t.true(inner.length > 30);
  t.deepEqual(keys.map(pathOf).toSorted(), [...top, ...inner].toSorted());
});

/** For each type, the error message that describes it, and an invalid value. */
const kinds: Readonly<Record<string, readonly [says: RegExp, wrong: unknown]>> = {
  name: [/must be a name of at most 64 /, {}],
  address: [/must be an address like /, {}],
  path: [/must be a path/, {}],
  integer: [/must be a whole number/, 1.5],
  number: [/must be a number/, 'x'],
  duration: [/must be a duration /, {}],
  percentage: [/must be a percentage /, {}],
  section: [/must be .*a section /, []],
  list: [/must be a list (of electors|like )/, 5],
};

test('every key has the documented type', (t) => {
  for (const key of keys) {
    const [says, wrong] = kinds[key.kind] ?? [/must be /, {}];
    t.regex(refusal(key, wrong) ?? 'nothing', says, pathOf(key));
    const flags = ['true', 'false'];
    for (const word of key.words)
      t.is(refusal(key, written(word)), undefined, `${key.name}: ${word}`);
    if (key.kind !== '' || key.words.length === 0) continue;
    const told = refusal(key, 'nonsense')?.match(/(?<=")\w+(?=")|true|false/g);
    t.deepEqual(told?.filter((word) => word !== 'nonsense').toSorted(), key.words.toSorted());
    t.is(flags.includes(key.words[0] ?? ''), /true or false/.test(refusal(key, 5) ?? ''));
  }
});

test('the required keys are documented as required, and no others', (t) => {
  for (const key of keys) {
    t.is(refusal(key, undefined) !== undefined, key.required, pathOf(key));
  }
});

test('every key has the documented default', (t) => {
  for (const key of keys.filter(({ fallback }) => fallback !== undefined)) {
    // A time limit in the file differs from the same default: scripts cannot extend it.
    const valuesWith = (value: unknown) => {
      const { services, ...config } = read(contentWith(key, value));
      return { ...config, timeouts: scriptTimeouts({ services }).timeouts };
    };
    t.deepEqual(valuesWith(written(key.fallback ?? '')), valuesWith(undefined), pathOf(key));
  }
  // Only these defaults are described in words, because they depend on the host or on other keys, or are none.
  const untold = keys.filter(({ required, fallback }) => !required && fallback === undefined);
  t.deepEqual(
    untold.filter(({ kind }) => kind !== 'section').map(({ name }) => name),
    [
      'name',
      'listen',
      'workingDirectory',
      'fence',
      'watchdog',
      'takeoverLimit',
      'attempts',
      'people',
      'webhook',
      'program',
    ],
  );
});

/** These durations depend on each other, so their minimum is higher than that of any duration. */
const related = ['leaderLease', 'masterLease', 'demoteGrace'];

test('every key has the documented limits', (t) => {
  for (const key of keys.filter(
    ({ kind, name }) => kind === 'duration' && !related.includes(name),
  )) {
    const [, least] = /from (.*?) to /.exec(refusal(key, '0ms') ?? '') ?? [];
    if (least !== undefined) tells(t, key, `at least ${least}`);
  }
  for (const key of keys.filter(({ kind }) => ['integer', 'number'].includes(kind))) {
    const [, range = ''] = /(from .*?),/.exec(refusal(key, 1e300) ?? '') ?? [];
    t.true(range.length > 5);
    tells(t, key, range);
  }
  const most = /at most (\S*),/.exec(
    refusal({ section: 'timing', name: 'drift' }, '99%') ?? '',
  )?.[1];
  tells(t, keyOf('timing.drift'), `at most ${most}`);
  tells(t, keyOf('timing.drift'), `at least ${DRIFT_MIN * 100} %`);
  tells(t, keyOf('timing.demoteGrace'), `at least ${formatDuration(DEMOTE_GRACE_MIN)}`);
  tells(t, keyOf('timing.leaderLease'), `at least ${LEADER_LEASE_HEARTBEATS} times the heartbeat`);
  t.true(page.text.includes(`at most ${formatDuration(DURATION_MAX)}.`));
});

function keyOf(path: string): Key {
  const key = keys.find((one) => pathOf(one) === path);
  if (key === undefined) throw new Error(`${path} is not documented`);
  return key;
}

function tells(
  t: { true(value: boolean, message: string): unknown },
  key: Key,
  text: string,
): void {
  t.true(key.body.toLowerCase().includes(text), `${pathOf(key)} does not say "${text}"`);
}

test('the times of the presets and the failover times are documented', (t) => {
  for (const [preset, times] of Object.entries(PRESETS)) {
    for (const [name, value] of Object.entries(times)) {
      if (value === PRESETS.default[name as keyof typeof times]) continue;
      tells(t, keyOf(`timing.${name}`), `.li ${preset}\n${formatDuration(value)}`);
    }
  }
  const seconds = (preset: 'default' | 'fast') =>
    (failover(PRESETS[preset], 3).masterDies / 1_000).toFixed(1);
  const times = `at most ${seconds('default')} s; with \`timing: fast\` ${seconds('fast')} s`;
  t.true(new MarkedPage('reference/measurements.md').text.includes(times), times);
});

test('the units of durations are documented', (t) => {
  const units = itemsOf(page, 'DESCRIPTION').filter(({ subsection }) => subsection === '');
  const told = units.map(({ head }) => head[1] ?? '');
  const candidates = ['ns', 'us', 'ms', 's', 'm', 'h', 'd', 'w', 'min', 'sec', ''];
  t.deepEqual(
    told,
    candidates.filter((unit) => readDuration(`1${unit}`) !== undefined),
  );
});

test('the keys that a reload can change are documented', (t) => {
  const told = itemsOf(page, 'RELOAD').map(({ head }) => head.join(' ').replace('Li ', ''));
  const known = [...new Set(Object.values(RELOADED).flat())].map((key) => {
    const daemons = (['elector', 'runner'] as const).filter((one) => RELOADED[one].includes(key));
    return `${key} Ta ${daemons.map((daemon) => `koi-${daemon}`).join(', ')}`;
  });
  t.deepEqual(told.toSorted(), known.toSorted());
});

test('the example is a valid configuration', (t) => {
  const [, example = ''] = /\.Bd -literal -offset indent\n([\s\S]*?)\.Ed/.exec(page.text) ?? [];
  t.is(parseConfig(example, '/etc/koi/koi.yaml', 'a', { daemon: 'elector' }).timing.heartbeat, 50);
});
