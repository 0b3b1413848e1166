// R3: the master waits until the standbys have its last files: in `before-demote` while the application still works,
// and in `demote` after it has stopped.
import { type Duration, describeDuration } from '@koi/lib/base/time';
import { lastOutcome } from '../../core/facts/call-memory.ts';
import { end, waitUpTo } from '../../core/rules/rule-moves.ts';
import type { Rule } from '../../core/rules/rule-table.ts';
import type { FilesSituation, FilesStep, Standby } from './snapshot.ts';

export type FilesRule = Rule<FilesSituation, FilesStep>;

/** A standby calls every 3 s. */
const SILENT_AFTER: Duration = 5_000;

/** How long a switchover also waits for the standbys that do not take over. */
const BYSTANDERS_TIME: Duration = 500;

function successorOf({ invocation, successor, memory }: FilesSituation): string {
  if (invocation.action === 'before-demote') return successor;
  return invocation.reason === 'planned' ? (memory.prepared ?? '') : '';
}

/**
 * A switchover can be repeated, and a reboot cannot. No `before-demote` prepares the failover of an application. R6:
 * that of a database hardly waits.
 */
const LIMITS = { switchover: 60_000, reboot: 120_000, unprepared: 15_000, failure: 1_000 };

function occasionOf(situation: FilesSituation): keyof typeof LIMITS {
  const { reason, action } = situation.invocation;
  if (reason === 'failure') return 'failure';
  if (action === 'demote' && situation.memory.prepared === undefined) return 'unprepared';
  return successorOf(situation) === '' ? 'reboot' : 'switchover';
}

function limitOf(situation: FilesSituation): Duration {
  const { isTimeFixed, timeLimit } = situation.invocation;
  const limit = LIMITS[occasionOf(situation)];
  return isTimeFixed ? Math.min(limit, 0.8 * timeLimit) : limit;
}

function standbysOf({ role }: FilesSituation): readonly Standby[] {
  return role.kind === 'serving' ? role.standbys : [];
}

function isCatchingUp({ hasAll, isComplete, silentFor, trouble }: Standby): boolean {
  return !hasAll && isComplete !== false && silentFor < SILENT_AFTER && trouble === '';
}

function describeDelay({ host, trouble, silentFor, isComplete }: Standby): string {
  const lack = `${host} does not have the latest files`;
  if (trouble !== '') return `${lack}: ${trouble}`;
  if (silentFor >= SILENT_AFTER)
    return `${lack}: it has not requested any for ${describeDuration(silentFor)}. Run koi-admin why for details`;
  return `${lack}: it is still ${isComplete ? 'catching up' : 'making its first copy'}`;
}

const CATCH_UP: readonly FilesRule[] = [
  {
    name: 'release-all-changes',
    about: 'The master offers all changes at once.',
    move: (situation) => {
      if (situation.role.kind !== 'serving' || lastOutcome(situation, 'flush')) return undefined;
      return { kind: 'step', step: { kind: 'flush' }, needsTime: limitOf(situation) + 10_000 };
    },
  },
  {
    name: 'nothing-to-hand-over',
    about: 'A host that serves no complete copy waits for nobody.',
    move: (situation) =>
      situation.role.kind === 'serving' && situation.role.flushed !== undefined
        ? undefined
        : end('ok'),
  },
  {
    name: 'wait-for-standbys',
    about: 'It waits while the next master, or else any standby, is catching up.',
    move: (situation) => {
      const late = standbysOf(situation).filter(isCatchingUp);
      if (late.length === 0) return undefined;
      const isNeeded = late.some(({ host }) => [host, ''].includes(successorOf(situation)));
      return waitUpTo(situation, isNeeded ? limitOf(situation) : BYSTANDERS_TIME);
    },
  },
];

export const BEFORE_DEMOTE_RULES: readonly FilesRule[] = [
  ...CATCH_UP,
  {
    name: 'successor-lacks-files',
    about: 'If the next master has not caught up, the switchover is given up.',
    move: (situation) => {
      const next = standbysOf(situation).find(({ host }) => host === situation.successor);
      return next?.hasAll === false ? end('declined', describeDelay(next)) : undefined;
    },
  },
  { name: 'prepared', about: 'Otherwise the demotion can begin.', move: () => end('ok') },
];

export const DEMOTE_RULES: readonly FilesRule[] = [
  ...CATCH_UP,
  {
    name: 'demand-all-files',
    about: 'If a standby has all files, or this is a switchover, the next master needs them.',
    move: (situation) => {
      const { role, invocation } = situation;
      if (role.kind !== 'serving' || invocation.reason === 'failure') return undefined;
      if (successorOf(situation) === '' && !role.standbys.some(({ hasAll }) => hasAll))
        return undefined;
      return end('ok', undefined, { position: `${role.epoch}.${role.flushed}` });
    },
  },
  {
    name: 'demoted',
    about: 'Otherwise any complete copy can take over.',
    move: (situation) => {
      const late = standbysOf(situation).filter(({ hasAll }) => !hasAll);
      return end('ok', late.map(describeDelay).join('. ') || undefined);
    },
  },
];
