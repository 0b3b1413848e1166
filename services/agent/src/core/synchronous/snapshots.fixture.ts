// Snapshots and invocations of a healthy cluster of a, b and c, for tests that change one thing about them. They have
// PostgreSQL's own facts too, which the rules of MySQL do not read.

import { MYSQL_DECISIONS } from '../../mysql/core/decisions.ts';
import { POSTGRES_DECISIONS } from '../../postgresql/core/decisions.ts';
import type {
  PostgresData,
  PostgresSnapshot,
  PostgresStandby,
} from '../../postgresql/core/situation.ts';
import type { Decisions } from '../decisions.ts';
import { atCallStart, type CallMemory } from '../facts/call-memory.ts';
import type { Invocation } from '../facts/invocation.ts';
import type { AnyStep, Move } from '../facts/move.ts';
import type { StepOutcome } from './facts/agent-memory.ts';
import type { Follower, Primary } from './facts/snapshot.ts';
import type { Findings } from './facts/step.ts';

export const AT = { history: 3, offset: 5_000n };

export const ON_A: Invocation = {
  action: 'status',
  host: 'a',
  members: ['a', 'b', 'c'].map((name, index) => ({ name, address: `192.0.2.${index + 1}` })),
  state: 'master',
  isPromoted: true,
  epoch: 7,
  master: undefined,
  reason: '',
  timeLimit: 30_000,
  isSealing: false,
  inSync: { commits: 'available', members: ['a', 'b', 'c'], next: [] },
  needed: undefined,
  value: '42 3 7 sync =',
  isKept: true,
  commits: 'available',
  firstHost: 'a',
  electors: [],
  clientAddresses: [],
  acceptedLoss: undefined,
  readReplicas: [],
  delay: 0,
};

export const ON_B: Invocation = {
  ...ON_A,
  host: 'b',
  state: 'standby',
  isPromoted: false,
  master: { name: 'a', address: '192.0.2.1', epoch: 7 },
};

export function follower(host: string, changes: Partial<Follower> = {}): Follower {
  return {
    host,
    flushed: AT.offset,
    replayed: AT.offset,
    isStreaming: true,
    isPaused: false,
    ...changes,
  };
}

function snapshotOf(
  server: Primary | PostgresStandby,
  data: Partial<PostgresData>,
): PostgresSnapshot {
  const probe = { triedAt: 0 };
  return {
    data: {
      directory: '/data',
      mark: { state: 'good', role: 'standby' },
      isThere: true,
      absence: undefined,
      identity: '42',
      hasDatabases: false,
      wereWritable: false,
      history: AT.history,
      fork: undefined,
      end: undefined,
      consistentAt: undefined,
      ...data,
    },
    server,
    isStartedByKoi: true,
    isConfigured: true,
    source: server.kind === 'standby' ? { host: 'a', epoch: 7 } : undefined,
    repair: undefined,
    hasUnprovedCopy: false,
    probes: {
      disk: probe,
      client: probe,
      logins: new Map(['a', 'b', 'c'].map((host) => [host, probe])),
    },
    checks: [],
    chores: [],
    log: '/log',
  };
}

export function primary(
  changes: Partial<Primary> = {},
  data: Partial<PostgresData> = {},
): PostgresSnapshot {
  const server: Primary = {
    kind: 'primary',
    position: AT,
    complete: AT.offset,
    synchronousStandbys: { needed: 1, hosts: ['b', 'c'] },
    pending: [],
    followers: [follower('b'), follower('c')],
    impostors: [],
    ...changes,
  };
  return snapshotOf(server, {
    mark: { state: 'good', role: 'primary', history: 3 },
    wereWritable: true,
    ...data,
  });
}

export function standby(
  changes: Partial<PostgresStandby> = {},
  data: Partial<PostgresData> = {},
): PostgresSnapshot {
  const server: PostgresStandby = {
    kind: 'standby',
    position: AT,
    replayed: AT.offset,
    synchronousStandbys: { needed: 1, hosts: ['a', 'c'] },
    pending: [],
    isReceiving: true,
    isSealed: false,
    hasReplayedAll: false,
    isPaused: false,
    lackingSetting: undefined,
    archive: 'none',
    ...changes,
  };
  return snapshotOf(server, data);
}

/** A standby that follows nobody, and has replayed everything. */
export function sealed(
  changes: Partial<PostgresStandby> = {},
  data: Partial<PostgresData> = {},
): PostgresSnapshot {
  const server = { isReceiving: false, isSealed: true, hasReplayedAll: true, ...changes };
  return { ...standby(server, data), source: undefined };
}

export interface Course {
  /** The moments of earlier looks that have seen the same, or something else. */
  readonly before?: readonly (number | readonly [number, PostgresSnapshot])[];
  /** How the first steps of the call end. They change nothing that the agent sees. */
  readonly outcomes?: readonly Omit<StepOutcome, 'step'>[];
  /** What the agent sees instead while it orders those steps. */
  readonly atFirst?: PostgresSnapshot;
  readonly now?: number;
  readonly elapsed?: number;
}

/** A function that returns the move of these decisions after a course. */
function playerOf<Step extends AnyStep, Memory extends CallMemory>(
  decisions: Decisions<PostgresSnapshot, Step, Findings, Memory>,
) {
  return (snapshot: PostgresSnapshot, invocation: Invocation, course: Course = {}): Move<Step> => {
    const { before = [], outcomes = [], atFirst = snapshot, now = 1_000, elapsed = 0 } = course;
    let memory = decisions.noMemory;
    for (const look of before) {
      const [at, seen] = typeof look === 'number' ? [look, snapshot] : look;
      ({ memory } = decisions.decide(seen, invocation, atCallStart(memory, at), at));
    }
    memory = atCallStart(memory, now - elapsed);
    for (const outcome of outcomes) {
      const decision = decisions.decide(atFirst, invocation, memory, now);
      if (decision.move.kind !== 'step') throw new Error(`${decision.rule} takes no step`);
      memory = decisions.withOutcome(decision.memory, { step: decision.move.step, ...outcome });
    }
    return decisions.decide(snapshot, invocation, memory, now).move;
  };
}

export const moveAfter = playerOf(POSTGRES_DECISIONS);
export const mysqlMoveAfter = playerOf(MYSQL_DECISIONS);

export type Row = readonly [title: string, PostgresSnapshot, Invocation, move: object, Course?];

export const inSync = (members: string, next = '') => ({
  inSync: { commits: 'available' as const, members: [...members], next: [...next] },
});

export const step = (wanted: object) => ({ kind: 'step', step: wanted });

export const ends = (ending: string, reports?: object) => ({
  kind: 'end',
  ending,
  ...(reports && { reports }),
});
