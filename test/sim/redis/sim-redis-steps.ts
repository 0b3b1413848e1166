// Performs the agent's steps on a simulated Redis server. Each may be interrupted wherever it waits.
import {
  loginSettings,
  roleSettings,
  SURVIVE_FULL_DISK,
} from '../../../services/agent/src/redis/core/decided-settings.ts';
import { startPointOf } from '../../../services/agent/src/redis/core/disk-data.ts';
import { NOBODY } from '../../../services/agent/src/redis/core/snapshot.ts';
import type {
  Peer,
  RedisFindings,
  RedisStep,
} from '../../../services/agent/src/redis/core/step.ts';
import type { StepResult } from '../database/sim-agent.ts';
import { type Work, waitFor } from '../database/timed-work.ts';
import { answerOf, aofPositionOf, diskDataOf } from './redis-answers.ts';
import type { Moment, RedisHost } from './redis-host.ts';
import { NOWHERE } from './redis-replication.ts';
import type { RedisServer } from './redis-server.ts';

type Result = StepResult<RedisFindings>;
type StepOf<Kind> = Extract<RedisStep, { kind: Kind }>;

/** The agent's limits for a command, for a peer's answer, and for those of all peers at once. */
const COMMAND_MAX = 5_000;
const PEER_MAX = 2_000;
const PEERS_MAX = 1_000;

const PAUSE_MARGIN = 10_000;

export function* performOn(host: RedisHost, step: RedisStep): Work<Result> {
  const result = yield* take(host, step);
  yield* pass(host, step.kind);
  return result;
}

function* pass(host: RedisHost, moment: Moment): Work<void> {
  host.onMoment(moment);
  yield 0;
}

function* take(host: RedisHost, step: RedisStep): Work<Result> {
  const { server, run, network } = host;
  switch (step.kind) {
    case 'inspect-disk':
      run.startPoint = startPointOf(diskDataOf(server.disk), host.configuration.wantsAof);
      return { disk: diskDataOf(server.disk) };
    case 'start-server':
      return start(host, step);
    case 'stop-server':
      if (server.isRunning && step.timeout > 0) server.shutDown();
      yield* waitFor(host.network, () => !server.isShuttingDown, step.timeout);
      host.removeServer();
      return {};
    case 'correct':
      return yield* send(host, () => server.set(step.name, step.value));
    case 'give-password':
      return yield* send(host, () => {
        server.passwords.add(host.password);
        server.set('masterauth', host.password);
        run.server = { password: host.password, acceptsOldPassword: true };
      });
    case 'save':
      return yield* send(host, () => server.save());
    case 'end-script':
      if (server.blockage !== 'script') return { failure: 'NOTBUSY' };
      server.unblock();
      return {};
    case 'unpause':
      return yield* send(host, () => server.unpause());
    case 'drop-clients':
      return yield* send(host, () => server.dropClients());
    case 'ask-peer':
      return { peer: yield* askPeer(host, step) };
    case 'ask-peers':
      return { peers: yield* askPeers(host, step) };
    case 'reach-peer':
      return { isReached: yield* isReachable(host, step) };
    case 'find-point': {
      const aofPosition = server.writesAof ? aofPositionOf(server.disk.aof) : undefined;
      return { point: { time: Math.floor(network.now / 1_000), aofPosition } };
    }
    case 'follow':
      run.source = step.source.address;
      return yield* replicaOf(host, step.source.port === NOBODY.port ? NOWHERE : run.source);
    case 'note-origin':
      if (step.origin === 'cluster') run.loaded = undefined;
      if (step.origin === 'clients') run.wasWritable = true;
      else run.isForeign = step.origin === 'foreign';
      return {};
    case 'note-silence':
      run.unreached = { epoch: step.epoch, at: network.now };
      return {};
    case 'drop-history':
      return yield* send(host, () => {
        server.replication.becomeMaster();
        server.replication.follow(NOWHERE);
        Object.assign(run, { isForeign: true, wasWritable: false });
      });
    case 'promote':
      return yield* promote(host, step);
    case 'wait-for-replicas':
      return yield* waitForReplicas(host, step);
    case 'drop-replicas':
      return yield* send(host, () => server.replication.dropReplicas(step.addresses));
    case 'demote':
      return yield* send(host, () => demote(server), step.timeout);
    // The simulated host is in order, and its server has the command CONFIG.
    case 'inspect-host':
    case 'take-from-systemd':
    case 'write-log':
    case 'give-typed-password':
    case 'tell-errors':
      return {};
  }
}

/** The commands of the agent, and of the script that does without it. */
export function demote(server: RedisServer): void {
  server.set('replica-read-only', 'yes');
  server.replication.follow(NOWHERE);
  server.dropClients();
  server.unpause();
}

/** A command that is not answered in time still runs when the server continues. */
function* send(host: RedisHost, command: () => void, limit = COMMAND_MAX): Work<Result> {
  const silence = host.tryOwnServer();
  if (silence !== undefined && silence !== 'mute') return { failure: `the server is ${silence}` };
  let isDone = false;
  host.server.receive(() => {
    command();
    isDone = true;
  });
  yield* waitFor(host.network, () => isDone || !host.server.isRunning, limit);
  return isDone ? {} : { failure: 'the server does not answer' };
}

function start(host: RedisHost, { writesAof }: StepOf<'start-server'>): Result {
  const { server, settings, password, run } = host;
  host.removeServer();
  run.server = { password, acceptsOldPassword: false };
  run.loaded = { at: host.network.now, isFromAof: writesAof };
  server.start(
    new Map([
      ['save', host.configuration.savesDumps ? '3600 1' : ''],
      ['appendonly', writesAof ? 'yes' : 'no'],
      ['requirepass', password],
      [SURVIVE_FULL_DISK[0], 'no'],
      ...loginSettings(settings),
      ...roleSettings(settings),
    ]),
  );
  return {};
}

function* replicaOf(host: RedisHost, address: string): Work<Result> {
  if (host.server.isLoading) return { failure: 'LOADING' };
  return yield* send(host, () => host.server.replication.follow(address));
}

function* promote(host: RedisHost, { promotion }: StepOf<'promote'>): Work<Result> {
  const { server, run } = host;
  run.promotion = promotion;
  if (server.isLoading) return { failure: 'LOADING' };
  const result = yield* send(host, () => {
    server.unpause();
    server.replication.becomeMaster();
    host.network.promoted(server);
  });
  yield* pass(host, 'replicaof');
  if (result.failure === undefined)
    Object.assign(run, { loaded: undefined, isForeign: false, wasWritable: false });
  return result;
}

function isMute(peer: Peer): boolean {
  return peer.kind === 'silent' && peer.silence === 'mute';
}

function* askPeer(host: RedisHost, { address, timeout }: StepOf<'ask-peer'>): Work<Peer> {
  const isReplica = (peer: Peer) => peer.kind === 'answering' && peer.source !== undefined;
  yield* waitFor(host.network, () => !isMute(host.peerAt(address)), PEER_MAX);
  yield* waitFor(host.network, () => !isReplica(host.peerAt(address)), timeout);
  return host.peerAt(address);
}

function* askPeers(
  host: RedisHost,
  { members }: StepOf<'ask-peers'>,
): Work<ReadonlyMap<string, Peer>> {
  const ask = () => new Map(members.map(({ name, address }) => [name, host.peerAt(address)]));
  yield* waitFor(host.network, () => ![...ask().values()].some(isMute), PEERS_MAX);
  return ask();
}

/** The kernel accepts a connection even if the server is blocked. */
function* isReachable(
  host: RedisHost,
  { source, limit = PEER_MAX }: StepOf<'reach-peer'>,
): Work<boolean> {
  const find = () => host.network.reach(host.server.name, source.address);
  yield* waitFor(host.network, () => find() !== undefined, limit);
  return find()?.isRunning === true;
}

function* waitForReplicas(
  host: RedisHost,
  { replicas, pausesWrites, timeout }: StepOf<'wait-for-replicas'>,
): Work<Result> {
  const { server, network } = host;
  const pause = () => {
    if (pausesWrites) server.pausedUntil = network.now + timeout + PAUSE_MARGIN;
  };
  const result = yield* send(host, pause, PEER_MAX);
  if (result.failure !== undefined) return result;
  const { offset } = answerOf(server, network.now);
  let behind = replicas;
  yield* waitFor(
    host.network,
    () => {
      behind = behind.filter(({ address }) => {
        const peer = host.peerAt(address);
        return peer.kind === 'silent' || peer.offset < offset;
      });
      return behind.length === 0;
    },
    timeout,
  );
  return { awaited: { offset, behind: behind.map(({ name }) => name) } };
}
