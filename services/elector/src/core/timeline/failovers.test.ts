// Tests how the timeline's events are grouped into failovers, with complete timelines and with ones that have lost
// events.

import type { LostLease } from '@koi/lib/protocol/report';
import test from 'ava';
import type { Decision } from '../facts/charter.ts';
import type { FailoverView } from '../facts/failover.ts';
import type { EventRule } from '../facts/rule-names.ts';
import { RunningCluster } from '../mastership/running-cluster.fixture.ts';
import { failovers } from './failovers.ts';

/** The time, the rule, the subject, the current epoch, and the lost lease if the event has one. */
type Line = readonly [
  at: number,
  rule: EventRule,
  subject: string,
  epoch: number,
  lostLease?: LostLease,
];

const DECISIONS: readonly EventRule[] = [
  'leader',
  'promote',
  'demote',
  'elect',
  'stop',
  'start',
  'maintenance',
  'target-lost',
  'switchover-declined',
  'released',
  'counted-out',
  'confirmed-down',
  'target',
  'only-one',
  'highest-priority',
];

function listed(lines: readonly Line[]): readonly Decision[] {
  return lines.map(([at, rule, subject, epoch, lostLease], index) => ({
    number: index + 1,
    kind: DECISIONS.includes(rule) ? 'decision' : 'change',
    at,
    term: 1,
    epoch,
    subject,
    rule,
    text: rule,
    rejected: [],
    ...(lostLease && { lostLease }),
  }));
}

/** b becomes master of a new cluster in epoch 1. */
const BEGUN: readonly Line[] = [
  [0, 'leader', 'e', 0],
  [10, 'live', 'b', 0],
  [20, 'standby', 'b', 0],
  [1_000, 'waiting', '', 0],
  [3_000, 'waited', '', 0],
  [3_000, 'highest-priority', 'b', 1],
  [3_400, 'promoted', 'b', 1],
];

const FIRST: Partial<FailoverView> = {
  epoch: 1,
  fromEpoch: 0,
  from: undefined,
  to: 'b',
  planned: false,
  detectedAt: 1_000,
  demotedAt: undefined,
  decidedAt: 3_000,
  promotedAt: 3_400,
  gap: 2_400,
  margin: '',
  events: [4, 5, 6, 7],
};

const MARGIN: LostLease = { epoch: 1, margin: 690, late: false, summary: 'down in time' };

const CASES: readonly {
  readonly title: string;
  readonly lines: readonly Line[];
  readonly master?: string;
  readonly groups: readonly Partial<FailoverView>[];
}[] = [
  { title: 'the first master of a cluster', lines: BEGUN, groups: [FIRST] },
  {
    title: "the master's host dies",
    lines: [
      ...BEGUN,
      [60_000, 'not-heard', 'b', 1],
      [60_600, 'waiting', '', 1],
      [62_000, 'waited', '', 1],
      [62_000, 'only-one', 'c', 2],
      [62_300, 'promoted', 'c', 2],
    ],
    groups: [
      FIRST,
      {
        epoch: 2,
        fromEpoch: 1,
        from: 'b',
        to: 'c',
        planned: false,
        detectedAt: 60_000,
        demotedAt: 62_000,
        decidedAt: 62_000,
        promotedAt: 62_300,
        gap: 2_300,
        margin: '',
        events: [8, 9, 10, 11, 12],
      },
    ],
  },
  {
    title: "the master's host shuts down in order",
    lines: [
      ...BEGUN,
      [60_000, 'stopped', 'b', 1],
      [60_100, 'released', 'b', 1],
      [60_100, 'only-one', 'c', 2],
      [60_400, 'promoted', 'c', 2],
    ],
    groups: [FIRST, { from: 'b', to: 'c', planned: true }],
  },
  {
    title: 'the leader dies with it, and another elector leads',
    lines: [
      ...BEGUN,
      [60_000, 'leader', 'f', 1],
      [60_010, 'not-heard', 'b', 1],
      [60_020, 'leader', 'g', 1],
      [60_700, 'waiting', '', 1],
      [62_500, 'waited', '', 1],
      [62_500, 'only-one', 'c', 2],
      [62_510, 'leader', 'h', 2],
      [62_900, 'promoted', 'c', 2],
    ],
    groups: [
      FIRST,
      {
        from: 'b',
        to: 'c',
        detectedAt: 60_010,
        decidedAt: 62_500,
        promotedAt: 62_900,
        gap: 2_890,
        events: [9, 10, 11, 12, 13, 15],
      },
    ],
  },
  {
    title: 'the master is cut off, and reports its margin when it is heard again, long after that',
    lines: [
      ...BEGUN,
      [60_000, 'not-heard', 'b', 1],
      [62_000, 'only-one', 'c', 2],
      [62_300, 'promoted', 'c', 2],
      [90_000, 'highest-priority', 'a', 3],
      [99_000, 'lease-lost', 'b', 3, MARGIN],
      [99_000, 'standby', 'b', 3],
    ],
    groups: [
      FIRST,
      {
        to: 'c',
        margin: 'down in time',
        lostLease: MARGIN,
        events: [8, 9, 10, 12],
      },
      { from: 'c', to: 'a', margin: '' },
    ],
  },
  {
    title: 'the margin is reported before the next master is chosen',
    lines: [
      ...BEGUN,
      [60_000, 'not-heard', 'b', 1],
      [61_900, 'lease-lost', 'b', 1, MARGIN],
      [61_910, 'demoted', 'b', 1],
      [61_910, 'highest-priority', 'b', 2],
      [62_000, 'promoted', 'b', 2],
    ],
    groups: [
      FIRST,
      {
        from: 'b',
        to: 'b',
        fromEpoch: 1,
        epoch: 2,
        demotedAt: 61_910,
        gap: 2_000,
        margin: 'down in time',
        lostLease: MARGIN,
      },
    ],
  },
  {
    title: 'a service of the master fails',
    lines: [
      ...BEGUN,
      [60_000, 'failed', 'b', 1],
      [60_300, 'demoted', 'b', 1],
      [60_300, 'only-one', 'c', 2],
      [60_600, 'promoted', 'c', 2],
    ],
    groups: [
      FIRST,
      { planned: false, detectedAt: 60_000, demotedAt: 60_300, gap: 600, events: [8, 9, 10, 11] },
    ],
  },
  {
    title: 'a switchover',
    lines: [
      ...BEGUN,
      [60_000, 'promote', 'c', 1],
      [60_040, 'demoted', 'b', 1],
      [60_040, 'standby', 'b', 1],
      [60_040, 'target', 'c', 2],
      [60_070, 'promoted', 'c', 2],
    ],
    groups: [
      FIRST,
      {
        planned: true,
        from: 'b',
        to: 'c',
        detectedAt: 60_000,
        demotedAt: 60_040,
        decidedAt: 60_040,
        gap: 70,
        events: [8, 9, 11, 12],
      },
    ],
  },
  {
    title: 'a cancelled switchover is not listed',
    lines: [
      ...BEGUN,
      [60_000, 'promote', 'c', 1],
      [60_400, 'not-heard', 'c', 1],
      [60_400, 'target-lost', 'c', 1],
    ],
    groups: [FIRST],
  },
  {
    title: 'a master that is heard again in time is not a failover',
    lines: [...BEGUN, [60_000, 'not-heard', 'b', 1], [60_900, 'master', 'b', 1]],
    groups: [FIRST],
  },
  {
    title: 'demoted by an administrator, elected again later',
    lines: [
      ...BEGUN,
      [60_000, 'demote', 'b', 1],
      [60_200, 'demoted', 'b', 1],
      [60_200, 'released', 'b', 1],
      [80_000, 'elect', '', 1],
      [80_010, 'highest-priority', 'b', 2],
      [80_100, 'promoted', 'b', 2],
    ],
    groups: [
      FIRST,
      { planned: true, from: 'b', to: 'b', demotedAt: 60_200, decidedAt: 80_010, gap: 20_100 },
    ],
  },
  {
    title: 'demoted and elected again before anything has changed',
    lines: [...BEGUN, [60_000, 'demote', 'b', 1], [60_001, 'elect', '', 1]],
    groups: [FIRST],
  },
  {
    title: 'an unfinished failover: no runner can be the next master',
    lines: [
      ...BEGUN,
      [60_000, 'not-heard', 'b', 1],
      [62_000, 'counted-out', 'b', 1],
      [62_700, 'waiting', '', 1],
    ],
    groups: [
      FIRST,
      {
        epoch: 0,
        to: undefined,
        from: 'b',
        fromEpoch: 1,
        detectedAt: 60_000,
        demotedAt: 62_000,
        decidedAt: undefined,
        promotedAt: undefined,
        gap: undefined,
        events: [8, 9, 10],
      },
    ],
  },
  {
    title: 'changes of other runners are not a failover',
    lines: [
      ...BEGUN,
      [60_000, 'not-heard', 'c', 1],
      [61_000, 'standby', 'c', 1],
      [62_000, 'stop', 'c', 1],
      [63_000, 'elector-not-heard', 'b', 1],
      [64_000, 'waiting', '', 1],
    ],
    groups: [FIRST],
  },
  {
    title: 'the first events are forgotten: the end of an epoch shows who was master',
    lines: [
      [62_000, 'demoted', 'b', 7],
      [62_000, 'only-one', 'c', 8],
      [62_300, 'promoted', 'c', 8],
    ],
    groups: [{ from: 'b', fromEpoch: 7, to: 'c', epoch: 8, demotedAt: 62_000, gap: 300 }],
  },
  {
    title: 'every choice is forgotten: the events are about the current master',
    lines: [[62_000, 'not-heard', 'c', 8]],
    master: 'c',
    groups: [{ from: 'c', fromEpoch: 8, epoch: 0, detectedAt: 62_000 }],
  },
  {
    title: 'the changes are forgotten, and only decisions are left',
    lines: [
      [3_000, 'highest-priority', 'b', 1],
      [62_000, 'only-one', 'c', 2],
    ],
    groups: [
      { from: undefined, to: 'b', promotedAt: undefined, gap: undefined },
      { from: 'b', to: 'c', demotedAt: 62_000, promotedAt: undefined, gap: undefined },
    ],
  },
  { title: 'nothing at all', lines: [], groups: [] },
];

for (const { title, lines, groups, master = 'c' } of CASES) {
  test(`grouped: ${title}`, (t) => {
    const found = failovers(listed(lines), master);
    t.is(found.length, groups.length, JSON.stringify(found));
    for (const [index, group] of groups.entries()) t.like(found[index], group);
  });
}

test('M15: neither a declined switchover nor a long preparation is time without a master', (t) => {
  const events = listed([
    ...BEGUN,
    [10_000, 'promote', 'c', 1],
    [20_000, 'switchover-declined', 'c', 1],
    [60_000, 'promote', 'c', 1],
    [90_000, 'standby', 'b', 1],
    [90_200, 'target', 'c', 2],
    [90_500, 'promoted', 'c', 2],
  ]);
  t.like(failovers(events, 'c'), [FIRST, { detectedAt: 60_000, gap: 500 }]);
});

/** b, c and d are master in turn. */
const IN_TURN = listed([
  [1_000, 'only-one', 'b', 1],
  [2_000, 'released', 'b', 1],
  [3_000, 'only-one', 'c', 2],
  [4_000, 'released', 'c', 2],
  [5_000, 'only-one', 'd', 3],
]);

for (const [forgotten, from, detectedAt] of [
  [[3], 'c', 4_000],
  [[2, 3], 'c', 4_000],
  [[3, 4], undefined, 5_000],
  [[2, 3, 4], undefined, 5_000],
] as const) {
  test(`without the events ${forgotten.join(', ')}, no earlier master is named as the last one`, (t) => {
    const kept = IN_TURN.filter(({ number }) => forgotten.every((one) => one !== number));
    t.like(failovers(kept, 'd'), [{ to: 'b' }, { from, to: 'd', detectedAt }]);
  });
}

test('the epochs and events of another group are no gap', (t) => {
  const own = IN_TURN.filter(({ subject }) => subject !== 'c');
  t.like(failovers(own, 'd', IN_TURN), [{ to: 'b' }, { from: 'b', to: 'd' }]);
});

test("an outage counts from the master's last sign of life, or from the end of its lease", (t) => {
  const lostLease = { epoch: 1, margin: 0, late: false, summary: '' };
  const silent: Line = [20_000, 'not-heard', 'b', 1];
  for (const loss of [silent, [20_000, 'lease-lost', 'b', 1, lostLease]] as const) {
    const events = listed([
      ...BEGUN,
      loss,
      [21_000, 'only-one', 'c', 2],
      [21_500, 'promoted', 'c', 2],
    ]);
    const dated = events.map((one) => (one.at === 20_000 ? { ...one, silence: 8_000 } : one));
    t.is(failovers(dated, 'c').at(-1)?.gap, 9_500);
  }
});

const SWITCHOVER: readonly Line[] = [
  [470_000, 'promote', 'c', 1],
  [480_000, 'live', 'b', 1],
  [482_000, 'target', 'c', 2],
  [483_000, 'promoted', 'c', 2],
];

for (const [trouble, back] of [
  ['not-heard', 'promoted'],
  ['failed', 'promoted'],
  ['stopped', 'master'],
] as const) {
  test(`${trouble} and then ${back} is no part of a later switchover`, (t) => {
    const events = listed([
      [0, 'only-one', 'b', 1],
      [100, trouble, 'b', 1],
      [900, back, 'b', 1],
      ...SWITCHOVER,
    ]);
    t.like(failovers(events, 'c').at(-1), { planned: true, detectedAt: 470_000, gap: 3_000 });
  });
}

test('silence in maintenance is no time without a master', (t) => {
  const events = listed([
    ...BEGUN,
    [10_000, 'maintenance', '', 1],
    [20_000, 'not-heard', 'b', 1],
    [90_000, 'maintenance', '', 1],
    [92_000, 'only-one', 'c', 2],
    [93_000, 'promoted', 'c', 2],
  ]);
  t.is(failovers(events, 'c').at(-1)?.gap, 3_000);
});

test('a failure that the master outlasts starts no failover', (t) => {
  const cluster = new RunningCluster({ s: {} });
  const failures = [{ at: 1, service: 'gone', action: 'stop', text: 'it ended with 1' }];
  cluster.run(6_000, { r: { failures }, s: {} });
  const { decisions } = cluster.view;
  t.true(decisions.some(({ rule }) => rule === 'failed'));
  t.deepEqual(failovers(decisions, 'r'), []);
});
