// Passes the output of mariadb-backup on to the host that has asked for a copy. Near its end the backup locks the
// primary, and would keep the lock for as long as a slow or broken link holds up its output.
import type { Readable, Writable } from 'node:stream';
import type { Duration } from '@koi/lib/base/time';
import { unlessAborted } from '../../io/waiting.ts';

const ASK_EVERY: Duration = 100;

/** So much output may wait in memory. */
const BUFFER_MAX = 128 * 2 ** 20;

export interface Forwarding {
  /** Whether clients wait for the backup's lock. */
  holdsUpClients(): Promise<boolean>;
  /** With a full buffer, the copy ends instead of letting them wait for the link. */
  readonly yieldsToClients: boolean;
  readonly signal: AbortSignal;
}

/** Resolves with whether the link's write buffer drains within `limit`. */
function drains(link: Writable, limit: Duration): Promise<boolean> {
  return new Promise((resolve) => {
    const end = (isOver = true) => {
      clearTimeout(timer);
      link.off('drain', end);
      resolve(isOver);
    };
    const timer = setTimeout(end, limit, false);
    link.on('drain', end);
  });
}

/**
 * Copies the backup's `output` to `link`, and leaves the link open. It keeps to the link's speed, but buffers in memory
 * while clients wait for the backup's lock. Rejects if the link closes, or if the buffer fills up and `yieldsToClients`
 * is set.
 */
export async function forwardBackup(
  output: Readable,
  link: Writable,
  { holdsUpClients, yieldsToClients, signal }: Forwarding,
): Promise<void> {
  let askAt = 0;
  let isUrgent = false;
  for await (const chunk of output.iterator()) {
    link.write(chunk);
    do {
      if (link.destroyed) throw link.errored ?? new Error('it closed the connection');
      if (link.writableNeedDrain && performance.now() >= askAt) {
        isUrgent = await holdsUpClients();
        askAt = performance.now() + ASK_EVERY;
      }
      if (isUrgent && link.writableLength < BUFFER_MAX) break;
      if (isUrgent && yieldsToClients)
        throw new Error("clients are waiting for the copy's lock. Convert large tables to InnoDB");
    } while (link.writableNeedDrain && !(await unlessAborted(drains(link, ASK_EVERY), signal)));
  }
}
