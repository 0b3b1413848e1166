// Random reports and assignments, for property tests of the code that translates and relays them.
import * as fc from 'fast-check';
import { objectionToServiceName } from '../base/name-pattern.ts';
import { COUNT_MAX } from '../rpc/wire-value.ts';
import type { InSyncSet } from './in-sync-set.ts';
import type { Assignment, Report } from './report.ts';
import { CHECK_RESULTS } from './service-health.ts';

const count = fc.nat().chain((small) => fc.constantFrom(small, COUNT_MAX - small));
const name = fc.stringMatching(/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/);
const serviceName = fc
  .string({ minLength: 1, maxLength: 60, unit: 'grapheme' })
  .filter((word) => objectionToServiceName(word) === '');
const action = fc.constantFrom('', 'start', 'status', 'unsafe-scripts');
const duration = fc.nat({ max: 10_000_000 });
const priority = fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 });

const address = fc.oneof(fc.ipV4(), fc.ipV6());
const sources = fc.option(fc.array(address, { minLength: 1, maxLength: 3 }), { nil: undefined });
const values = fc.array(
  fc.record({ service: serviceName, text: fc.string({ unit: 'grapheme-ascii' }) }),
  { minLength: 1, maxLength: 3 },
);

const names = fc.array(name, { maxLength: 3 });

const replication = fc.record({
  sealed: count,
  inForce: count,
  commits: fc.constantFrom(undefined, 'available', 'strict', 'off'),
  replicas: names,
  ended: count,
  position: fc.constantFrom('', '3.16777216'),
  durable: fc.constantFrom(undefined, '3.16777000'),
  durableEpoch: fc.constantFrom(undefined, 4),
  incarnation: fc.constantFrom(undefined, '9d6e-41.812.3301'),
  acceptsLoss: fc.boolean(),
  stalled: fc.constantFrom(undefined, true),
  readReplica: fc.constantFrom(undefined, 'unready', 'serving', 'delayed', 'paused'),
});

const dataPoint = fc.option(fc.record({ data: fc.constant('3.16777216'), host: name }), {
  nil: undefined,
});

export const anyInSyncSet: fc.Arbitrary<InSyncSet> = fc.record({
  service: serviceName,
  number: count,
  members: names,
  next: names,
  commits: fc.constantFrom('available', 'strict', 'off'),
  needed: dataPoint,
  end: dataPoint,
  unproven: fc.constantFrom(undefined, {
    primary: 'a',
    standbys: [
      { host: 'b', incarnation: '9d6e-41.812.3301' },
      { host: 'c', incarnation: undefined },
    ],
  }),
});

const check = fc.record({
  name: fc.constantFrom('disk', '2nd-login'),
  result: fc.constantFrom(...CHECK_RESULTS),
  text: fc.string({ unit: 'grapheme' }),
  age: fc.option(duration, { nil: undefined }),
  untried: fc.constantFrom(true, undefined),
  prevents: fc.constantFrom('serving', 'restart', undefined),
});

const bytes = fc.option(count, { nil: undefined });

const readings = fc.record({
  service: serviceName,
  statusAge: duration,
  checks: fc.array(check, { maxLength: 3 }),
  lags: fc.array(
    fc.record({
      host: name,
      bytes: count,
      replayBytes: bytes,
      delay: fc.option(duration, { nil: undefined }),
    }),
    { maxLength: 3 },
  ),
  progress: fc.option(fc.record({ text: fc.string(), doneBytes: bytes, totalBytes: bytes }), {
    nil: undefined,
  }),
  takeover: fc.option(fc.record({ backlog: duration, promotion: duration, text: fc.string() }), {
    nil: undefined,
  }),
  rules: fc.constantFrom(undefined, [{ action: 'status', rule: 'follows' }]),
});

const service = fc.record({
  name: serviceName,
  priority: fc.option(fc.nat({ max: 99 }), { nil: undefined }),
  state: fc.constantFrom(
    'failed',
    'failing',
    'stopped',
    'stopping',
    'starting',
    'started',
    'demoting',
    'promoting',
    'promoted',
  ),
  promotable: fc.boolean(),
  action,
  processId: fc.nat(),
  failure: fc.string({ unit: 'grapheme' }),
  data: fc.constantFrom(undefined, '0', '3.16777216'),
  replication: fc.option(replication, { nil: undefined }),
  pendingRestart: fc.constantFrom(undefined, 'max_connections'),
  onProbation: fc.constantFrom(true, undefined),
  contained: fc.constantFrom(true, undefined),
  restarts: fc.constantFrom(3, undefined),
  restartOrder: fc.constantFrom(2_000_001, undefined),
  restarting: fc.constantFrom(true, undefined),
  noSuspension: fc.constantFrom('it may need mount', undefined),
  unlikeHost: fc.constantFrom('a', undefined),
  suspended: fc.constantFrom(true, undefined),
  disabled: fc.constantFrom(true, undefined),
  removed: fc.constantFrom(true, undefined),
  proxy: fc.constantFrom(true, undefined),
  digests: fc.constantFrom('agent=0a1b port=2c3d', '', undefined),
  checks: fc.option(fc.array(check, { minLength: 1, maxLength: 3 }), { nil: undefined }),
});

const PROMOTION_TIMES = [{ service: 'web', longest: 1_500 }];

const scriptTimes = fc.array(
  fc.record({ service: serviceName, action, counts: fc.array(fc.nat()), total: duration }),
  { minLength: 1, maxLength: 3 },
);

export const anyReport: fc.Arbitrary<Report> = fc.record({
  number: count,
  state: fc.constantFrom('failed', 'disconnected', 'stopped', 'live', 'standby', 'master'),
  mode: fc.constantFrom('active', 'passive'),
  priority,
  uptime: duration,
  epoch: count,
  leaseEnded: fc.boolean(),
  released: count,
  promoted: fc.boolean(),
  maintenance: fc.boolean(),
  maintenanceChange: count,
  highestTerm: count,
  sinceFailure: fc.option(duration, { nil: undefined }),
  services: fc.uniqueArray(service, { maxLength: 5, selector: ({ name: named }) => named }),
  failures: fc.array(fc.record({ at: duration, service: serviceName, action, text: fc.string() }), {
    maxLength: 5,
  }),
  away: duration,
  standstill: fc.option(fc.record({ longest: duration, since: duration }), { nil: undefined }),
  leaderUnheard: fc.boolean(),
  address: fc.option(address, { nil: undefined }),
  sources,
  declined: fc.option(fc.string({ minLength: 1 }), { nil: undefined }),
  sinceDeclined: fc.option(duration, { nil: undefined }),
  dataRound: fc.option(count, { nil: undefined }),
  bulletin: fc.option(count, { nil: undefined }),
  values: fc.option(values, { nil: undefined }),
  unanswered: duration,
  leaseLeft: fc.option(duration, { nil: undefined }),
  scriptTimes: fc.option(scriptTimes, { nil: undefined }),
  differs: fc.option(fc.array(name, { minLength: 1, maxLength: 2 }), { nil: undefined }),
  announces: fc.constantFrom(true, undefined),
  prepared: fc.option(fc.integer({ min: 1 }), { nil: undefined }),
  declinedSwitchover: fc.constantFrom(undefined, { number: 7, text: 'web: not now' }),
  awaitsEpoch: fc.constantFrom(true, undefined),
  httpProblem: fc.constantFrom(undefined, 'the port is taken'),
  handingBack: fc.constantFrom(undefined, ['db']),
  waiting: fc.constantFrom(undefined, ['web']),
  fenceHook: fc.constantFrom(undefined, false, true),
  watchdog: fc.constantFrom(
    undefined,
    {
      device: 'softdog',
      state: 'armed',
      problem: '',
      shortest: 1_000,
      lastingName: undefined,
    } as const,
    {
      device: '/dev/watchdog0',
      state: 'failed',
      problem: 'it is busy',
      shortest: 0,
      lastingName: undefined,
    } as const,
    {
      device: '/dev/watchdog0',
      state: 'idle',
      problem: '',
      shortest: 0,
      lastingName: 'softdog',
    } as const,
  ),
  linkFaults: fc.constantFrom(undefined, [{ elector: 'c', kind: 'small-only' } as const]),
  slowTakedown: fc.constantFrom(undefined, { service: 'web', demotion: 1_500, neededGrace: 3_000 }),
  trackRecord: fc.constantFrom(
    undefined,
    { startTime: 1_000, serving: true, servedTime: undefined, promotionTimes: undefined },
    { startTime: 1_000, serving: false, servedTime: 2_000, promotionTimes: PROMOTION_TIMES },
  ),
  followed: fc.constantFrom(undefined, 7),
  boot: fc.constantFrom(undefined, { machine: '4f2a', id: '9c01' }),
  awaitsStatus: fc.constantFrom(undefined, true),
  memoryProblem: fc.constantFrom(undefined, 'no cgroup has the memory controller'),
  leaseLow: fc.option(
    fc.record({ left: duration, lowTime: fc.integer({ min: 1 }) }, { noNullPrototype: true }),
    { nil: undefined },
  ),
  reportTime: fc.option(fc.integer({ min: 1 }), { nil: undefined }),
  readings: fc.option(fc.array(readings, { minLength: 1, maxLength: 2 }), { nil: undefined }),
});

export const anyAssignment: fc.Arbitrary<Assignment> = fc.record({
  term: count,
  sequence: count,
  session: name,
  number: count,
  target: fc.constantFrom('stopped', 'standby', 'master'),
  lease: fc.option(fc.record({ epoch: count, duration }), { nil: undefined }),
  release: count,
  master: fc.option(name, { nil: undefined }),
  maintenance: fc.option(fc.record({ on: fc.boolean(), change: count }), { nil: undefined }),
  recovery: count,
  reconfigure: count,
  dataRound: fc.option(fc.integer({ min: 1 }), { nil: undefined }),
  resumableFrom: fc.option(fc.integer({ min: 1 }), { nil: undefined }),
  restartOrders: fc.constantFrom([{ service: 'web', number: 2_000_001 }], undefined),
  promotionTimes: fc.constantFrom(PROMOTION_TIMES, undefined),
  confirms: fc.constantFrom(true, undefined),
  onTrial: fc.constantFrom(true, undefined),
  bulletin: fc.option(
    fc.record({
      number: count,
      members: fc.array(
        fc.record({
          name,
          address,
          sources,
          healthyStandby: fc.constantFrom(true, undefined),
          healthyIn: fc.constantFrom(['db'], undefined),
        }),
      ),
      values,
      inSync: fc.array(anyInSyncSet, { maxLength: 2 }),
      proven: fc.array(name, { maxLength: 2 }),
      homes: fc.constantFrom(undefined, { number: 7, own: ['db'], foreign: ['web'] }),
    }),
    { nil: undefined },
  ),
  fewer: fc.boolean(),
  calm: fc.constantFrom(true, undefined),
  proxies: fc.option(
    fc.record(
      {
        announcement: count,
        awaited: fc.boolean(),
        promoted: fc.subarray(['database', 'web']),
        restarting: fc.boolean(),
      },
      { noNullPrototype: true },
    ),
    { nil: undefined },
  ),
  switchover: fc.constantFrom(
    undefined,
    { number: 7, successor: 'b', forced: false, waits: true, objection: undefined },
    { number: 8, successor: 'c', forced: false, waits: false, objection: 'too slow' },
  ),
  seal: fc.option(fc.integer({ min: 1 }), { nil: undefined }),
  reason: fc.string({ unit: 'grapheme' }),
});
