// Measures the work that a standby would have to finish before a takeover. A transaction may be of any size.
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Duration, Instant } from '@koi/lib/base/time';
import type { Standby } from '../core/synchronous/facts/snapshot.ts';
import { now } from '../io/waiting.ts';
import { estimateTakeoverWork } from './core/slow-work.ts';
import { bytesAfter, relayLogsOf } from './server/data-facts.ts';
import type { MysqlInstance } from './server/instance.ts';
import {
  connectionsOf,
  isReplicationThread,
  type ServerStatus,
  waitsForLock,
  writersOf,
} from './server/questions.ts';
import { hasExecutedAll } from './steps/relay-log.ts';

/** The time without replay progress after which koi asks for the cause. A shorter standstill is not worth a query. */
const STANDSTILL_MIN: Duration = 1_000;

export class BacklogWatch {
  readonly #instance: MysqlInstance;
  /** The executed GTIDs at which the replay stands still, and since when. */
  #standstill:
    | { readonly executed: string; readonly since: Instant; readonly wasBlocked?: boolean }
    | undefined;

  constructor(instance: MysqlInstance) {
    this.#instance = instance;
  }

  /**
   * Returns the unexecuted bytes of the relay log. If the replay stands still, also returns the estimated work for its
   * current transaction, and whether a lock blocks it. Empty for a read replica or a server without a source.
   */
  async measure(
    serverStatus: ServerStatus,
  ): Promise<Pick<Standby, 'backlogBytes' | 'work' | 'isReplayBlocked'>> {
    const instance = this.#instance;
    const { channel } = serverStatus;
    const before = this.#standstill;
    this.#standstill = undefined;
    if (channel === undefined || instance.isReadReplica) return {};
    const isComplete = !hasExecutedAll(instance, serverStatus);
    const backlogBytes = isComplete
      ? bytesAfter(relayLogsOf(instance, serverStatus), channel.relayPlace)
      : 0n;
    if (!channel.executes || (!isComplete && deepEqual(channel.readTo, channel.executedTo)))
      return { backlogBytes };
    const { executed } = instance.progressOf(serverStatus);
    this.#standstill = before?.executed === executed ? before : { executed, since: now() };
    const lasted = now() - this.#standstill.since;
    if (lasted < STANDSTILL_MIN && !this.#standstill.wasBlocked) return { backlogBytes };
    const session = await instance.statusSession.get();
    const threads = (await connectionsOf(session)).filter(isReplicationThread);
    const own = (await writersOf(session)).filter(({ id }) => threads.some((one) => one.id === id));
    const isBlocked = threads.some(waitsForLock) || own.some(({ state }) => state === 'LOCK WAIT');
    const rows = own.reduce((sum, one) => sum + one.rows, 0n);
    // An idle standby's read and executed positions may differ. Idle time is no part of the next transaction.
    if (isBlocked) this.#standstill = { executed, since: now(), wasBlocked: true };
    else if (!isComplete && rows === 0n) this.#standstill = undefined;
    const work = estimateTakeoverWork({ lasted, isComplete, rows, isBlocked, threads });
    return { backlogBytes, work, isReplayBlocked: isBlocked };
  }
}
