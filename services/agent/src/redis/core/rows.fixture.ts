// Snapshots of Redis servers for tests, and a player that takes a call through the decisions.
import type { ExecutionContext } from 'ava';
import { withOutcome } from '../../core/facts/call-memory.ts';
import type { Invocation } from '../../core/facts/invocation.ts';
import type { Ending, Reports } from '../../core/facts/move.ts';
import { decideRedis, REDIS_DECISIONS } from './decisions.ts';
import type { DiskData } from './disk-data.ts';
import type { RedisMemory } from './situation.ts';
import {
  type Answering,
  NOBODY,
  type RedisSnapshot,
  type Silence,
  type Unanswered,
} from './snapshot.ts';
import type { RedisOutcome, RedisStep } from './step.ts';

export const B = { name: 'b', address: '192.0.2.2' };
export const AT_B = { address: B.address, port: 6379 };
const PASSED = { triedAt: 0 };
export const RESTARTED = { age: 0, isFromAof: false, point: undefined };

export const INVOCATION: Invocation = {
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
  electors: [],
  clientAddresses: [],
  acceptedLoss: undefined,
  readReplicas: [],
  delay: 0,
};
export const MASTER = { state: 'master', isPromoted: true, master: undefined, value: '7 + a b' };
export const SEALING = { isSealing: true, master: undefined };
export const ELECTED = { ...MASTER, action: 'promote', epoch: 8, value: '7 + b a' } as const;

export const REPLICA: Answering = {
  kind: 'answering',
  source: AT_B,
  isLinked: true,
  wasLinked: false,
  unheardFor: 0,
  offset: 500n,
  unapplied: 0n,
  hasBlockedClients: false,
  replicationId: 'one',
  formerReplicationId: '',
  formerEnd: 0n,
  replicas: [],
  hasKeys: true,
  hasUnsavedWrites: false,
  keys: new Map([['db0', 5n]]),
  isWritableReplica: false,
  failedWrites: 0n,
  keyAccesses: 0n,
  freeConnections: 100,
  loading: undefined,
  copying: undefined,
  writesAof: false,
  isRewritingAof: false,
  hasRewriteFailed: false,
  isSaving: false,
  hasSaveFailed: false,
  refusal: undefined,
  config: new Map(),
  hasRoom: true,
};
export const ALONE: Answering = { ...REPLICA, source: NOBODY, isLinked: false };
export const FOLLOWER = { ...AT_B, isOnline: true, offset: 480n, lag: 3 };
export const WRITABLE: Answering = { ...ALONE, source: undefined, replicas: [FOLLOWER] };
export const STOPPED = { kind: 'stopped', hasEnded: false } as const;

export function silent(silence: Silence, isStalled = false): Unanswered {
  return { kind: 'silent', silence, why: 'why', isStalled };
}

export const SNAPSHOT: RedisSnapshot = {
  pending: [],
  warnings: [],
  settings: {
    passwordFile: '/password',
    password: 'secret',
    user: '',
    differs: [],
    program: 'redis-server',
    port: 6379,
    minReplicasToWrite: 0,
    configuration: '/redis.conf',
    isConfigurationNamed: true,
  },
  needed: undefined,
  successor: '',
  server: REPLICA,
  loaded: undefined,
  promotion: undefined,
  unreachedMaster: undefined,
  lastSource: '',
  hasForeignData: false,
  mayHaveOwnWrites: false,
  wantsAof: false,
  nextFiles: new Map(),
  password: 'given',
  probes: { client: PASSED, rights: PASSED, logins: new Map([['b', PASSED]]), master: undefined },
};

const NO_FILE = { path: '/file', hasData: false, writtenAt: undefined };
export const EMPTY_DISK: DiskData = {
  dump: { ...NO_FILE, startedAt: undefined },
  aof: { ...NO_FILE, position: undefined },
  unusedFile: undefined,
};

export interface Row {
  readonly given?: Partial<Invocation>;
  readonly seen?: Partial<RedisSnapshot>;
  /** What earlier calls have left. The call starts at the time 0. */
  readonly known?: Partial<RedisMemory>;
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
  if (step.kind === 'stop-server') return step.timeout === 0 ? 'kill' : 'stop';
  return step.kind === 'correct' ? `set ${step.name}` : step.kind;
}

export function play({ given, seen, known, effects }: Row) {
  let memory: RedisMemory = { ...REDIS_DECISIONS.noMemory, ...known };
  let [snapshot, now] = [{ ...SNAPSHOT, ...seen }, 0];
  const invocation = { ...INVOCATION, ...given };
  const steps: string[] = [];
  for (let looks = 0; looks < 2_000; looks += 1) {
    const { move, memory: next } = decideRedis(snapshot, invocation, memory, now);
    memory = next;
    if (move.kind === 'end') return { ...move, memory, steps, waits: Math.round(now / 1_000) };
    if (move.kind === 'wait') now += move.duration;
    if (move.kind !== 'step') continue;
    const { seen: changes, ...found } = effects?.[move.step.kind] ?? {};
    steps.push(nameOf(move.step));
    if (
      move.step.kind === 'wait-for-replicas' &&
      invocation.action === 'before-demote' &&
      found.awaited?.behind.length
    )
      now += move.step.timeout;
    if (move.step.kind === 'promote' && !found.isHarmless)
      snapshot = { ...snapshot, promotion: move.step.promotion };
    snapshot = { ...snapshot, ...changes };
    memory = withOutcome(memory, { step: move.step, ...found });
  }
  throw new Error('the call has no end');
}

export const ONLY_B = { commits: 'off', members: ['b'], next: [] } as const;
export const READ_REPLICA = { readReplicas: ['a'], inSync: ONLY_B };

/** Plays a row, and compares the result with the expected one. */
export function checkRow(t: ExecutionContext, row: Row): void {
  const { steps, ending, waits, say = '', reports = {} } = play(row);
  t.deepEqual(
    { steps, ending, waits },
    { steps: row.steps ?? [], ending: row.ending, waits: row.waits ?? 0 },
  );
  if (row.say !== undefined) t.regex(say, row.say);
  if (row.reports === undefined) return;
  t.deepEqual(reports, { ...reports, ...row.reports });
  t.is(reports.position, row.reports.position);
}
