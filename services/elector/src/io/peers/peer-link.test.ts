// Tests the streams between electors, both ends, over real loopback sockets. The tests play the cores.

import { ElectionService } from '@koi/gen/koi/election/v1/election_service_pb';
import { until } from '@koi/lib/base/until.fixture';
import { PRESETS } from '@koi/lib/config/timing-rules';
import { openChannel, openClient } from '@koi/lib/rpc/channel.fixture';
import { reconnectPolicyOf } from '@koi/lib/rpc/reconnect-policy';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import { createServer, listen } from '@koi/lib/server/server';
import test, { type ExecutionContext } from 'ava';
import type { Input } from '../../core/facts/input.ts';
import type { Body } from '../../core/facts/message.ts';
import { clock, quietLog } from '../elector-io.fixture.ts';
import type { Identity } from '../wire/wire.ts';
import { OutdatedPeers } from './outdated-peers.ts';
import { createPeerLink } from './peer-link.ts';
import { createPeerService, filterUnlistedMessage, type PeerService } from './peer-service.ts';

const electionDefinition = grpcDefinition(ElectionService);

/** Longer than any delay on a busy machine. */
const SILENCE_MAX = 10_000;

/** Starts an elector that accepts streams; `react` plays its core. */
async function serve(
  t: ExecutionContext,
  self: Identity,
  react: (input: Input, service: PeerService) => void,
) {
  const inputs: Input[] = [];
  const service = createPeerService({
    self,
    clock,
    nameHeldFor: SILENCE_MAX,
    electors: ['a', 'b', 'c'],
    outdated: new OutdatedPeers(clock),
    ...quietLog(),
    feed(input) {
      inputs.push(input);
      react(input, service);
    },
  });
  const server = createServer();
  server.add(ElectionService, service.implementation);
  const listener = await listen(server, '127.0.0.1:0');
  t.teardown(() => listener.stop(0));
  return { service, inputs, address: listener.address };
}

/** Starts an elector that opens a stream to another one. Its core only sends the hello. */
function call(t: ExecutionContext, self: Identity, address: string, silenceMax = SILENCE_MAX) {
  const inputs: Input[] = [];
  const quiet = quietLog();
  const link = createPeerLink({
    self,
    peer: { name: 'b', address },
    clock,
    reconnect: { ...reconnectPolicyOf(PRESETS.default), silenceMax, attemptMax: 5_000 },
    log: quiet.log,
    feed(input) {
      inputs.push(input);
      if (input.kind !== 'peer-connected') return;
      const body = { kind: 'hello', digest: 'd', charter: undefined } as const;
      link.say({ term: 1, hasCharter: false, body });
    },
  });
  link.start();
  t.teardown(() => link.stop(0));
  return { link, inputs, said: quiet.said };
}

const say = <B extends Body>(body: B) => ({ term: 5, hasCharter: true, body });

function welcome(input: Input, service: PeerService): void {
  if (input.kind !== 'message' || input.message.body.kind !== 'hello') return;
  const body = { kind: 'welcome', digest: 'd', charter: undefined } as const;
  service.reply(input.from, say(body));
}

const kinds = (inputs: readonly Input[]) =>
  inputs.map((input) => (input.kind === 'message' ? input.message.body.kind : input.kind));

test('the hello is sent at once, then requests and replies', async (t) => {
  const b = await serve(t, { cluster: 'shop', name: 'b' }, (input, service) => {
    welcome(input, service);
    if (input.kind !== 'message' || input.message.body.kind !== 'coordinator') return;
    const { term, round } = input.message.body;
    const body = {
      kind: 'grant',
      term,
      round,
      residue: 1.5,
      carriesCharter: true,
      charter: undefined,
    } as const;
    service.reply(input.from, say(body));
  });
  const a = call(t, { cluster: 'shop', name: 'a' }, b.address);
  await until(() => kinds(a.inputs).includes('welcome'));
  const body = { kind: 'coordinator', term: 4, round: 9 } as const;
  a.link.say({ term: 4, hasCharter: false, body });
  await until(() => kinds(a.inputs).includes('grant'));
  t.deepEqual(kinds(a.inputs), ['peer-connected', 'welcome', 'grant']);
  t.deepEqual(kinds(b.inputs), ['hello', 'coordinator']);
  t.deepEqual(a.inputs.at(-1), {
    kind: 'message',
    from: 'b',
    message: {
      term: 5,
      hasCharter: true,
      body: {
        kind: 'grant',
        term: 4,
        round: 9,
        residue: 1.5,
        carriesCharter: true,
        charter: undefined,
      },
    },
  });
});

test('the link to a silent elector is opened again', async (t) => {
  const b = await serve(t, { cluster: 'shop', name: 'b' }, () => {});
  const a = call(t, { cluster: 'shop', name: 'a' }, b.address, 200);
  await until(() => kinds(a.inputs).filter((kind) => kind === 'peer-connected').length === 2);
  t.deepEqual(kinds(a.inputs).slice(0, 3), ['peer-connected', 'peer-lost', 'peer-connected']);
});

test('P1: a hello from another cluster or with the receiver’s own name is refused', async (t) => {
  const b = await serve(t, { cluster: 'shop', name: 'b' }, welcome);
  const stranger = call(t, { cluster: 'shed', name: 'a' }, b.address);
  await until(() => stranger.said.length > 0);
  t.regex(stranger.said[0] ?? '', /cluster "shop".*"shed"/);
  const twin = call(t, { cluster: 'shop', name: 'b' }, b.address);
  await until(() => twin.said.length > 0);
  t.regex(twin.said[0] ?? '', /the caller and the elector it called are both named b/);
  t.deepEqual(b.inputs, []);
});

/** Returns the first message of an elector with this version of koi. */
function introductionOf(kind: 'hello' | 'welcome', name: string, version: string) {
  const introduction = { cluster: 'shop', name, protocol: 1, digest: 'd', version };
  return { message: { case: kind as never, value: { introduction } as never } };
}

test('P1: a caller older than 0.3.0 is refused before the core hears it', async (t) => {
  const b = await serve(t, { cluster: 'shop', name: 'b' }, welcome);
  const channel = openChannel(b.address);
  t.teardown(() => channel.close());
  const converse = async (version: string) => {
    async function* request() {
      yield introductionOf('hello', 'a', version);
    }
    const answers = openClient(electionDefinition, channel).converse(request());
    for await (const { message } of answers) return message;
    return undefined;
  };
  await t.throwsAsync(converse('0.2.0'), {
    message: /koi 0\.2\.0 on elector a .* to 0\.3\.0 first .* or stop koi on all hosts/,
  });
  t.deepEqual(b.inputs, []);
  // Version 0.3.0 still reads this field.
  t.like(await converse('0.3.0'), { value: { introduction: { knowsGroups: true } } });
});

test('P1: nothing that an elector older than 0.3.0 replies reaches the core', async (t) => {
  const server = createServer();
  server.add(ElectionService, {
    async *converse() {
      yield introductionOf('welcome', 'b', '0.1.0');
      yield { message: { case: 'heard', value: { round: 1n } } } as const;
    },
  });
  const listener = await listen(server, '127.0.0.1:0');
  t.teardown(() => listener.stop(0));
  const a = call(t, { cluster: 'shop', name: 'a' }, listener.address);
  await until(() => a.said.length > 0);
  t.regex(a.said[0] ?? '', /koi 0\.1\.0 on elector b .* to 0\.3\.0 first/);
  t.false(a.inputs.some(({ kind }) => kind === 'message'));
});

test('an elector that answers with another name than expected is ignored', async (t) => {
  const c = await serve(t, { cluster: 'shop', name: 'c' }, welcome);
  const a = call(t, { cluster: 'shop', name: 'a' }, c.address);
  await until(() => a.said.length > 0);
  t.regex(a.said[0] ?? '', /it is "c" of cluster "shop", not b/);
  t.false(kinds(a.inputs).includes('welcome'));
});

test('while an elector is connected, a second one with the same name is refused', async (t) => {
  const b = await serve(t, { cluster: 'shop', name: 'b' }, welcome);
  const first = call(t, { cluster: 'shop', name: 'a' }, b.address);
  await until(() => kinds(first.inputs).includes('welcome'));
  const second = call(t, { cluster: 'shop', name: 'a' }, b.address);
  await until(() => second.said.length > 0);
  t.regex(
    second.said[0] ?? '',
    /an elector named a is already connected to b.*After a network outage/,
  );
  await first.link.stop(1_000);
  await until(() => kinds(second.inputs).includes('welcome'));
});

test('P8: a stopping elector sends a waiting resignation before it ends', async (t) => {
  const b = await serve(t, { cluster: 'shop', name: 'b' }, welcome);
  const a = call(t, { cluster: 'shop', name: 'a' }, b.address);
  await until(() => kinds(a.inputs).includes('welcome'));
  const body = { kind: 'resign', term: 3 } as const;
  a.link.say({ term: 3, hasCharter: false, body });
  await a.link.stop(5_000);
  t.deepEqual(kinds(b.inputs), ['hello', 'resign']);
});

test('P1: an elector that is not in the list can only show that it is alive', (t) => {
  const bodies: readonly Body[] = [
    { kind: 'hello', digest: '', charter: undefined },
    { kind: 'heartbeat', leading: false, term: 0, round: 1 },
    { kind: 'stored', version: { term: 1, index: 1 } },
  ];
  for (const message of bodies.map(say)) t.is(filterUnlistedMessage(message), message);
  const alive = { kind: 'heartbeat', leading: false, term: 0, round: 0 };
  const leading: Body = { kind: 'heartbeat', leading: true, term: 9, round: 1 };
  const claiming: Body = { kind: 'coordinator', term: 9, round: 1 };
  for (const message of [leading, claiming].map(say)) {
    t.deepEqual(filterUnlistedMessage(message).body, alive);
  }
});
