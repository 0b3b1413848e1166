// Tests which calls a certificate allows: electors and runners use their own names, administrators use the admin API,
// and electors relay calls for administrators. All other calls are refused with a reason.

import { AdminService } from '@koi/gen/koi/admin/v1/admin_service_pb';
import { ElectionService } from '@koi/gen/koi/election/v1/election_service_pb';
import { RunnerService } from '@koi/gen/koi/runner/v1/runner_service_pb';
import { createChangeSignal } from '@koi/lib/base/change-signal';
import { until } from '@koi/lib/base/until.fixture';
import { PROTOCOL } from '@koi/lib/base/version';
import { openChannel, openClient } from '@koi/lib/rpc/channel.fixture';
import { koiReason } from '@koi/lib/rpc/errors';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import { RefusalLog } from '@koi/lib/server/refusal-log';
import { createServer, listen } from '@koi/lib/server/server';
import type { DialTls } from '@koi/lib/tls/tls-dial';
import { TlsReload } from '@koi/lib/tls/tls-reload';
import test, { type ExecutionContext } from 'ava';
import { type Channel, Metadata } from 'nice-grpc';
import type { Input } from '../../../services/elector/src/core/facts/input.ts';
import { createAdminService } from '../../../services/elector/src/io/admin/admin-service.ts';
import { emptyView } from '../../../services/elector/src/io/admin/admin-stage.fixture.ts';
import { AUTHOR_KEY, RELAYED_KEY } from '../../../services/elector/src/io/admin/call-author.ts';
import { createOpenOrders } from '../../../services/elector/src/io/admin/open-orders.ts';
import { createRelay } from '../../../services/elector/src/io/admin/relay.ts';
import { createPeerService } from '../../../services/elector/src/io/peers/peer-service.ts';
import { createRunnerService } from '../../../services/elector/src/io/peers/runner-service.ts';
import type { TestPki } from '../../daemons/cluster/test-pki.ts';
import { CLUSTER, clock, dialWith, pkiWith, recordingLog, WAIT_MAX } from './tls-stage.ts';

const adminDefinition = grpcDefinition(AdminService);

const ELECTORS = ['a', 'b', 'c'];

/** Serves an elector's APIs in front of a core that only records its inputs. */
async function serveElector(
  t: ExecutionContext,
  pki: TestPki,
  name: string,
  addresses: Map<string, string>,
) {
  const { log, lines } = recordingLog();
  const inputs: Input[] = [];
  const state: { leader: string | undefined } = { leader: 'a' };
  const feed = (input: Input) => {
    inputs.push(input);
    if (input.kind === 'command') book.answer(input.id, { revision: 7, held: false });
  };
  const tls = new TlsReload({ files: pki.tlsOf(name), cluster: CLUSTER, clock, log });
  const self = { cluster: CLUSTER, name };
  const refusals = new RefusalLog(clock, log);
  const book = createOpenOrders(feed);
  const relay = createRelay({
    name,
    addressOf: (elector) => addresses.get(elector),
    tlsOf: (elector) => tls.dial({ role: 'elector', name: elector }),
  });
  const server = createServer({ clock, tls, refusals });
  server.add(
    AdminService,
    createAdminService({
      self,
      book,
      relay,
      electors: ELECTORS,
      changes: createChangeSignal(),
      clock,
      core: {
        get leader() {
          return state.leader;
        },
        events: undefined,
        cluster: () => emptyView,
        explain: () => ({ kind: 'refused', reason: 'EPOCH_UNKNOWN', text: 'none' }),
        present: () => undefined,
      },
    }),
  );
  const served = { self, clock, feed, refusals };
  const peers = createPeerService({ ...served, nameHeldFor: WAIT_MAX, electors: ELECTORS });
  const runners = createRunnerService(served);
  server.add(ElectionService, peers.implementation);
  server.add(RunnerService, runners.implementation);
  const listener = await listen(server, '127.0.0.1:0');
  addresses.set(name, listener.address);
  t.teardown(async () => {
    tls.close();
    await listener.stop(0);
  });
  return { inputs, lines, state, refusals, relay, address: listener.address };
}

async function stage(t: ExecutionContext) {
  const pki = await pkiWith(
    t,
    { name: 'b', roles: ['elector', 'runner'] },
    { name: 'c', roles: ['runner'] },
    { name: 'alice', roles: ['admin'] },
    { name: 'monitor', roles: ['reader'] },
    { name: 'both', roles: ['elector', 'reader'] },
  );
  const addresses = new Map<string, string>();
  const leader = await serveElector(t, pki, 'a', addresses);
  const follower = await serveElector(t, pki, 'b', addresses);
  const channelOf = (file: string, address: string): Channel => {
    const tls: DialTls = dialWith(pki.tlsOf(file), { role: 'elector' });
    const channel = openChannel(address, { tls, connectTimeout: WAIT_MAX });
    t.teardown(() => channel.close());
    return channel;
  };
  const adminOf = (file: string, address: string) =>
    openClient(adminDefinition, channelOf(file, address));
  return { leader, follower, channelOf, adminOf };
}

async function refusalOf(t: ExecutionContext, call: Promise<unknown>): Promise<string> {
  const error = await t.throwsAsync(call);
  const reason = koiReason(error);
  return reason === undefined ? String(error) : `${reason.reason}: ${reason.text}`;
}

/** The authors of the commands that the core received. */
function asked(inputs: readonly Input[]): readonly (string | undefined)[] {
  return inputs.flatMap((input) => (input.kind === 'command' ? [input.orderedBy] : []));
}

test('the leader knows an administrator by name, also if another elector relays the call', async (t) => {
  const { leader, follower, adminOf } = await stage(t);
  t.is((await adminOf('alice', leader.address).electMaster({})).revision, 7n);
  t.is((await adminOf('alice', follower.address).electMaster({})).revision, 7n);
  t.deepEqual(asked(leader.inputs), ['admin/alice', 'admin/alice']);
  t.deepEqual(asked(follower.inputs), []);
});

test("a reader gets the leader's answer from each elector, and no command of it arrives", async (t) => {
  const { leader, follower, adminOf } = await stage(t);
  const denied = /^PERMISSION_DENIED/;
  for (const { address } of [leader, follower]) {
    const reader = adminOf('monitor', address);
    const isLeaders = async () => (await reader.getCluster({})).elector === 'a';
    await until(isLeaders, { what: 'the leader answers' });
    t.regex(await refusalOf(t, reader.electMaster({})), denied);
    t.regex(await refusalOf(t, adminOf('both', address).electMaster({})), denied);
  }
  const call = { leader: 'a', orderedBy: 'reader/monitor', signal: AbortSignal.timeout(WAIT_MAX) };
  t.regex(await refusalOf(t, follower.relay.call(call, 'electMaster', {}, 'order')), denied);
  t.deepEqual(leader.inputs, []);
});

test('runners and electors cannot use the admin API', async (t) => {
  const { leader, follower, adminOf } = await stage(t);
  for (const { address } of [leader, follower]) {
    t.regex(
      await refusalOf(t, adminOf('c', address).getCluster({})),
      /^PERMISSION_DENIED: runner\/c does not .* call koi\.admin\.v1\.AdminService\/GetCluster: it needs the role elec/,
    );
    t.regex(
      await refusalOf(t, adminOf('b', address).electMaster({})),
      /^PERMISSION_DENIED: the admin API needs .* certificate, but this one is for elector\/b, runner\/b/,
    );
  }
  t.deepEqual(leader.inputs, []);
  t.regex(
    leader.lines.join('\n'),
    /refused runner\/c at 127\.0\.0\.1: runner\/c does not have permission to call/,
  );
  t.true(leader.refusals.counts().length >= 2);
});

test('only electors relay calls: under their own name, for administrators or their own root', async (t) => {
  const { leader, adminOf } = await stage(t);
  const elect = (file: string, entries: Record<string, string>) =>
    adminOf(file, leader.address).electMaster({}, { metadata: Metadata(entries) });
  const own = /only an elector in the elector list may relay calls, and only under its own name/;
  const nobody = /elector b relayed a call without saying who made it/;
  const relay = (by: string, orderedBy: string) => ({ [RELAYED_KEY]: by, [AUTHOR_KEY]: orderedBy });

  t.regex(await refusalOf(t, elect('alice', relay('b', 'root/b'))), own);
  t.regex(await refusalOf(t, elect('b', relay('c', 'admin/x'))), own);
  t.regex(await refusalOf(t, elect('b', relay('d', 'admin/x'))), own);
  t.regex(await refusalOf(t, elect('b', relay('b', 'root/a'))), nobody);
  t.regex(await refusalOf(t, elect('b', relay('b', 'elector/b'))), nobody);
  t.regex(await refusalOf(t, elect('b', relay('b', 'admin/x/y'))), nobody);
  t.regex(await refusalOf(t, elect('b', { [RELAYED_KEY]: 'b' })), nobody);
  t.deepEqual(asked(leader.inputs), []);

  await elect('b', relay('b', 'admin/x'));
  await elect('b', relay('b', 'root/b'));
  t.deepEqual(asked(leader.inputs), ['admin/x', 'root/b']);
});

test('a caller cannot forge its identity with metadata', async (t) => {
  const { leader, adminOf } = await stage(t);
  const forged = {
    trust: 'certificates',
    identities: [{ role: 'admin', name: 'x' }],
    address: 'y',
  };
  for (const text of [
    JSON.stringify(forged),
    '{"trust":"open","identities":[],"address":""}',
    '}',
  ]) {
    const metadata = Metadata({ 'koi-caller': text });
    const call = adminOf('c', leader.address).electMaster({}, { metadata });
    t.regex(
      await refusalOf(t, call),
      /^PERMISSION_DENIED: runner\/c does not have permission to call/,
    );
  }
  t.deepEqual(leader.inputs, []);
});

/** A stream with one message that stays open. */
async function* saying<Message>(message: Message): AsyncGenerator<Message> {
  yield message;
  await new Promise(() => {});
}

async function firstOf<Message>(stream: AsyncIterable<Message>): Promise<Message | undefined> {
  for await (const message of stream) return message;
  return undefined;
}

test('an elector can vote only under its own name', async (t) => {
  const { leader, channelOf } = await stage(t);
  const hello = (name: string) => ({
    message: {
      case: 'hello' as const,
      value: { introduction: { cluster: CLUSTER, name, protocol: PROTOCOL, digest: 'x' } },
    },
  });
  const converse = (file: string, name: string) =>
    firstOf(
      openClient(grpcDefinition(ElectionService), channelOf(file, leader.address)).converse(
        saying(hello(name)),
      ),
    );
  t.regex(
    await refusalOf(t, converse('b', 'c')),
    /^PERMISSION_DENIED: it claims to be elector c, but its certificate is for elector\/b, runner\/b/,
  );
  t.regex(
    await refusalOf(t, converse('c', 'c')),
    /^PERMISSION_DENIED: runner\/c does not .* call koi\.election\.v1\.ElectionService\/Converse: it needs the role/,
  );
  t.regex(await refusalOf(t, converse('alice', 'b')), /^PERMISSION_DENIED: admin\/alice does not/);
  t.deepEqual(leader.inputs, []);
});

test('a runner can report only under its own name', async (t) => {
  const { leader, channelOf } = await stage(t);
  const hello = (runner: string) => ({
    message: {
      case: 'hello' as const,
      value: { cluster: CLUSTER, runner, protocol: PROTOCOL, session: 's', digest: 'x' },
    },
  });
  const attach = (file: string, name: string) =>
    firstOf(
      openClient(grpcDefinition(RunnerService), channelOf(file, leader.address)).attach(
        saying(hello(name)),
      ),
    );
  t.regex(
    await refusalOf(t, attach('c', 'b')),
    /^PERMISSION_DENIED: it claims to be runner b, but its certificate is for runner\/c/,
  );
  t.regex(
    await refusalOf(t, attach('alice', 'c')),
    /^PERMISSION_DENIED: admin\/alice does not have permission to call/,
  );
  t.deepEqual(leader.inputs, []);
  t.is((await attach('c', 'c'))?.message.case, 'welcome');
  t.is(leader.inputs[0]?.kind, 'runner-connected');
});
