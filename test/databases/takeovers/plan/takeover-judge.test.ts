// Tests the judge of the combinations with stories that are made up, and the counts of the summary.
import test from 'ava';
import type { Combination, FailureName } from './combination.ts';
import {
  BOOT_ALLOWANCE,
  type FaultKind,
  isFalseAlarm,
  judge,
  type Observation,
  type Write,
} from './takeover-judge.ts';
import { countsOf, describeResult, type Result } from './takeover-summary.ts';

const COMBINATION: Combination = {
  database: 'postgresql',
  seed: 3,
  number: 8,
  layout: 'witness',
  conditions: [{ name: 'report', place: 'standby' }],
  failure: 'primary-power-cut',
};

const READY = { isReady: true, time: 3_000, reasons: [] };

function write(host: string, confirmedAt: number, begunAt = confirmedAt - 5): Write {
  return { key: `${confirmedAt}`, host, begunAt, confirmedAt };
}

/** A write each half second. */
function steady(host: string, from: number, to: number): readonly Write[] {
  return Array.from({ length: (to - from) / 500 + 1 }, (_, step) => write(host, from + 500 * step));
}

/** The failure is at 0. */
const SEEN: Observation = {
  claim: READY,
  primary: 'a',
  failedAt: 0,
  liftedAt: 30_000,
  isDeclined: false,
  writes: [write('a', -10), write('b', 3_000)],
  errors: [],
  elections: 1,
  lost: [],
  unsettled: undefined,
};

const nextAt = (at: number) => ({ writes: [write('a', -10), write('b', at)] });
const blocked = (reason: string) => ({
  claim: { isReady: false, time: undefined, reasons: [reason] },
});
const DECLINED = {
  isDeclined: true,
  liftedAt: 5_000,
  elections: 0,
  writes: steady('a', -500, 5_000),
};
const redis = (failure: FailureName) => ({ database: 'redis', failure }) as const;
const PAUSED: Partial<Combination> = {
  ...redis('primary-killed'),
  conditions: [{ name: 'paused-writes', place: 'standby' }],
};
const SWITCHOVER = { failure: 'switchover' } as const;

const STORIES: readonly [string, Partial<Combination>, Partial<Observation>, FaultKind?][] = [
  ['a takeover in twice the time', {}, nextAt(6_000)],
  ['a slower takeover', {}, nextAt(6_001), 'late'],
  ['writes that come only after the repair', {}, nextAt(30_001), 'no-writes'],
  [
    'a late answer to a write from before the failure',
    {},
    { writes: [write('a', 9, -1)] },
    'no-writes',
  ],
  [
    'writes only in a session that outlives its server',
    { failure: 'primary-killed' },
    { writes: [write('a', 9)], errors: [50] },
    'no-writes',
  ],
  [
    'a killed server that starts again',
    { failure: 'primary-killed' },
    { writes: [write('a', 2_000)], errors: [50] },
  ],
  ['READY without a time', {}, { claim: { ...READY, time: undefined } }, 'no-time'],
  ['a boot within its allowance', { failure: 'all-power-cut' }, nextAt(6_000 + BOOT_ALLOWANCE)],
  ['a slower boot', { failure: 'all-power-cut' }, nextAt(6_001 + BOOT_ALLOWANCE), 'late'],
  [
    'writes only to a primary that is cut off',
    { failure: 'primary-cut-off' },
    { writes: [write('a', 100)] },
    'no-writes',
  ],
  [
    'a long pause a while after the failure of a standby',
    { failure: 'standby-killed' },
    { writes: [write('a', 100), ...steady('a', 7_000, 30_000)] },
    'late',
  ],
  [
    'no writes, after koi has named the condition',
    {},
    { ...nextAt(30_001), ...blocked('a query holds up the replay') },
  ],
  ['another reason than the condition', {}, blocked('c is not heard'), 'unnamed'],
  [
    'a lost row, although koi was not READY',
    {},
    { ...blocked('b is behind'), lost: [write('a', -10)] },
    'lost-rows',
  ],
  ['a host that does not follow again', {}, { unsettled: 'a is stopped' }, 'not-following'],
  [
    'two servers that take writes in turn',
    {},
    { writes: [write('a', -10), write('b', 3_000), write('a', 3_100)] },
    'two-writable',
  ],
  [
    'a write of the old primary that overlaps',
    {},
    { writes: [write('a', -10), write('b', 3_000), write('a', 3_100, -1)] },
  ],
  [
    'a role that moves twice',
    {},
    { elections: 2, writes: [write('a', -10), write('b', 3_000), write('a', 9_000)] },
  ],
  [
    'a switchover that is prepared for long',
    SWITCHOVER,
    { writes: [...steady('a', 0, 20_000), write('b', 21_000)] },
  ],
  ['a switchover that stops clients for long', SWITCHOVER, nextAt(7_000), 'late'],
  ['a switchover that is given up unnoticed', SWITCHOVER, DECLINED],
  [
    'a switchover that is given up after an error',
    SWITCHOVER,
    { ...DECLINED, errors: [100] },
    'stopped-in-vain',
  ],
  [
    'a switchover that is given up after a pause',
    SWITCHOVER,
    { ...DECLINED, writes: steady('a', 2_000, 5_000) },
    'late',
  ],
  ['the last write of Redis', redis('primary-killed'), { lost: [write('a', -10)] }],
  ['an older write of Redis', redis('primary-killed'), { lost: [write('a', -1_001)] }, 'lost-rows'],
  [
    'a write behind a pause of Redis under READY',
    PAUSED,
    { lost: [write('a', -3_000)] },
    'lost-rows',
  ],
  [
    'a write behind a pause of Redis that koi has named',
    PAUSED,
    { lost: [write('a', -3_000)], claim: { isReady: false, time: undefined, reasons: ['paused'] } },
  ],
  ['a write of Redis within its lease', redis('primary-cut-off'), { lost: [write('a', 1_500)] }],
  [
    'a write of Redis after its lease',
    redis('primary-cut-off'),
    { lost: [write('a', 2_000)] },
    'lost-rows',
  ],
  [
    'a write of Redis before a switchover',
    redis('switchover'),
    { lost: [write('a', -10)] },
    'lost-rows',
  ],
];

for (const [title, combination, seen, kind] of STORIES) {
  test(`the judge ${kind === undefined ? 'accepts' : 'rejects'} ${title}`, (t) => {
    const faults = judge({ ...COMBINATION, ...combination }, { ...SEEN, ...seen });
    t.deepEqual(
      faults.map((fault) => fault.kind),
      kind === undefined ? [] : [kind],
    );
  });
}

const RESULT: Result = {
  combination: COMBINATION,
  claim: READY,
  outage: 3_000,
  isDeclined: false,
  commands: [],
  faults: [],
  took: 12_000,
  logs: undefined,
};

test("a takeover is in time within a second of koi's time, or a third of it", (t) => {
  const countsAt = (time: number, outage: number | undefined) => {
    const { inTime, early } = countsOf([{ ...RESULT, claim: { ...READY, time }, outage }]);
    return [inTime, early];
  };
  t.deepEqual(countsAt(1_500, 2_500), [1, 0]);
  t.deepEqual(countsAt(1_500, 2_501), [0, 0]);
  t.deepEqual(countsAt(9_000, 12_000), [1, 0]);
  t.deepEqual(countsAt(9_000, 12_001), [0, 0]);
  t.deepEqual(countsAt(9_000, 5_999), [1, 1]);
  t.deepEqual(countsAt(9_000, undefined), [0, 0]);
});

test('a boot, the failure of a standby and a declined switchover count as no takeovers', (t) => {
  const failures = ['all-power-cut', 'standby-killed', 'switchover'] as const;
  const results = failures.map((failure) => {
    return {
      ...RESULT,
      combination: { ...COMBINATION, failure },
      isDeclined: failure === 'switchover',
    };
  });
  t.like(countsOf(results), { played: 3, ready: 3, takeovers: 0 });
});

test('a failed combination names the command that repeats it', (t) => {
  const text = describeResult({ ...RESULT, faults: [{ kind: 'late', text: 'slow' }] });
  t.regex(text, /^FAILED 8 .*\n +late: slow\n +again: .* --database postgresql --seed 3 --only 8$/);
});

test('an alarm is false if the takeover is in time and loses nothing', (t) => {
  const isFalse = (seen: Partial<Observation>, part: Partial<Combination> = {}) =>
    isFalseAlarm(
      { ...COMBINATION, ...part },
      { ...SEEN, liftedAt: 60_000, ...blocked('a report'), ...nextAt(3_000), ...seen },
    );
  t.true(isFalse({}));
  t.false(isFalse({ claim: READY }));
  t.false(isFalse(nextAt(14_000)));
  t.false(isFalse({ lost: [write('a', -10)] }));
  t.false(isFalse({}, { failure: 'standby-killed' }));
});
