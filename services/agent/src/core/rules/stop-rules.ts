// `before-demote`, `demote`, `stop` and `failed`. After a lost lease the stub kills the agent and the server instead.
import { isChangedByHand } from '../facts/agent-situation.ts';
import { valueWithEnd } from '../facts/kept-value.ts';
import { positionText } from '../facts/position.ts';
import { end, MARK_BY_HAND, once, type Rule, STEP_FAILED, stopStep } from './agent-rule.ts';

export const BEFORE_DEMOTE_RULES: readonly Rule[] = [
  {
    // Nobody can write to the database during the shutdown.
    name: 'flush',
    move: (situation) =>
      once(situation, { kind: 'flush', patience: situation.assignment.timeLimit }),
  },
  { name: 'flushed', move: ({ memory }) => end('ok', memory.outcomes[0]?.failure) },
];

/** A primary cannot become a standby while it runs. The next status finds it stopped, and `start` starts it as one. */
export const DEMOTE_RULES: readonly Rule[] = [
  { name: 'stop-the-primary', move: (situation) => once(situation, stopStep(situation, true)) },
  STEP_FAILED,
  {
    // The end of a history that koi has not made is nothing that the next master needs.
    name: 'changed-by-hand',
    move: (situation) => (isChangedByHand(situation) ? end('ok', MARK_BY_HAND.say) : undefined),
  },
  {
    // D5: a host that has the last record has every commit. So the next primary need not ask anybody.
    name: 'tell-the-end',
    move: ({ data, assignment }) => {
      if (data.end === undefined) return end('ok');
      const listsHosts = assignment.inSync === undefined && assignment.isKept;
      return end('ok', undefined, {
        position: `${positionText(data.end)}.1`,
        ...(listsHosts && { keep: valueWithEnd(assignment, data.end) }),
      });
    },
  },
];

export const STOP_RULES: readonly Rule[] = [
  { name: 'end-the-jobs', move: (situation) => once(situation, { kind: 'end-jobs' }) },
  {
    // After a stop by an administrator, koi tries to copy the data again.
    name: 'allow-more-copies',
    move: (situation) => {
      const isDue = situation.hasUnprovedCopy && situation.assignment.reason !== 'failure';
      return isDue ? once(situation, { kind: 'forget-copies' }) : undefined;
    },
  },
  {
    // A server that is not koi's yet continues.
    name: 'stop-the-server',
    move: (situation) => {
      const { state } = situation.data.mark;
      const isForeign = state === 'none' || (state === 'first' && !situation.isConfigured);
      return isForeign ? undefined : once(situation, stopStep(situation));
    },
  },
  STEP_FAILED,
  { name: 'stopped', move: () => end('ok') },
];

export const FAILED_RULES: readonly Rule[] = [
  {
    name: 'tell-the-errors',
    move: (situation) => once(situation, { kind: 'tell-errors' }) ?? end('ok'),
  },
];
