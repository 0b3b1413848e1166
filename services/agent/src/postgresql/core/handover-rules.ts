// PostgreSQL's files show the last record of a primary that has shut down in order (D5). These rules use that record.
import type { Duration } from '@koi/lib/base/time';
import { once } from '../../core/rules/rule-moves.ts';
import { followStep, whileUndecided } from '../../core/synchronous/rules/follow-rules.ts';
import { hasHandedOver } from '../../core/synchronous/rules/start-rules.ts';
import type { PostgresRule, PostgresStandby } from './situation.ts';

/** How long the old primary delays its start. Clients wait for the next primary, not for the start of the last one. */
const OLD_PRIMARY_START_DELAY: Duration = 500;

/** This rule comes before the inspection of the host, since even the inspection starts programs. */
export const LET_THE_NEXT_PRIMARY_GO_FIRST: PostgresRule = {
  name: 'let-the-next-primary-go-first',
  about: 'After a switchover, the old primary waits half a second before it starts.',
  move: (situation) => {
    if (!hasHandedOver(situation) || situation.elapsed >= OLD_PRIMARY_START_DELAY) return undefined;
    return { kind: 'wait', duration: Math.ceil(OLD_PRIMARY_START_DELAY - situation.elapsed) };
  },
};

/**
 * No comparison is needed: nothing follows the shutdown record in its timeline, and koi promotes only a host that has
 * it.
 */
export const FOLLOW_AFTER_A_SHUTDOWN: PostgresRule<PostgresStandby> = {
  name: 'follow-after-a-shutdown-in-order',
  about: "A standby that has the old primary's last record follows the new master at once.",
  move: whileUndecided((situation, master) => {
    const { invocation, server } = situation;
    const { needed } = invocation;
    if (server.isInDoubt) return undefined;
    if (needed?.isLast !== true || server.position.history !== needed.position.history)
      return undefined;
    return server.position.offset > needed.position.offset
      ? once(situation, followStep(master))
      : undefined;
  }),
};
