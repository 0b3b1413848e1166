// Reports decisions and failovers to the configured `notify` program or web server while this elector leads.
// The number of the last reported event is in the charter, the state that all electors share, and the next
// leader continues there. So only notifications that were under way when a leader died are sent twice.

import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import type { ChangeSignal } from '@koi/lib/base/change-signal';
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Duration } from '@koi/lib/base/time';
import type { Notify } from '@koi/lib/config/config';
import type { Log } from '@koi/lib/log/log';
import type { Elector } from '../../core/elector.ts';
import { deliver } from './delivery.ts';
import { type Notice, noticeOf } from './notice.ts';

/** The waits before each retry. After the last one the notification is given up. */
const RETRY_AFTER: readonly Duration[] = [1_000, 5_000, 30_000, 120_000];

/** Older events are not reported: they are from a time when `notify` was not set. */
const EVENT_AGE_MAX: Duration = 600_000;

export interface EventNotifierOptions {
  readonly cluster: string;
  /** The current setting. Undefined if `notify` is not set. */
  readonly notify: () => Notify | undefined;
  readonly changes: Pick<ChangeSignal, 'watch'>;
  readonly core: Pick<Elector, 'events' | 'notified'>;
  /** Stores in the charter up to which event all notifications are completed. */
  readonly keep: (number: number) => void;
  readonly log: Pick<Log, 'warn'>;
  /** `RETRY_AFTER` by default. */
  readonly retryAfter?: readonly Duration[];
}

export function createEventNotifier(options: EventNotifierOptions) {
  const { cluster, core, changes, notify, keep, log, retryAfter = RETRY_AFTER } = options;
  /** The numbers of events whose notifications are under way. */
  const underWay = new Set<number>();
  /** The last event that was examined. Undefined while this elector does not lead. */
  let last: number | undefined;
  let lastFailure = '';
  /** The setting with which that failed. It says nothing about another one. */
  let failedWith: Notify | undefined;
  let failed = 0;

  function readEvents(signal: AbortSignal): void {
    const { events, notified } = core;
    if (events === undefined || notify() === undefined) {
      last = undefined;
      return;
    }
    const newest = events.at(-1)?.number ?? 0;
    // If nothing was ever reported, `notify` is new, and earlier events are skipped.
    if (notified === undefined) keep(newest);
    const before = last ?? notified ?? newest;
    last = newest;
    for (const event of events) {
      if (event.number <= before || event.at < Date.now() - EVENT_AGE_MAX) continue;
      const notice = noticeOf(event, events, cluster);
      if (notice !== undefined) void report(notice, signal);
    }
  }

  async function report(notice: Notice, signal: AbortSignal): Promise<void> {
    const { number } = notice;
    if (underWay.has(number)) return;
    underWay.add(number);
    await attempt(notice, signal);
    underWay.delete(number);
    // An earlier notification may still be under way, so the charter gets the number before it.
    if (last === undefined) return;
    keep(Math.min(last, ...[...underWay].map((one) => one - 1)));
  }

  async function attempt(notice: Notice, signal: AbortSignal): Promise<void> {
    for (const wait of [...retryAfter, undefined]) {
      const to = notify();
      // The next leader continues with it.
      if (to === undefined || last === undefined || signal.aborted) return;
      try {
        await deliver(notice, to);
        lastFailure = '';
        return;
      } catch (error) {
        lastFailure = messageOf(error);
        failedWith = to;
      }
      if (wait !== undefined) await delay(wait, undefined, { signal, ref: false }).catch(() => {});
    }
    failed += 1;
    const { number, text } = notice;
    log.warn(`notify failed for event ${number} (${text}): ${lastFailure}`);
  }

  return {
    /** How many notifications were given up. */
    failed: () => failed,
    /** Shown by `koi-admin get-cluster`. */
    warnings: () =>
      lastFailure === '' || !deepEqual(failedWith, notify())
        ? []
        : [`notify does not work: ${lastFailure}`],
    async run(signal: AbortSignal): Promise<void> {
      for await (const _change of changes.watch(signal)) readEvents(signal);
    },
  };
}
