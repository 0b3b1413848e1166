// The steps and rules that only MariaDB and MySQL have.
import type { Duration } from '@koi/lib/base/time';
import { outcomeOf } from '../../core/facts/call-memory.ts';
import { positionText } from '../../core/facts/position.ts';
import { end, once } from '../../core/rules/rule-moves.ts';
import type { Rule } from '../../core/rules/rule-table.ts';
import {
  awaitedSource,
  isChangedByHand,
  resumesChange,
  type Situation,
} from '../../core/synchronous/facts/agent-situation.ts';
import type { Server, Standby } from '../../core/synchronous/facts/snapshot.ts';
import type { CommonStep } from '../../core/synchronous/facts/step.ts';
import { type CommonMove, stopStep } from '../../core/synchronous/rules/agent-rule.ts';
import { whileUndecided } from '../../core/synchronous/rules/follow-rules.ts';

export type MysqlStep =
  | CommonStep
  /** Makes the running primary a standby that follows nobody. Commits that wait for a standby end first. */
  | { readonly kind: 'demote'; readonly timeout: Duration }
  /** Fetches everything that the server of `host` has, and follows nobody afterwards. */
  | { readonly kind: 'catch-up'; readonly host: string };

export type MysqlRule<Kind extends Server = Server> = Rule<Situation<Kind>, MysqlStep>;

/**
 * Returns the step that ends blocking clients, once per call, if the standby has unexecuted transactions. A change of
 * the source and a promotion do nothing until the relay log is executed.
 */
function unblockFirst(situation: Situation<Standby>): CommonMove | undefined {
  const { replayed, position } = situation.server;
  return replayed < position.offset ? once(situation, { kind: 'unblock-replay' }) : undefined;
}

export const UNBLOCK_BEFORE_FOLLOWING: MysqlRule<Standby> = {
  name: 'unblock-before-following',
  about: 'Under a new master, koi first ends the queries that may hold up the relay log.',
  move: whileUndecided(unblockFirst),
};

export const UNBLOCK_BEFORE_THE_PROMOTION: MysqlRule<Standby> = {
  name: 'unblock-before-the-promotion',
  about: 'koi ends the queries that may hold up the relay log.',
  move: unblockFirst,
};

/** D3: without this rule, a standby's position would hide commits that it has confirmed. */
export const FETCH_WHAT_A_POWER_CUT_TOOK: MysqlRule<Standby> = {
  name: 'fetch-what-a-power-cut-took',
  about:
    'If a boot may have cost it confirmed commits, it seals only after it has fetched them from its source.',
  move: (situation) => {
    const { server } = situation;
    const host = awaitedSource(situation);
    if (host === undefined) return undefined;
    const step = { kind: 'catch-up', host } as const;
    const { detail = 'it has fetched them' } = outcomeOf(situation, step) ?? {};
    const why = `may have lost commits that it had confirmed, and is waiting for ${host}: ${detail}`;
    return (
      once(situation, step) ??
      end('live', why, { data: positionText(server.position), asksStatus: true })
    );
  },
};

export const DEMOTE_IN_PLACE: MysqlRule = {
  name: 'demote-in-place',
  about:
    'If there is time, the primary becomes a standby while it runs, and reports its last position.',
  move: (situation) => {
    const { server, invocation } = situation;
    const hasTime = invocation.reason === 'planned' || invocation.reason === 'shutdown';
    if (!hasTime || server.kind === 'stopped') return undefined;
    const step = { kind: 'demote', timeout: Math.floor(invocation.timeLimit / 3) } as const;
    const outcome = outcomeOf(situation, step);
    const wasPrimary = server.kind === 'primary' || resumesChange(situation, 'standby');
    // The position of a standby whose promotion was cut short is not the end of the log.
    if (outcome === undefined && !wasPrimary) return undefined;
    if (outcome === undefined) return once(situation, step);
    if (outcome.failure !== undefined || server.kind !== 'standby') {
      const why =
        'the server could not be turned into a standby: ' +
        `${outcome.failure ?? 'it does not respond as a standby'}`;
      return once(situation, stopStep(situation, true), why);
    }
    // D5: a host that has this position has every commit.
    const position = positionText(server.position);
    return isChangedByHand(situation) ? undefined : end('ok', undefined, { position });
  },
};
