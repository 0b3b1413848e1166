// The form of a common rule, and what the rules of several actions share.
import type { Move } from '../../facts/move.ts';
import { once } from '../../rules/rule-moves.ts';
import type { Rule } from '../../rules/rule-table.ts';
import { isChangedByHand, type Situation } from '../facts/agent-situation.ts';
import type { Server } from '../facts/snapshot.ts';
import type { CommonStep } from '../facts/step.ts';

export type CommonMove = Move<CommonStep>;

export type CommonRule<Kind extends Server = Server> = Rule<Situation<Kind>, CommonStep>;

/**
 * Returns the step that stops the server. It kills the server after 1 s if the reason is a failure, and otherwise after
 * 80 % of the call's time limit. With `leavesRemains`, processes that cannot write may continue.
 */
export function stopStep({ invocation }: Situation, leavesRemains = false): CommonStep {
  const { reason, timeLimit } = invocation;
  const timeout = reason === 'failure' ? 1_000 : Math.floor(timeLimit * 0.8);
  return { kind: 'stop-server', timeout, leavesRemains };
}

export const CHANGED_BY_HAND =
  'this server was promoted, restored or written to outside koi, so koi disregards its changes since then';

export function markAsChangedByHand(situation: Situation): CommonMove | undefined {
  const mark = { state: 'diverged', role: 'by-hand' } as const;
  return once(situation, { kind: 'mark', mark }, CHANGED_BY_HAND);
}

/** Records in the mark that somebody else has made the data writable. A start as a standby would hide the evidence. */
export const NOTICE_CHANGES_BY_HAND: CommonRule = {
  name: 'notice-changes-by-hand',
  about: 'If somebody else has made the data writable, koi marks them as diverged.',
  move: (situation) => {
    if (!isChangedByHand(situation) || situation.data.mark.role === 'by-hand') return undefined;
    return markAsChangedByHand(situation);
  },
};
