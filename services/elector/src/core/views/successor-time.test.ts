// Tests the time that READY has: its parts, its limit, and what a slow host means for the verdict and the choice.
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { Report } from '@koi/lib/protocol/report';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { TIMES } from '../elector-core.fixture.ts';
import { HOLDING } from '../mastership/led-cluster.fixture.ts';
import { needing, RunningCluster } from '../mastership/running-cluster.fixture.ts';

/** koi's own wait with the default times. */
const WAIT = 2_678;

const SLOW = needing({ backlog: 40_000, text: 'a report holds up the replay: end it' });
const TOO_LONG =
  'on s, a takeover would take about 40 s, and timing.takeoverLimit is 13.0 s. ' +
  'The cause is s1: a report holds up the replay: end it';

const IN_SYNC: InSyncSet = {
  service: 's1',
  number: 1,
  members: ['r', 's', 'u'],
  next: [],
  commits: 'available',
  needed: undefined,
  end: undefined,
};

/** A service that tells nothing, and whose promote script has run twice. */
function measured(average: number): Partial<Report> {
  const times = { service: 's1', action: 'promote', counts: [1, 1], total: 2 * average };
  return { services: needing({}).services ?? [], scriptTimes: [times] };
}

const TIMED: readonly (readonly [string, Partial<Report>, number])[] = [
  ['a runner reports no times', {}, WAIT],
  ['a short backlog ends during the wait', needing({ backlog: 2_000, promotion: 100 }), WAIT + 100],
  ['a long backlog outlasts it', needing({ backlog: 5_000, promotion: 100 }), 5_100],
  [
    'priorities follow each other, and equal ones do not',
    needing(
      { priority: 1, promotion: 100 },
      { priority: 1, promotion: 300 },
      { priority: 2, promotion: 50 },
      { promotion: 200 },
    ),
    WAIT + 350,
  ],
  ['a service that tells nothing takes as long as before', measured(500), WAIT + 500],
  [
    'after a restart of its runner, the track record has that time',
    {
      ...measured(0),
      scriptTimes: [],
      trackRecord: {
        startTime: 0,
        serving: false,
        servedTime: undefined,
        promotionTimes: [{ service: 's1', longest: 700 }],
      },
    },
    WAIT + 700,
  ],
  ['that alone never exceeds the default limit', measured(25_000), WAIT + 25_000],
];

for (const [title, s, time] of TIMED) {
  test(`the time of a takeover: ${title}`, (t) => {
    const { blocked, successor, takeover = 0 } = new RunningCluster({ s }).view;
    t.deepEqual([blocked, successor, Math.round(takeover)], [[], 's', time]);
  });
}

test("the time of a takeover: a script that has only run on the master's host counts", (t) => {
  const s = { services: needing({}).services ?? [] };
  const { takeover = 0 } = new RunningCluster({ r: measured(700), s }).view;
  t.is(Math.round(takeover), WAIT + 700);
});

test("the time of a takeover includes an election if the leader is on the master's host", (t) => {
  const charter = { master: 'a', masterSession: 'session-a' };
  const { takeover = 0 } = new RunningCluster({ a: HOLDING, s: {} }, charter).view;
  t.is(Math.round(takeover), WAIT + TIMES.heartbeat);
});

test('BLOCKED above the limit, with the cause that the service names, and without a time', (t) => {
  t.like(new RunningCluster({ s: SLOW }).view, {
    blocked: [TOO_LONG],
    takeover: undefined,
  });
});

test('BLOCKED names the backlog that keeps a service from being promotable', (t) => {
  const services = SLOW.services?.map((one) => ({ ...one, promotable: false })) ?? [];
  const { blocked } = new RunningCluster({ s: { ...SLOW, services, state: 'live' } }).view;
  t.deepEqual(blocked, [
    's cannot take over: s1 is not promotable: a report holds up the replay: end it',
  ]);
});

test('a backlog counts however old its status is', (t) => {
  const readings = SLOW.readings?.map((one) => ({ ...one, statusAge: 600_000 })) ?? [];
  const { blocked } = new RunningCluster({ s: { ...SLOW, readings } }).view;
  t.deepEqual(blocked, [TOO_LONG]);
});

test('a limit that the user has set applies to everything', (t) => {
  const blocked = (s: Partial<Report>, takeoverLimit: number) =>
    new RunningCluster({ s }, {}, { takeoverLimit }).view.blocked.join();
  t.is(blocked(SLOW, 60_000), '');
  t.regex(
    blocked(measured(4_000), 5_000),
    /5.0 s. The cause is s1: its promote script takes about 4 s$/,
  );
  t.regex(blocked({}, 1_000), /lease to expire already takes 2.7 s, so raise the limit$/);
});

test('the default limit grows with the lease', (t) => {
  const times = { ...TIMES, masterLease: 60_000 };
  const cluster = new RunningCluster({ s: needing({ promotion: 9_000 }) }, {}, { times });
  t.deepEqual(cluster.view.blocked, []);
});

test('a quick host is preferred to a higher priority, but not to more data', (t) => {
  const quick = needing({ data: '1' });
  const slow = (data: string) => ({ ...needing({ backlog: 40_000, data }), priority: 9 });
  t.like(new RunningCluster({ s: slow('1'), u: quick }).view, { blocked: [], successor: 'u' });
  const [reason = ''] = new RunningCluster({ s: slow('2'), u: quick }).view.blocked;
  t.regex(reason, /^on s, .* is s1: working through its backlog takes about 40 s$/);
});

test('BLOCKED: a slow host is in sync, and may seal with the most data', (t) => {
  const cluster = new RunningCluster(
    { r: needing({}), s: SLOW, u: needing({}) },
    { inSync: [IN_SYNC] },
  );
  t.deepEqual(cluster.view.blocked, [TOO_LONG]);
});

test('READY with a warning: with `strict`, a takeover leaves two hosts no standby', (t) => {
  const viewWith = (members: readonly string[]) =>
    new RunningCluster(
      { r: { ...HOLDING, ...needing({}) }, s: needing({}), u: needing({}) },
      { inSync: [{ ...IN_SYNC, commits: 'strict', members }] },
    ).view;
  t.deepEqual(viewWith(['r', 's']).blocked, []);
  t.regex(
    viewWith(['r', 's']).warnings?.join() ?? '',
    /only r and s are in sync: if one of them fails, commits will wait/,
  );
  t.deepEqual(viewWith(['r', 's', 'u']).warnings, []);
});

test('a slow host is elected if no other one is left', (t) => {
  const cluster = new RunningCluster({ s: SLOW });
  cluster.runWithoutMaster(4_000, { s: SLOW });
  t.is(cluster.view.master, 's');
});

test('a changing time is no news and no revision, until it crosses the limit', (t) => {
  const cluster = new RunningCluster({ s: needing({}) });
  const { driver, now, view } = cluster;
  const isNews = (backlog: number, number: number) =>
    driver
      .report('s', reportOf(now + number, needing({ backlog })), now)
      .some(({ kind }) => kind === 'changed');
  t.deepEqual(
    [3_000, 9_000, 20_000, 30_000, 0].map((backlog, index) => isNews(backlog, index + 1)),
    [false, false, true, false, true],
  );
  t.is(cluster.view.revision, view.revision);
});
