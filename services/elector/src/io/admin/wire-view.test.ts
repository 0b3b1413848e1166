// Tests that an elector's view of the cluster reaches protobuf unchanged.
import { fromBinary, toBinary } from '@bufbuild/protobuf';
import { ClusterSchema, ElectorRole } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { type Event, EventKind, EventSchema } from '@koi/gen/koi/cluster/v1/event_pb';
import { WatchdogState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import type { Decision } from '../../core/facts/charter.ts';
import type { ClusterView } from '../../core/facts/view.ts';
import type { UnfilledFields } from './unfilled-fields.ts';
import { clusterToWire, viewToWire } from './wire-view.ts';

const VIEW: ClusterView = {
  revision: 7,
  term: 3,
  leader: 'a',
  master: 'b',
  epoch: 4,
  maintenance: false,
  manual: false,
  target: undefined,
  electors: [
    {
      name: 'a',
      address: 'a:1',
      priority: 1,
      role: 'leader',
      heard: true,
      charter: true,
      problem: '',
      standstill: undefined,
    },
  ],
  runners: [],
  waiting: '',
  waitingFor: undefined,
  reasons: [],
  blocked: ['there is no other runner', '0 of 1 electors would be left and 1 are needed'],
  replicated: [],
  failures: [],
  decisions: [],
};

test('a cluster says what stands in the way of a failover', (t) => {
  const bytes = toBinary(ClusterSchema, clusterToWire('shop', VIEW));
  const cluster = fromBinary(ClusterSchema, bytes);
  t.deepEqual(cluster.blocked, VIEW.blocked);
  t.is(cluster.electors[0]?.role, ElectorRole.LEADER);
  t.is(cluster.epoch, 4n);
});

test('an event says whether it was decided or seen, and who was rejected', (t) => {
  const event: Decision = {
    number: 5,
    kind: 'decision',
    at: 1_000,
    term: 3,
    epoch: 4,
    subject: 'b',
    rule: 'only-one',
    text: 'b is promoted',
    rejected: [{ runner: 'c', rule: 'not-standby', reason: 'live' }],
  };
  const sent = (each: Decision) =>
    fromBinary(EventSchema, toBinary(EventSchema, viewToWire(EventSchema, each)));
  t.is(sent(event).kind, EventKind.DECISION);
  t.like(sent(event).rejected[0], { runner: 'c', rule: 'not-standby', reason: 'live' });
  t.is(sent({ ...event, kind: 'change' }).kind, EventKind.CHANGE);
});

test('the compiler names each field that a view would leave empty, also within a list', (t) => {
  const view = { rejected: [{ runner: 'c', rule: 'not-standby', why: 'live' }] };
  type Renamed = Omit<Decision, 'at' | 'rejected'> & typeof view;
  ({ eventTime: true, 'rejected.reason': true }) satisfies Record<
    UnfilledFields<Event, Renamed>,
    true
  >;
  // @ts-expect-error: this view has `why` where the API has `reason`, and lacks the other fields
  t.is(viewToWire(EventSchema, view).rejected[0]?.reason, '');
});

test('a runner shows its fence hook and its watchdog only while it is heard', (t) => {
  const watchdog = { device: 'softdog', state: 'armed', problem: '', shortest: 1_000 } as const;
  const report = reportOf(1, { fenceHook: false, watchdog });
  const shown = (state: 'master' | 'disconnected') => {
    const runners = [{ name: 'b', state, report, reportAge: 0, stopped: false, rejected: '' }];
    const [runner] = clusterToWire('shop', { ...VIEW, runners }).runners;
    return [runner?.fenceHook, runner?.watchdog?.state];
  };
  t.deepEqual(shown('master'), [false, WatchdogState.ARMED]);
  t.deepEqual(shown('disconnected'), [undefined, undefined]);
});
