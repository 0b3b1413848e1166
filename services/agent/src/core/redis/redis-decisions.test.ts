// Tests the decisions for Redis by tables of snapshots: which steps a call takes, and how it ends.
import test from 'ava';
import type { Assignment } from '../facts/agent-assignment.ts';
import { withOutcome } from '../facts/agent-memory.ts';
import type { Ending, Reports } from '../facts/move.ts';
import { type DiskData, hasReached, loadsLog, startPointOf } from './disk-data.ts';
import { decideRedis, REDIS_DECISIONS } from './redis-decisions.ts';
import { infoIn } from './redis-info.ts';
import {
  type Answering,
  NOBODY,
  type RedisSnapshot,
  type Silence,
  type Unanswered,
} from './redis-snapshot.ts';
import type { Peer, RedisOutcome, RedisStep } from './redis-step.ts';

const B = { name: 'b', address: '192.0.2.2' };
const AT_B = { address: B.address, port: 6379 };
const PASSED = { triedAt: 0 };
const RESTARTED = { age: 0, isFromLog: false, point: undefined };

const ASSIGNMENT: Assignment = {
  action: 'status',
  host: 'a',
  members: [{ name: 'a', address: '192.0.2.1' }, B],
  state: 'standby',
  isPromoted: false,
  epoch: 7,
  master: { ...B, epoch: 7 },
  reason: '',
  timeLimit: 30_000,
  isSealing: false,
  inSync: { commits: 'off', members: ['a', 'b'], next: [] },
  needed: undefined,
  value: '7 + b a',
  isKept: true,
  commits: 'available',
  firstHost: '',
  acceptedLoss: undefined,
  readReplicas: [],
  delay: 0,
};
const MASTER = { state: 'master', isPromoted: true, master: undefined, value: '7 + a b' };
const SEALING = { isSealing: true, master: undefined };
const ELECTED = { ...MASTER, action: 'promote', epoch: 8, value: '7 + b a' } as const;

const REPLICA: Answering = {
  kind: 'answering',
  source: AT_B,
  isLinked: true,
  wasLinked: false,
  unheardFor: 0,
  offset: 500n,
  history: 'one',
  formerHistory: '',
  replicas: [],
  hasKeys: true,
  keys: new Map([['db0', 5n]]),
  isWritableReplica: false,
  failedWrites: 0n,
  loading: undefined,
  copying: undefined,
  writesLog: false,
  isRewritingLog: false,
  hasRewriteFailed: false,
  isSaving: false,
  hasSaveFailed: false,
  refusal: undefined,
  config: new Map(),
  hasRoom: true,
};
const ALONE: Answering = { ...REPLICA, source: NOBODY, isLinked: false };
const FOLLOWER = { ...AT_B, isOnline: true, offset: 480n, lag: 3 };
const WRITABLE: Answering = { ...ALONE, source: undefined, replicas: [FOLLOWER] };
const STOPPED = { kind: 'stopped', hasEnded: false } as const;

function silent(silence: Silence, isStalled = false): Unanswered {
  return { kind: 'silent', silence, why: 'why', isStalled };
}

const SNAPSHOT: RedisSnapshot = {
  settings: {
    passwordFile: '/password',
    password: 'secret',
    user: '',
    program: 'redis-server',
    port: 6379,
    minReplicas: 0,
    configuration: '/redis.conf',
    isConfigurationNamed: true,
  },
  demand: { position: '', host: '' },
  server: REPLICA,
  loaded: undefined,
  lastSource: '',
  hasForeignData: false,
  mayHaveOwnWrites: false,
  wantsLog: false,
  nextFiles: new Map(),
  password: 'given',
  probes: { client: PASSED, rights: PASSED, logins: new Map([['b', PASSED]]), master: undefined },
};

const NO_FILE = { path: '/file', hasData: false, writtenAt: undefined };
const EMPTY_DISK: DiskData = {
  dump: { ...NO_FILE, startedAt: undefined },
  log: { ...NO_FILE, position: undefined },
  stray: undefined,
};

interface Row {
  readonly given?: Partial<Assignment>;
  readonly seen?: Partial<RedisSnapshot>;
  /** What steps find, and what the looks after them see. */
  readonly effects?: Partial<
    Record<
      RedisStep['kind'],
      Omit<RedisOutcome, 'step'> & { readonly seen?: Partial<RedisSnapshot> }
    >
  >;
  readonly steps?: readonly string[];
  readonly ending: Ending;
  readonly say?: RegExp;
  readonly reports?: Reports;
  /** How many seconds it waits. */
  readonly waits?: number;
}

function nameOf(step: RedisStep): string {
  if (step.kind === 'stop-server') return step.patience === 0 ? 'kill' : 'stop';
  return step.kind === 'correct' ? `set ${step.name}` : step.kind;
}

function play({ given, seen, effects }: Row) {
  let [snapshot, memory, now] = [{ ...SNAPSHOT, ...seen }, REDIS_DECISIONS.noMemory, 0];
  const steps: string[] = [];
  for (let looks = 0; looks < 2_000; looks += 1) {
    const { move, memory: next } = decideRedis(snapshot, { ...ASSIGNMENT, ...given }, memory, now);
    memory = next;
    if (move.kind === 'end') return { ...move, steps, waits: Math.round(now / 1_000) };
    if (move.kind === 'wait') now += move.duration;
    if (move.kind !== 'step') continue;
    const { seen: changes, ...found } = effects?.[move.step.kind] ?? {};
    steps.push(nameOf(move.step));
    snapshot = { ...snapshot, ...changes };
    memory = withOutcome(memory, { step: move.step, ...found });
  }
  throw new Error('the call has no end');
}

const START = ['inspect-host', 'take-from-systemd', 'kill', 'inspect-disk'];
const PLANNED = { ...MASTER, action: 'demote', reason: 'planned' } as const;
const LEFT_BEHIND = {
  'wait-for-replicas': { awaited: { offset: 500n, behind: ['b'] } },
  demote: { seen: { server: ALONE } },
};

const ONLY_B = { commits: 'off', members: ['b'], next: [] } as const;
const READ_REPLICA = { readReplicas: ['a'], inSync: ONLY_B };

const ONLY_A = { commits: 'off', members: ['a'], next: [] } as const;
const POINT = { time: 100, logPosition: undefined };
const LONE_MASTER = { ...MASTER, inSync: ONLY_A, value: '7 + a -b' };
const LONE_SERVER = { ...WRITABLE, replicas: [] };

/** a was alone from second 100 on, and has restarted with a dump from before, or from after. */
const WAS_ALONE = { ...SEALING, inSync: ONLY_A, value: '7 + a -b -:100' };
const OLD = { server: ALONE, loaded: { ...RESTARTED, point: { ...POINT, time: 99 } } };
const NEW = { server: ALONE, loaded: { ...RESTARTED, point: POINT } };
const OLD_LOG = {
  server: { ...ALONE, history: 'two', offset: 1n },
  loaded: { ...OLD.loaded, isFromLog: true },
};
const EMPTY = { ...OLD, server: { ...ALONE, history: 'two', offset: 0n, hasKeys: false } };
const AHEAD = { ...ALONE, offset: 501n };

/** b gives this answer, and a seals with this position. */
function sealing(seen: Partial<RedisSnapshot>, peer: Peer, position: string, value?: string): Row {
  return {
    given: { ...WAS_ALONE, ...(value && { value }) },
    seen,
    effects: { 'ask-peers': { peers: new Map([['b', peer]]) } },
    steps: ['ask-peers'],
    ending: 'standby',
    reports: { position },
  };
}

function elected(peer: Peer, given: Partial<Assignment> = {}): Omit<Row, 'ending'> {
  return {
    given: { ...ELECTED, inSync: ONLY_A, ...given },
    seen: OLD,
    effects: {
      'ask-peers': { peers: new Map([['b', peer]]) },
      promote: { seen: { server: LONE_SERVER, loaded: undefined } },
    },
  };
}

const RESTART_ROWS: Readonly<Record<string, Row>> = {
  'a master that is left alone stores the point, and saves': {
    given: LONE_MASTER,
    seen: { server: LONE_SERVER },
    effects: { 'find-point': { point: POINT } },
    steps: ['find-point', 'save'],
    ending: 'promoted',
    reports: { keep: '7 + a -b -:100' },
  },
  'with a log it needs no dump': {
    given: LONE_MASTER,
    seen: { server: LONE_SERVER },
    effects: { 'find-point': { point: { ...POINT, logPosition: '2.90' } } },
    steps: ['find-point'],
    ending: 'promoted',
    reports: { keep: '7 + a -b -:100/2.90' },
  },
  'it does that once': {
    given: { ...LONE_MASTER, value: WAS_ALONE.value },
    seen: { server: LONE_SERVER },
    ending: 'promoted',
  },
  'it waits for a dump that is under way': {
    given: LONE_MASTER,
    seen: { server: { ...LONE_SERVER, isSaving: true } },
    ending: 'promoted',
  },
  'a standby that is back ends the notes about it': {
    given: { ...LONE_MASTER, value: '7 + a -b -b:5 -:100' },
    seen: { server: WRITABLE },
    ending: 'promoted',
    reports: { keep: '7 + a b' },
  },
  'an old dump does not count if a host that fell behind has more': {
    ...sealing(OLD, AHEAD, '0'),
    say: /older data than b has\. .*: koi-admin promote --accept-loss$/,
  },
  'the offsets show that without a point, too': sealing(OLD, AHEAD, '0', '7 + a -b'),
  'and for a dump from before the first replica': sealing(
    { ...OLD, server: { ...OLD_LOG.server, offset: 0n } },
    AHEAD,
    '0',
    '7 + a -b',
  ),
  'and after a failover': sealing(OLD, { ...AHEAD, history: 'two' }, '0', '7 + a -b'),
  'an old dump counts if that host has no more': sealing(OLD, ALONE, '0.500.1'),
  'or if it is empty': sealing(OLD, { ...AHEAD, hasKeys: false }, '0.500.1'),
  'an old dump waits for a host that does not answer': {
    ...sealing({ ...OLD, loaded: { ...OLD.loaded, age: 61_000 } }, silent('mute'), '0'),
    say: /from before b fell behind\. Bring b back/,
  },
  'a new dump does not': sealing(NEW, silent('mute'), '0.500.1'),
  'a new dump needs no offset': sealing({ ...NEW, server: OLD_LOG.server }, AHEAD, '0.1.1'),
  'an old log does not count': sealing(OLD_LOG, ALONE, '0'),
  'nor does a server that saves nothing': sealing(
    EMPTY,
    { ...ALONE, wasLinked: true },
    '0',
    '7 . a -b -:100',
  ),
  'that one waits for a host that may be cut off': sealing(
    EMPTY,
    silent('mute'),
    '0',
    '7 . a -b -:100',
  ),
  'but only for a minute': sealing(
    { ...EMPTY, loaded: { ...OLD.loaded, age: 61_000 } },
    silent('mute'),
    '7.0',
    '7 . a -b -:100',
  ),
  'and not for a server that has ended': sealing(
    EMPTY,
    silent('closed'),
    '0.0.1',
    '7 . a -b -:100',
  ),
  'old data get no new dump at a stop': {
    given: { ...WAS_ALONE, action: 'stop' },
    seen: OLD,
    steps: ['kill'],
    ending: 'ok',
  },
  'nor a new log': sealing(
    { ...OLD, wantsLog: true, server: { ...ALONE, config: new Map([['appendonly', 'no']]) } },
    AHEAD,
    '0',
  ),
  'a restarted server declines if any host has more': {
    ...elected(AHEAD),
    steps: ['ask-peers'],
    ending: 'declined',
    say: /older data than b has/,
  },
  'unless the loss is accepted': {
    ...elected(AHEAD),
    seen: { ...OLD, demand: { position: '0', host: 'a' } },
    steps: ['promote'],
    ending: 'ok',
    reports: { keep: '8 + a -b' },
  },
  'it stores which host it could not ask': {
    ...elected(silent('mute')),
    steps: ['ask-peers', 'promote'],
    ending: 'ok',
    reports: { keep: '8 + a -b -b:500' },
  },
  'that host keeps its data if it has more': {
    given: { inSync: ONLY_B, value: '7 + b -a -a:499' },
    seen: { server: ALONE },
    effects: { 'ask-peer': { peer: WRITABLE } },
    steps: ['ask-peer'],
    ending: 'live',
    say: /^has data of its own.* promote a --accept-loss.* accept-loss: 7$/,
  },
  'and follows if it has not': {
    given: { inSync: ONLY_B, value: '7 + b -a -a:500' },
    seen: { server: ALONE },
    effects: { 'ask-peer': { peer: WRITABLE }, follow: { seen: { server: REPLICA } } },
    steps: ['ask-peer', 'follow'],
    ending: 'standby',
  },
  "a host that is not in sync waits for the new master's value": {
    given: { inSync: ONLY_B, value: '6 + a b' },
    seen: { server: ALONE },
    effects: { 'ask-peer': { peer: WRITABLE } },
    steps: ['ask-peer'],
    ending: 'live',
  },
  'a restarted server gives a host that is cut off the time to stop following': {
    ...sealing(OLD, silent('mute'), '', '7 + a -b'),
    ending: 'live',
    say: /waits up to 20 s for b/,
    reports: {},
  },
  'and then continues': sealing(
    { ...OLD, loaded: { ...OLD.loaded, age: 21_000 } },
    silent('mute'),
    '0.500.1',
    '7 + a -b',
  ),
  'a replica leaves a master that it cannot reach': {
    seen: { server: { ...REPLICA, unheardFor: 12 } },
    effects: {
      'reach-peer': { isReached: false },
      follow: { seen: { server: ALONE } },
      'ask-peer': { peer: silent('mute') },
    },
    steps: ['reach-peer', 'follow', 'ask-peer'],
    ending: 'live',
  },
  'but not one that prepares its copy, or runs a long command': {
    seen: { server: { ...REPLICA, isLinked: false, unheardFor: 30 } },
    effects: { 'reach-peer': { isReached: true } },
    steps: ['reach-peer'],
    ending: 'standby',
  },
  'the dump that a copy has left does not count if the servers save nothing': sealing(
    EMPTY,
    ALONE,
    '0.0.1',
    '7 . a -b -:100',
  ),
  'nor does it keep a late host from following': {
    given: { inSync: ONLY_B, value: '7 . b -a -a:-1' },
    seen: { server: ALONE, loaded: RESTARTED },
    effects: { 'ask-peer': { peer: WRITABLE } },
    steps: ['ask-peer', 'follow'],
    ending: 'live',
  },
};

const ROWS: Readonly<Record<string, Row>> = {
  ...RESTART_ROWS,
  'D10: a read replica serves readers, and is no standby': {
    given: READ_REPLICA,
    ending: 'live',
    reports: { readReplica: 'serving' },
  },
  'D10: it serves nobody while its master does not answer it': {
    given: READ_REPLICA,
    seen: {
      probes: {
        ...SNAPSHOT.probes,
        logins: new Map([['b', { triedAt: 0, failure: { kind: 'silent', why: 'why', since: 0 } }]]),
      },
    },
    ending: 'live',
    reports: { readReplica: 'unready' },
  },
  'D10: nor after it has lost its data': {
    given: { ...READ_REPLICA, ...SEALING },
    seen: { server: { ...ALONE, hasKeys: false }, loaded: RESTARTED },
    ending: 'live',
    reports: { readReplica: 'unready', position: '0' },
  },
  'D10: its settings accept no loss': {
    given: { ...READ_REPLICA, ...SEALING, acceptedLoss: 7 },
    ending: 'live',
    reports: { acceptsLoss: false, position: '7.500' },
  },
  'D10: it is a standby while it is in sync': { given: { readReplicas: ['a'] }, ending: 'standby' },
  'D10: a master reports its lag, but never that it keeps up': {
    given: { ...MASTER, readReplicas: ['b'] },
    seen: { server: WRITABLE },
    ending: 'promoted',
    reports: {
      replicas: { commits: 'off', hosts: [] },
      lags: [{ host: 'b', unflushed: 20n, unreplayed: 20n }],
      keep: '7 + a -b',
    },
  },
  'D10: a master that cannot save does not give way to it': {
    given: { ...MASTER, readReplicas: ['b'] },
    seen: { server: { ...WRITABLE, refusal: 'MISCONF' } },
    ending: 'promoted',
  },
  'a replica that follows rests': { ending: 'standby', reports: { data: '500.0', rest: 10_000 } },
  'a replica follows a master that takes writes': {
    seen: { server: ALONE },
    effects: { 'ask-peer': { peer: WRITABLE }, follow: { seen: { server: REPLICA } } },
    steps: ['ask-peer', 'follow'],
    ending: 'standby',
  },
  'a master that is not promoted yet is asked again': {
    seen: { server: ALONE },
    effects: { 'ask-peer': { peer: ALONE } },
    steps: ['ask-peer'],
    ending: 'live',
    reports: { asksStatus: true },
  },
  'an empty master with another history replaces no data': {
    seen: { server: ALONE },
    effects: { 'ask-peer': { peer: { ...WRITABLE, hasKeys: false, history: 'two' } } },
    steps: ['ask-peer'],
    ending: 'live',
    say: /^has data of its own.* accept-loss: 7$/,
  },
  'an empty master that continues the history does': {
    given: { action: 'master-changed' },
    seen: { server: ALONE },
    effects: {
      'ask-peer': { peer: { ...WRITABLE, hasKeys: false, history: 'two', formerHistory: 'one' } },
    },
    steps: ['ask-peer', 'follow'],
    ending: 'ok',
  },
  'a master that listens only on loopback is explained': {
    seen: { server: ALONE },
    effects: { 'ask-peer': { peer: silent('closed') } },
    steps: ['ask-peer'],
    ending: 'live',
    say: /check bind in \/redis.conf on b/,
  },
  'a copy reports its progress': {
    given: { inSync: { commits: 'off', members: ['b'], next: [] } },
    seen: { server: { ...REPLICA, isLinked: false, copying: { done: 5, total: 9 } } },
    ending: 'live',
    reports: {
      progress: {
        activity: 'copies the data of b',
        bytes: { done: 5, total: 9 },
        trouble: undefined,
      },
    },
  },
  'a server that has copied a foreign one leaves it, and seals with nothing': {
    given: SEALING,
    seen: { server: { ...REPLICA, source: { ...AT_B, address: '192.0.2.9' } } },
    effects: {
      'note-origin': { seen: { hasForeignData: true } },
      follow: { seen: { server: ALONE } },
    },
    steps: ['note-origin', 'follow'],
    ending: 'standby',
    reports: { position: '0' },
  },
  'a master whose address koi does not know at the moment is not foreign': {
    given: { ...SEALING, members: [{ ...B, address: '' }] },
    ending: 'standby',
    reports: { position: '7.500' },
  },
  'nor is a former member to which koi has sent the server': {
    given: { ...SEALING, members: [{ name: 'a', address: '192.0.2.1' }] },
    seen: { lastSource: B.address },
    ending: 'standby',
    reports: { position: '7.500' },
  },
  'a replica seals with its offset': {
    given: SEALING,
    ending: 'standby',
    reports: { position: '7.500' },
  },
  'a restarted server seals with less for a minute': {
    given: SEALING,
    seen: { server: ALONE, loaded: RESTARTED },
    ending: 'standby',
    reports: { data: '0.500.0', position: '0.500.0' },
  },
  'after that minute it seals with its offset': {
    given: SEALING,
    seen: { server: ALONE, loaded: { ...RESTARTED, age: 61_000, isFromLog: true } },
    ending: 'standby',
    reports: { data: `0.${2n ** 60n}.0`, position: '7.500' },
  },
  'a server that has lost its disk seals with nothing': {
    given: SEALING,
    seen: { server: { ...ALONE, hasKeys: false }, loaded: RESTARTED },
    ending: 'standby',
    reports: { position: '0' },
  },
  'a master reports who keeps up': {
    given: { ...MASTER, value: '6 . b' },
    seen: { server: WRITABLE },
    ending: 'promoted',
    reports: {
      keep: '7 + a b',
      replicas: { commits: 'off', hosts: ['b'] },
      lags: [{ host: 'b', unflushed: 20n, unreplayed: 20n }],
    },
  },
  'a replica that is 4 s behind does not': {
    given: MASTER,
    seen: { server: { ...WRITABLE, replicas: [{ ...FOLLOWER, lag: 4 }] } },
    ending: 'promoted',
    reports: { keep: '7 + a -b', replicas: { commits: 'off', hosts: [] } },
  },
  'a full disk is found by a save': {
    seen: { server: { ...REPLICA, hasRoom: false } },
    steps: ['save'],
    ending: 'standby',
  },
  'an empty server is not made to save': {
    seen: { server: { ...REPLICA, hasRoom: false, hasKeys: false } },
    ending: 'standby',
  },
  'a setting that cannot be put back is tried once': {
    seen: { server: { ...REPLICA, config: new Map([['replica-read-only', 'no']]) } },
    effects: { correct: { failure: 'NOPERM' } },
    steps: ['set replica-read-only'],
    ending: 'standby',
  },
  'a replica that was writable copies the master again': {
    seen: {
      server: {
        ...REPLICA,
        isWritableReplica: true,
        config: new Map([['replica-read-only', 'no']]),
      },
    },
    effects: {
      'note-origin': { seen: { mayHaveOwnWrites: true } },
      correct: { seen: { server: REPLICA } },
      'drop-history': { seen: { server: ALONE, mayHaveOwnWrites: false, hasForeignData: true } },
      'ask-peer': { peer: WRITABLE },
      follow: { seen: { server: { ...REPLICA, isLinked: false } } },
    },
    steps: ['note-origin', 'set replica-read-only', 'drop-history', 'ask-peer', 'follow'],
    ending: 'standby',
  },
  'it keeps its data while there is no master to copy': {
    given: SEALING,
    seen: { mayHaveOwnWrites: true },
    ending: 'standby',
    reports: { position: '7.500' },
  },
  'a demoted server that still takes writes is stopped': {
    given: PLANNED,
    seen: { server: WRITABLE },
    effects: {
      demote: { seen: { server: { ...ALONE, isWritableReplica: true, config: undefined } } },
    },
    steps: ['wait-for-replicas', 'demote', 'stop'],
    ending: 'ok',
  },
  'a server that has ended has failed': {
    seen: { server: { ...STOPPED, hasEnded: true } },
    ending: 'failed',
  },
  'a master that refuses only koi stays': {
    given: MASTER,
    seen: { server: silent('full') },
    ending: 'ok',
  },
  'a stalled server has 4 s': {
    given: MASTER,
    seen: { server: silent('mute', true) },
    ending: 'failed',
    waits: 4,
  },
  'a long command has 30 s': {
    given: MASTER,
    seen: { server: silent('mute') },
    ending: 'failed',
    waits: 30,
  },
  'a long script is ended after 30 s': {
    given: MASTER,
    seen: { server: silent('busy') },
    effects: { 'end-script': { seen: { server: WRITABLE } } },
    steps: ['end-script'],
    ending: 'promoted',
    waits: 30,
  },
  'a host with all writes is promoted': {
    given: ELECTED,
    seen: { demand: { position: '7.500', host: 'b' } },
    effects: { promote: { seen: { server: WRITABLE } } },
    steps: ['promote'],
    ending: 'ok',
    reports: { keep: '8 + a b' },
  },
  'a host that lacks one declines': {
    given: ELECTED,
    seen: { demand: { position: '7.501', host: 'b' } },
    ending: 'declined',
    say: /all writes of b$/,
  },
  'a server that loads its data declines': {
    given: ELECTED,
    seen: { server: { ...ALONE, loading: { done: 0, total: 9 } } },
    ending: 'declined',
  },
  'a planned demotion demands writes that a replica lacks': {
    given: PLANNED,
    seen: { server: WRITABLE },
    effects: LEFT_BEHIND,
    steps: ['wait-for-replicas', 'demote'],
    ending: 'ok',
    reports: { position: '7.500' },
  },
  'one after a failure does not': {
    given: { ...PLANNED, reason: 'failure' },
    seen: { server: WRITABLE },
    effects: LEFT_BEHIND,
    steps: ['wait-for-replicas', 'demote'],
    ending: 'ok',
    reports: {},
  },
  'a server that hangs is killed for a demotion': {
    given: { ...PLANNED, reason: 'failure' },
    seen: { server: silent('mute') },
    steps: ['kill'],
    ending: 'ok',
    waits: 2,
  },
  'one that refuses koi is stopped in order': {
    given: PLANNED,
    seen: { server: silent('denied') },
    steps: ['stop'],
    ending: 'ok',
  },
  'a stop saves the data': { given: { action: 'stop' }, steps: ['stop'], ending: 'ok' },
  'a stop saves nothing if that fails and others have the data': {
    given: { action: 'stop' },
    seen: { server: { ...REPLICA, refusal: 'MISCONF' } },
    steps: ['kill'],
    ending: 'ok',
  },
  'a stray file keeps a server from starting empty': {
    given: { action: 'start', master: undefined },
    seen: { server: STOPPED },
    effects: { 'inspect-disk': { disk: { ...EMPTY_DISK, stray: '/other.rdb' } } },
    steps: START,
    ending: 'failed',
    say: /^\/other.rdb has data/,
  },
  'not if there is a master to copy': {
    given: { action: 'start' },
    seen: { server: STOPPED },
    effects: {
      'inspect-disk': { disk: { ...EMPTY_DISK, stray: '/other.rdb' } },
      'start-server': { seen: { server: ALONE } },
    },
    steps: [...START, 'start-server'],
    ending: 'ok',
  },
};

for (const [name, row] of Object.entries(ROWS)) {
  test(name, (t) => {
    const { steps, ending, waits, say = '', reports = {} } = play(row);
    t.deepEqual(
      { steps, ending, waits },
      { steps: row.steps ?? [], ending: row.ending, waits: row.waits ?? 0 },
    );
    if (row.say !== undefined) t.regex(say, row.say);
    if (row.reports === undefined) return;
    t.deepEqual(reports, { ...reports, ...row.reports });
    t.is(reports.position, row.reports.position);
  });
}

test('a correction that has failed is a failed check', (t) => {
  const { reports } = play({
    seen: { server: { ...REPLICA, config: new Map([['replica-read-only', 'no']]) } },
    effects: { correct: { failure: 'NOPERM' } },
    ending: 'standby',
  });
  const failed = reports?.checks?.filter(({ result }) => result !== 'passed');
  t.like(failed, [{ name: 'settings-in-force', text: 'koi cannot set replica-read-only: NOPERM' }]);
});

test('writes that only one side has fail a check', (t) => {
  const failedWith = (own: Partial<Answering>, master: Partial<Answering> = {}) => {
    const probes = { ...SNAPSHOT.probes, master: { ...WRITABLE, ...master } };
    const seen = { server: { ...REPLICA, ...own }, probes, mayHaveOwnWrites: false };
    const { checks = [] } = play({ seen, ending: 'standby' }).reports ?? {};
    const failed = checks.filter(({ result }) => result === 'failed');
    return failed.map(({ name, text }) => `${name}: ${text}`).join();
  };
  const keys = new Map([...REPLICA.keys, ['db1', 2n]]);
  t.is(failedWith({}), '');
  t.regex(failedWith({}, { keys }), /^has-all-writes: db1 has 0 keys here, and 2 on the master/);
  t.is(failedWith({}, { keys, offset: 501n }), '');
  t.is(failedWith({}, { keys, history: 'two' }), '');
  t.regex(failedWith({ failedWrites: 3n }), /^has-all-writes: 3 of the master's writes /);
  t.regex(failedWith({ isWritableReplica: true, config: undefined }), /^refuses-writes: /);
});

test('D10: with read replicas, an unlimited buffer for replicas is a warning', (t) => {
  const resultWith = (limit: string) => {
    const config = new Map([
      ['client-output-buffer-limit', `normal 0 0 0 slave ${limit} pubsub 1 1 1`],
    ]);
    const { reports } = play({
      given: READ_REPLICA,
      seen: { server: { ...REPLICA, config } },
      ending: 'live',
    });
    return reports?.checks?.find(({ name }) => name === 'limits-replica-buffers')?.result;
  };
  t.is(resultWith('0 0 0'), 'warning');
  t.is(resultWith('268435456 0 0'), 'passed');
});

test('files that the next start would not load are a warning', (t) => {
  const checkWith = (dir: string) => {
    const server = { ...REPLICA, config: new Map([['dir', '/data']]) };
    const nextFiles = new Map(Object.entries({ dir, appenddirname: 'unknown to Redis 6.2' }));
    const { reports } = play({ seen: { server, nextFiles }, ending: 'standby' });
    return reports?.checks?.find(({ name }) => name === 'finds-its-files');
  };
  t.is(checkWith('/data')?.result, 'passed');
  t.regex(checkWith('/old')?.text ?? '', /^the server has dir \/data, .* load from \/old\. /);
});

test('rights that cannot be tried are not reported as checked', (t) => {
  const namesOf = (probes: RedisSnapshot['probes']) =>
    play({ seen: { probes }, ending: 'standby' }).reports?.checks?.map(({ name }) => name);
  t.true(namesOf(SNAPSHOT.probes)?.includes('has-rights'));
  t.false(namesOf({ ...SNAPSHOT.probes, rights: undefined })?.includes('has-rights'));
});

test('the log is loaded if it may have more than the dump', (t) => {
  const dump = { path: '', hasData: true, startedAt: 10_000, writtenAt: 20_000 };
  const logAt = (writtenAt: number) => ({
    dump,
    log: { path: '', hasData: true, writtenAt, position: '1.0' },
    stray: undefined,
  });
  const disks = [EMPTY_DISK, { ...EMPTY_DISK, dump }, logAt(9_000), logAt(15_000), logAt(21_000)];
  t.deepEqual(
    disks.map((disk) => loadsLog(disk, true)),
    [true, false, false, true, true],
  );
  t.deepEqual(
    disks.map((disk) => loadsLog(disk, false)),
    [false, false, false, false, true],
  );
});

test('files have reached a point by the time in the dump, or by the position of the log', (t) => {
  const point = { time: 100, logPosition: '2.90' };
  // Each dump was copied here a moment ago.
  const reaches = (startedAt: number, writtenAt: number, position: string) => {
    const disk = {
      dump: { path: '', hasData: true, startedAt, writtenAt: 900_000 },
      log: { path: '', hasData: true, writtenAt, position },
      stray: undefined,
    };
    return hasReached(startPointOf(disk, true), loadsLog(disk, true), point);
  };
  t.true(reaches(10_000, 50_000, '2.90'), 'a log without writes since');
  t.true(reaches(10_000, 200_000, '3.0'), 'a rewritten log');
  t.false(reaches(10_000, 901_000, '2.89'), 'a copy of an old log');
  t.true(reaches(60_000, 50_000, '2.90'), 'a dump of the whole log');
  t.false(reaches(60_000, 50_000, '1.99'), 'a dump of an old log');
  t.true(reaches(100_000, 50_000, '1.99'), 'a new dump');
});

test('INFO is read from Redis and Valkey, and other text is none', (t) => {
  const lines = [
    'role:master',
    'slave0:ip=192.0.2.2,port=6379,state=online,offset=480,lag=3',
    'slave1:ip=2001:db8::3,port=6379,state=wait_bgsave,offset=0,lag=30,type=replica',
    'master_repl_offset:$(reboot)',
    'db3:keys=1,expires=0',
  ];
  t.like(infoIn(lines.join('\r\n')), {
    source: undefined,
    offset: 0n,
    hasKeys: true,
    keys: new Map([['db3', 1n]]),
    replicas: [FOLLOWER, { address: '2001:db8::3', isOnline: false, lag: 30 }],
  });
  t.is(infoIn('HTTP/1.1 400 Bad Request'), undefined);
});
