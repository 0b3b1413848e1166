// The rule tables of the agent `drbd`, and what it remembers between two decisions. ../README.md has the reasons.
import type { Instant } from '@koi/lib/base/time';
import type { Decisions } from '../../core/decisions.ts';
import { callFactsOf, type Outcome, withOutcome } from '../../core/facts/call-memory.ts';
import type { Invocation } from '../../core/facts/invocation.ts';
import { end, once, stepFailed } from '../../core/rules/rule-moves.ts';
import { firstRule, type Tables } from '../../core/rules/rule-table.ts';
import { isAtRest, isComparing } from './device-state.ts';
import { BEFORE_DEMOTE_RULES, DEMOTE_RULES, MASTER_RULES, PROMOTE_RULES } from './master-rules.ts';
import type { DrbdMemory, DrbdRule, DrbdSituation, DrbdSnapshot, DrbdStep } from './snapshot.ts';
import { ATTACH, STANDBY_RULES } from './standby-rules.ts';

const DONE: DrbdRule = {
  name: 'done',
  about: 'The call succeeds.',
  move: () => end('ok', undefined, { asksStatus: true }),
};

/** Whether the device can take writes. */
function isActive({ device, isCutOff }: DrbdSnapshot): boolean {
  return device?.role === 'Primary' && !isCutOff;
}

const STATUS_RULES: readonly DrbdRule[] = [
  {
    name: 'promoted-by-hand',
    about: 'A primary that koi has not promoted is reported, so that koi demotes it.',
    move: (situation) =>
      isActive(situation) && !situation.invocation.isPromoted ? end('promoted') : undefined,
  },
  ...MASTER_RULES.map(
    (rule): DrbdRule => ({
      ...rule,
      move: (situation) => (isActive(situation) ? rule.move(situation) : undefined),
    }),
  ),
  {
    name: 'not-started',
    about: 'The service is stopped.',
    move: ({ isStarted }) => (isStarted ? undefined : end('stopped')),
  },
  ...STANDBY_RULES,
];

const TABLES: Tables<DrbdSituation, DrbdStep> = {
  start: [
    {
      name: 'start',
      about:
        'The service starts even without a disk, so that it picks up a repaired one by itself.',
      move: (situation) => once(situation, { kind: 'start' }),
    },
    ATTACH,
    DONE,
  ],
  status: STATUS_RULES,
  promote: PROMOTE_RULES,
  'master-changed': [DONE],
  'before-demote': BEFORE_DEMOTE_RULES,
  demote: DEMOTE_RULES,
  stop: [
    {
      name: 'stop',
      about: 'The volume is unmounted, and DRBD lets go of the disk.',
      move: (situation) => once(situation, { kind: 'take-down', action: 'stop' }),
    },
    stepFailed(() => true),
    { name: 'stopped', about: 'The call succeeds.', move: () => end('ok') },
  ],
};

/** Adds what the snapshot shows to the memory. */
function remember(
  { device, link, marks }: DrbdSnapshot,
  { master, isSealing }: Invocation,
  memory: DrbdMemory,
  now: Instant,
): DrbdMemory {
  const isApart = master !== undefined && !isSealing && device?.peerRole === 'Unknown';
  const comparesOn = device && isComparing(device) ? link : memory.comparesOn;
  return {
    ...memory,
    frozenSince: device?.isFrozen ? (memory.frozenSince ?? now) : undefined,
    apartSince: isApart ? (memory.apartSince ?? now) : undefined,
    atRestSince: device && isAtRest(device) ? (memory.atRestSince ?? now) : undefined,
    comparesOn:
      marks.includes('unverified') && device?.disk === 'UpToDate' ? comparesOn : undefined,
  };
}

/** The result of the step `compare`: the connection on which the comparison began. */
export interface DrbdFindings {
  readonly comparesOn?: string;
}

export const DRBD_DECISIONS: Decisions<DrbdSnapshot, DrbdStep, DrbdFindings, DrbdMemory> = {
  tables: TABLES,
  noMemory: { startedAt: 0, outcomes: [], attempts: {} },
  decide(snapshot, invocation, before, now) {
    const memory = remember(snapshot, invocation, before, now);
    const situation = { ...snapshot, ...callFactsOf(invocation, memory, now) };
    return { ...firstRule(TABLES[invocation.action] ?? [DONE], situation), memory };
  },
  withOutcome(memory, outcome: Outcome<DrbdStep> & DrbdFindings) {
    const { step, failure, comparesOn = memory.comparesOn } = outcome;
    const steps = [...memory.outcomes, outcome];
    const at = steps.reduce((time, { duration = 0 }) => time + duration, memory.startedAt);
    const attempts = { ...memory.attempts, [step.kind]: { at, failure } };
    return { ...withOutcome(memory, outcome), attempts, comparesOn };
  },
  hasServer: ({ isStarted, device }) => isStarted || device !== undefined,
  mayTakeWrites: isActive,
  hasJob: () => false,
  isReported: ({ kind }) => ['attach', 'connect', 'compare', 'start-anew'].includes(kind),
};
