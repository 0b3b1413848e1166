// What the agent sees of a simulated server and its data.
import type { CommitPolicy } from '@koi/lib/protocol/in-sync-set';
import type { Check } from '../../../services/agent/src/core/facts/check.ts';
import type {
  Data,
  Follower,
  Silent,
} from '../../../services/agent/src/core/synchronous/facts/snapshot.ts';
import { postgresChecks } from '../../../services/agent/src/postgresql/core/checks.ts';
import type {
  PostgresServer,
  PostgresSnapshot,
  PostgresStandby,
} from '../../../services/agent/src/postgresql/core/situation.ts';
import { RECORD_BYTES } from './record-tree.ts';
import type { Servers, SimServer } from './sim-server.ts';

export function postgresFactsOf(
  server: SimServer,
  servers: Servers,
  commits: CommitPolicy,
): Pick<PostgresSnapshot, 'data' | 'server' | 'checks'> {
  const { tree } = servers;
  const { identity, last, isShutDownInOrder, consistentAt } = server.data;
  const fork = tree.forkOf(last);
  const position = tree.positionOf(last);
  const hold = { text: 'koi-setup holds the data for an upgrade', replacedFor: undefined };
  const data = {
    ...dataOf(server),
    history: identity === undefined ? undefined : position.history,
    fork: fork === undefined ? undefined : tree.positionOf(fork),
    end: isShutDownInOrder ? { ...position, offset: position.offset - RECORD_BYTES } : undefined,
    consistentAt: consistentAt === undefined ? undefined : tree.positionOf(consistentAt),
    hold: server.troubles.isHeld ? hold : undefined,
  };
  return {
    data,
    server: serverOf(server, servers),
    checks: checksOf(server, commits, servers.now),
  };
}

export function dataOf({ data, mark, troubles }: SimServer): Data {
  const identity = troubles.isUnmounted ? undefined : data.identity;
  const isThere = identity !== undefined;
  return {
    directory: 'the data directory',
    mark,
    isThere,
    absence: troubles.isUnmounted ? 'its file system is not mounted' : undefined,
    identity,
    hasDatabases: isThere && !data.isUnused,
    wereWritable: data.wereWritable,
  };
}

export function serverOf(server: SimServer, { tree, now }: Servers): PostgresServer {
  const { state, data, configuration, link, symptoms } = server;
  if (state === 'stopped') return { kind: 'stopped', hasRemains: false };
  const silent = { kind: 'silent', why: 'it is starting up', servesOthers: false } as const;
  if (!server.isConsistent) return silent;
  if (symptoms.silentTo === 'koi' || symptoms.silentTo === 'everybody') return silenceOf(server);
  const last = tree.positionOf(data.last);
  const next = server.nextHistory;
  const position = next && now >= next.from ? { ...last, history: next.history } : last;
  const answering = { position, synchronousStandbys: configuration.settled, pending: [] };
  if (state === 'primary') {
    const impostors = server.impostor === undefined ? [] : [server.impostor];
    const followers = followersOf(server);
    return { kind: 'primary', ...answering, followers, impostors, complete: position.offset };
  }
  const source = configuration.wanted.source ?? configuration.inForce.source;
  const mayReceive = source !== undefined || link !== undefined || server.archive === 'used';
  const isSealed = !mayReceive && data.last === server.memory;
  const standby: PostgresStandby = {
    kind: 'standby',
    ...answering,
    replayed: tree.positionOf(server.replayed).offset,
    isReceiving: link !== undefined,
    connection: link?.openedAt,
    hadTimelineAtStart: position.history === server.historyAtStart,
    keepsOldSource:
      configuration.hasMistake &&
      configuration.inForce.source !== undefined &&
      configuration.inForce.source.host !== configuration.wanted.source?.host,
    isSealed,
    hasReplayedAll: isSealed && server.replayed === data.last,
    isPaused: server.isPaused,
    isDelaying: server.isDelaying,
    lackingSetting: symptoms.lacksSetting ? 'max_connections = 200' : undefined,
    outdatedStart: symptoms.hasOutdatedStart ? 'another delay' : undefined,
    archive: server.archive,
  };
  if (server.answers) return standby;
  return { ...silent, standby: { ...standby, stillFor: now - server.receivedAt } };
}

function silenceOf(server: SimServer): Omit<Silent, 'standby'> {
  const { state, symptoms, configuration } = server;
  const isAlone = state === 'primary' && followersOf(server).length === 0;
  return {
    kind: 'silent',
    why: 'no answer',
    servesOthers: symptoms.silentTo === 'koi',
    ...(isAlone && {
      alone: { doCommitsWait: configuration.inForce.synchronousStandbys.needed > 0 },
    }),
  };
}

function followersOf({ followers }: SimServer): readonly Follower[] {
  return [...followers]
    .filter(([, link]) => link.isOpen)
    .map(([host, { flushed, replayed, isStreaming }]) => ({
      host,
      flushed: BigInt(flushed) * RECORD_BYTES,
      replayed: BigInt(replayed) * RECORD_BYTES,
      isStreaming,
      isPaused: false,
    }));
}

/** PostgreSQL's own checks. The only thing that goes wrong here is a configuration that does not load. */
function checksOf(server: SimServer, commits: CommitPolicy, now: number): readonly Check[] {
  if (!server.answers) return [];
  const loads = !server.configuration.hasMistake;
  const configuration = {
    readAt: now,
    loads,
    lines: [],
    settings: [],
    ruleError: null,
    unarchived: null,
    gap: null,
    asyncCommitRole: null,
    asyncCommitSubscriptions: [],
  };
  const isStandby = server.state !== 'primary';
  const rest = {
    log: 'its log',
    tlsFault: undefined,
    passfileFault: undefined,
    failoverSlots: undefined,
    unlogged: undefined,
  };
  return postgresChecks({ configuration, commits, isStandby, ...rest }, now);
}

/** A primary gives koi's account the password of its own file. */
export function choresOf(server: SimServer): readonly string[] {
  return server.state === 'primary' && !server.admits(server) ? ['password'] : [];
}
