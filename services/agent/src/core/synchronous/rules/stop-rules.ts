// `demote`, `stop` and `failed`. After a lost lease a script kills the agent and the server instead.
import { positionText } from '../../facts/position.ts';
import { end, once, stepFailed } from '../../rules/rule-moves.ts';
import { isChangedByHand, isForeign } from '../facts/agent-situation.ts';
import { CHANGED_BY_HAND, type CommonRule, stopStep } from './agent-rule.ts';

/** The rules of a demotion that stops the server. `start` then starts it as a standby. */
export const DEMOTE_RULES: readonly CommonRule[] = [
  {
    name: 'stop-the-primary',
    about: 'The server is stopped.',
    move: (situation) => once(situation, stopStep(situation, true)),
  },
  stepFailed(({ kind }) => kind === 'stop-server'),
  {
    // The next master does not need the end of a history that koi has not made.
    name: 'changed-by-hand',
    about: 'If the data were changed by hand, the demotion reports no position.',
    move: (situation) => (isChangedByHand(situation) ? end('ok', CHANGED_BY_HAND) : undefined),
  },
  {
    // D5: a host that has the last record has every commit. So the next primary need not ask anybody.
    name: 'tell-the-end',
    about: 'Otherwise it reports the last record, if the files show a shutdown in order.',
    move: ({ data }) =>
      end('ok', undefined, data.end && { position: `${positionText(data.end)}.1` }),
  },
];

export const STOP_RULES: readonly CommonRule[] = [
  {
    name: 'end-the-jobs',
    about: 'First a repair and all other work in the background end.',
    move: (situation) => once(situation, { kind: 'end-jobs' }),
  },
  {
    // So a stop by an administrator lets koi copy the data again.
    name: 'allow-more-copies',
    about: 'Unless the service has failed, koi forgets the copies that have not helped.',
    move: (situation) => {
      const isDue = situation.hasUnprovedCopy && situation.invocation.reason !== 'failure';
      return isDue ? once(situation, { kind: 'forget-copies' }) : undefined;
    },
  },
  {
    name: 'stop-the-server',
    about: "koi's server is stopped.",
    move: (situation) => (isForeign(situation) ? undefined : once(situation, stopStep(situation))),
  },
  stepFailed(() => true),
  { name: 'stopped', about: 'Then the stop succeeds.', move: () => end('ok') },
];

export const FAILED_RULES: readonly CommonRule[] = [
  {
    name: 'tell-the-errors',
    about: "koi copies the server's last errors to its own log.",
    move: (situation) => once(situation, { kind: 'tell-errors' }) ?? end('ok'),
  },
];
