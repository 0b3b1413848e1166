// Tests the read calls of the admin API: every elector gives the leader's answer, and each refusal has a reason.
import { Fault } from '@koi/gen/koi/admin/v1/admin_service_pb';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import { koiReason } from '@koi/lib/rpc/errors';
import test, { type ExecutionContext } from 'ava';
import { Status } from 'nice-grpc';
import { charterOf, optionsFor } from '../../core/elector-core.fixture.ts';
import type { RunnerView } from '../../core/facts/view.ts';
import { emptyView, eventOf, type StagedElector, serveAdmin } from './admin-stage.fixture.ts';

const runner: RunnerView = {
  name: 'a',
  state: 'standby',
  report: undefined,
  reportAge: undefined,
  stopped: false,
  rejected: '',
};

/** Two electors, of which a leads. */
async function pair(t: ExecutionContext): Promise<{ a: StagedElector; b: StagedElector }> {
  const addresses = new Map<string, string>();
  const a = await serveAdmin(t, 'a', addresses);
  const b = await serveAdmin(t, 'b', addresses);
  a.state.leader = 'a';
  b.state.leader = 'a';
  return { a, b };
}

async function reasonOf(t: ExecutionContext, call: Promise<unknown>) {
  const error = await t.throwsAsync(call);
  return koiReason(error)?.reason;
}

test('getNode returns the elector, the runner or both; the leader refuses an unknown name', async (t) => {
  const { a, b } = await pair(t);
  a.state.view = { ...emptyView, runners: [runner, { ...runner, name: 'w' }] };
  const both = await b.client.getNode({ name: 'a' });
  t.is(both.asked, 'a');
  t.is(both.elector?.name, 'a');
  t.is(both.runner?.name, 'a');
  const lone = await b.client.getNode({ name: 'w' });
  t.deepEqual([lone.elector, lone.runner?.name], [undefined, 'w']);
  // b knows a runner x, but the leader's answer counts.
  b.state.view = { ...emptyView, runners: [{ ...runner, name: 'x' }] };
  const unknown = await t.throwsAsync(b.client.getNode({ name: 'x' }));
  t.like(koiReason(unknown), {
    reason: 'NODE_UNKNOWN',
    text: 'there is no elector or runner named x; known names: a, b, c, w',
  });
  t.like(unknown, { status: Status.NOT_FOUND });
  t.is(await reasonOf(t, b.client.getNode({})), 'REQUEST_INVALID');
  // Without a leader, an elector answers from its own view.
  b.state.leader = undefined;
  t.is((await b.client.getNode({ name: 'x' })).asked, 'b');
});

test('events after a number and since a moment', async (t) => {
  const { a, b } = await pair(t);
  const rejected = [{ runner: 'c', rule: 'not-standby', reason: 'status 93' }] as const;
  const events = [1, 2, 3, 4].map((number) => eventOf(number, number === 4 ? { rejected } : {}));
  a.state.view = { ...emptyView, decisions: events };
  const numbers = async (request: Parameters<typeof b.client.listEvents>[0]) =>
    (await b.client.listEvents(request)).events.map(({ number }) => Number(number));
  t.deepEqual(await numbers({}), [1, 2, 3, 4]);
  t.deepEqual(await numbers({ afterNumber: 2n }), [3, 4]);
  t.deepEqual(await numbers({ since: { seconds: 3n } }), [3, 4]);
  t.deepEqual(await numbers({ afterNumber: 3n, since: { seconds: 2n } }), [4]);
  const last = (await b.client.listEvents({ afterNumber: 3n })).events[0];
  t.like(last, { rejected: [rejected[0]] });
});

test('a failover is returned whole if any of its events is requested', async (t) => {
  const { a } = await pair(t);
  const decisions = [
    eventOf(1, { rule: 'longest-uptime', subject: 'a', epoch: 1 }),
    eventOf(2, { rule: 'counted-out', subject: 'a', epoch: 1 }),
    eventOf(3, { rule: 'longest-uptime', subject: 'b', epoch: 2 }),
  ];
  a.state.view = { ...emptyView, decisions, master: 'b', epoch: 2 };
  const { events, failovers } = await a.client.listEvents({ afterNumber: 2n });
  t.deepEqual(
    events.map(({ number }) => number),
    [3n],
  );
  const last = failovers.at(-1);
  t.is(last?.to, 'b');
  t.true(last?.events.includes(3n));
  t.true((last?.events.length ?? 0) > 1);
});

test('failures of one runner or of all', async (t) => {
  const { a, b } = await pair(t);
  const failure = { service: 'db', action: 'status', at: 5_000, text: 'exit code 1' };
  a.state.view = {
    ...emptyView,
    runners: [runner, { ...runner, name: 'w' }],
    failures: [
      { ...failure, runner: 'a' },
      { ...failure, runner: 'w' },
    ],
  };
  const { failures } = await b.client.listFailures({});
  t.deepEqual(
    failures.map((one) => one.runner),
    ['a', 'w'],
  );
  t.is(failures[0]?.failureTime?.seconds, 5n);
  t.is((await b.client.listFailures({ runner: 'w' })).failures.length, 1);
  t.is(await reasonOf(t, b.client.listFailures({ runner: 'x' })), 'RUNNER_UNKNOWN');
  const ofGroup = {
    runners: [{ ...runner, name: 'x' }],
    failures: [{ ...failure, runner: 'x', at: 1 }],
  };
  a.state.view = { ...a.state.view, groups: [{ ...emptyView, name: 'web', ...ofGroup }] };
  const withGroup = await b.client.listFailures({});
  t.deepEqual(
    withGroup.failures.map((one) => one.runner),
    ['x', 'a', 'w'],
  );
  t.is((await b.client.listFailures({ runner: 'x' })).failures.length, 1);
});

test('only an explanation of the present has forecasts', async (t) => {
  const { a, b } = await pair(t);
  a.state.view = { ...emptyView, epoch: 2 };
  a.state.explained = {
    kind: 'explained',
    master: 'b',
    epoch: 2,
    decision: eventOf(3),
    events: [],
    candidates: [
      {
        runner: 'b',
        master: true,
        electable: false,
        rule: '',
        reason: '',
        since: 7,
        rank: 0,
        services: [],
      },
    ],
    replicated: [],
    waiting: '',
    blocked: ['no other runner is electable'],
    text: 'b is master',
  };
  const charter = charterOf(7, { master: 'b', masterSession: 'b-1', epoch: 2, runners: ['b'] });
  const report = reportOf(1, { state: 'master', promoted: true, epoch: 2 });
  a.state.present = {
    options: optionsFor('a'),
    term: 7,
    charter,
    electors: ['a', 'b', 'c'],
    runners: [{ name: 'b', session: 'b-1', digest: 'times', report }],
  };
  const present = await b.client.explain({});
  t.like(present, { elector: 'a', master: 'b', epoch: 2n, text: 'b is master' });
  t.is(present.decision?.number, 3n);
  t.deepEqual(
    present.forecasts.map(({ text }) => text.split(':')[0]),
    ['elector a dies', 'host b dies', 'elector c dies', 'a service of b fails'],
  );
  t.like(present.forecasts[1], { fault: Fault.HOST_DIES, subject: 'b', leader: 'a', master: '' });
  t.is((await b.client.explain({ epoch: 2n })).forecasts.length, 4);
  t.is((await b.client.explain({ epoch: 1n })).forecasts.length, 0);
});

test('a refused explanation has a reason', async (t) => {
  const { a, b } = await pair(t);
  t.is(await reasonOf(t, b.client.explain({ epoch: 9n })), 'EPOCH_UNKNOWN');
  a.state.explained = { kind: 'refused', reason: 'RUNNER_UNKNOWN', text: 'there is no runner x' };
  const error = await t.throwsAsync(b.client.explain({ runner: 'x' }));
  t.deepEqual(koiReason(error), { reason: 'RUNNER_UNKNOWN', text: 'there is no runner x' });
  t.like(error, { status: Status.NOT_FOUND });
});
