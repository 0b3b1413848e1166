// Notices a replay that works on one record for long, such as the copy of a database. No promotion can end that.
import type { Duration, Instant } from '@koi/lib/base/time';
import type { TakeoverWork } from '../core/synchronous/facts/snapshot.ts';
import { now } from '../io/waiting.ts';
import type { ServerStatus } from './server/questions.ts';

const LONG_RECORD_MIN: Duration = 500;

export class ReplayWatch {
  #busy: { readonly replayed: bigint | null; readonly since: Instant } | undefined;

  /**
   * Records one observation. If the replay has been busy with one record for long, returns the estimated delay of a
   * takeover, or else an empty list. Nothing shows how much is left, so the guess is as long again as it has taken.
   */
  workAfter(
    { isReplaying, replayed }: Pick<ServerStatus, 'isReplaying' | 'replayed'>,
    at = now(),
  ): readonly TakeoverWork[] {
    const since = this.#busy?.replayed === replayed ? this.#busy.since : at;
    this.#busy = isReplaying ? { replayed, since } : undefined;
    const duration = at - since;
    if (!isReplaying || duration < LONG_RECORD_MIN) return [];
    const fact = `it has been replaying a single WAL record for ${Math.round(duration / 1_000)} s`;
    return [{ duration, text: `${fact}. Wait, or check this host's disk` }];
  }
}
