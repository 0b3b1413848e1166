// Tests the streams of runners, as an elector serves them over real loopback sockets.

import { RunnerMode, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { RunnerService } from '@koi/gen/koi/runner/v1/runner_service_pb';
import { until } from '@koi/lib/base/until.fixture';
import { PROTOCOL, VERSION } from '@koi/lib/base/version';
import { openChannel, openClient } from '@koi/lib/rpc/channel.fixture';
import { koiReason } from '@koi/lib/rpc/errors';
import { Outbox } from '@koi/lib/rpc/outbox';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import { createServer, listen } from '@koi/lib/server/server';
import test, { type ExecutionContext } from 'ava';
import type { Input } from '../../core/facts/input.ts';
import { clock, quietLog } from '../elector-io.fixture.ts';
import { OutdatedPeers } from './outdated-peers.ts';
import { createRunnerService, type RunnerAttachments } from './runner-service.ts';

const runnerDefinition = grpcDefinition(RunnerService);

async function serve(
  t: ExecutionContext,
  react: (input: Input, service: RunnerAttachments) => void = () => {},
) {
  const inputs: Input[] = [];
  const self = { cluster: 'shop', name: 'a' };
  const { said, ...quiet } = quietLog();
  const service = createRunnerService({
    self,
    clock,
    ...quiet,
    outdated: new OutdatedPeers(clock),
    feed(input) {
      inputs.push(input);
      react(input, service);
    },
  });
  const server = createServer();
  server.add(RunnerService, service.implementation);
  const listener = await listen(server, '127.0.0.1:0');
  t.teardown(() => listener.stop(0));
  return { service, inputs, said, address: listener.address };
}

/** Connects a runner that sends what the test wants, and collects the replies. */
function attach(
  t: ExecutionContext,
  address: string,
  session: string,
  cluster = 'shop',
  version = VERSION,
) {
  type Client = ReturnType<typeof openClient<typeof runnerDefinition>>;
  type Request = Parameters<Client['attach']>[0] extends AsyncIterable<infer R> ? R : never;
  const channel = openChannel(address);
  const requests = new Outbox<Request>({ capacity: 10 });
  const heard: (string | undefined)[] = [];
  let failure: unknown;
  const hello = { cluster, runner: 'r', protocol: PROTOCOL, version, digest: 'd', session };
  requests.push({ message: { case: 'hello', value: hello } });
  const reading = (async () => {
    const replies = openClient(runnerDefinition, channel).attach(requests);
    for await (const { message } of replies) heard.push(message.case);
  })().catch((error: unknown) => {
    failure = error;
  });
  const end = async () => {
    requests.close();
    await reading;
    channel.close();
  };
  t.teardown(end);
  return { requests, heard, end, failure: () => failure };
}

const report = {
  message: {
    case: 'report',
    value: {
      number: 1n,
      state: RunnerState.LIVE,
      mode: RunnerMode.ACTIVE,
      uptime: { seconds: 1n, nanos: 0 },
    },
  },
} as const;

const heard = (session: string) => ({ runner: 'r', session, number: 1, fewer: true });

test('a runner is welcomed, its reports reach the core, and the answers reach its session', async (t) => {
  const a = await serve(t, (input, service) => {
    if (input.kind !== 'report') return;
    service.heard(heard('s1'));
    service.heard(heard('other'));
  });
  const runner = attach(t, a.address, 's1');
  await until(() => runner.heard.includes('welcome'));
  runner.requests.push(report);
  await until(() => runner.heard.length === 2);
  t.deepEqual(runner.heard, ['welcome', 'heard']);
  await runner.end();
  await until(() => a.inputs.some(({ kind }) => kind === 'runner-lost'));
  t.deepEqual(
    a.inputs.map(({ kind }) => kind),
    ['runner-connected', 'report', 'runner-lost'],
  );
  t.like(a.inputs[1], { runner: 'r', session: 's1', report: { number: 1, uptime: 1_000 } });
});

test('M7: a session that the core refuses gets the reason, and the other session stays', async (t) => {
  const a = await serve(t, (input, service) => {
    if (input.kind === 'runner-connected' && input.session === 's2') {
      service.refuse('r', 's2', 'another runner named r is already connected');
    }
  });
  const first = attach(t, a.address, 's1');
  await until(() => first.heard.includes('welcome'));
  const second = attach(t, a.address, 's2');
  await until(() => second.failure() !== undefined);
  t.deepEqual(koiReason(second.failure()), {
    reason: 'SESSION_TAKEN',
    text: 'another runner named r is already connected',
  });
  t.deepEqual(a.said, ['another runner named r is already connected']);
  a.service.heard(heard('s1'));
  await until(() => first.heard.includes('heard'));
});

test('a new stream of the same session replaces the old one', async (t) => {
  const a = await serve(t);
  const older = attach(t, a.address, 's1');
  await until(() => older.heard.includes('welcome'));
  const newer = attach(t, a.address, 's1');
  await until(() => newer.heard.includes('welcome') && older.failure() !== undefined);
  a.service.heard(heard('s1'));
  await until(() => newer.heard.includes('heard'));
  t.deepEqual(
    a.inputs.map(({ kind }) => kind),
    ['runner-connected', 'runner-connected'],
  );
});

test('a runner of another cluster is refused', async (t) => {
  const a = await serve(t);
  const stranger = attach(t, a.address, 's1', 'shed');
  await until(() => stranger.failure() !== undefined);
  t.is(koiReason(stranger.failure())?.reason, 'CLUSTER_MISMATCH');
  t.deepEqual(a.inputs, []);
});

test('P1: a runner older than 0.3.0 is refused before the core hears it', async (t) => {
  const { address, inputs, said } = await serve(t);
  const runner = attach(t, address, 's', 'shop', '0.2.0');
  runner.requests.push(report);
  await until(() => runner.failure() !== undefined);
  t.is(koiReason(runner.failure())?.reason, 'PROTOCOL_MISMATCH');
  t.regex(said.join(), /koi 0\.2\.0 on runner r is too old .* to 0\.3\.0 first/);
  t.deepEqual(inputs, []);
});
