// Reports decisions and failovers to the configured `notify` program or web server while this elector leads.
// The number of the last reported event is in the charter, the state that all electors share, and the next
// leader continues there. So only notifications that were under way when a leader died are sent twice.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import type { ChangeSignal } from '@koi/lib/base/change-signal';
import { type Duration, describeDuration } from '@koi/lib/base/time';
import type { Notify } from '@koi/lib/config/config';
import type { Log } from '@koi/lib/log/log';
import type { Elector } from '../../core/elector.ts';
import type { Decision } from '../../core/facts/charter.ts';
import { failovers, ofGroup } from '../../core/timeline/failovers.ts';

/** The waits before each retry. After the last one the notification is given up. */
const RETRY_AFTER: readonly Duration[] = [1_000, 5_000, 30_000, 120_000];

/** Older events are not reported: they are from a time when `notify` was not set. */
const NEWS_MAX: Duration = 600_000;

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
      if (event.number <= before || event.at < Date.now() - NEWS_MAX) continue;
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
    warnings: () => (lastFailure === '' ? [] : [`notify does not work: ${lastFailure}`]),
    async run(signal: AbortSignal): Promise<void> {
      for await (const _change of changes.watch(signal)) readEvents(signal);
    },
  };
}

/** The JSON that is posted, or written to a program's standard input. Chat servers show `text`. */
export interface Notice {
  readonly text: string;
  readonly cluster: string;
  readonly kind: 'decision' | 'failover';
  /** The number of the event. Two notifications with the same number are duplicates. */
  readonly number: number;
  readonly time: string;
  readonly epoch: number;
  readonly subject: string;
  readonly rule: string;
  /** The service group of the event. Absent for services in no group, and for events of the whole cluster. */
  readonly group?: string;
  /** For a failover: the old master, whether an administrator wanted the change, and how long there was no master. */
  readonly from?: string;
  readonly planned?: boolean;
  readonly gapSeconds?: number;
}

/**
 * Turns an event into a notification. Each decision has one, and so has each change of the master when it is complete.
 * Undefined if the event is not reported. `events`: all remembered events.
 */
export function noticeOf(
  event: Decision,
  events: readonly Decision[],
  cluster: string,
): Notice | undefined {
  const { number, at, epoch, subject, rule, text, group } = event;
  const time = new Date(at).toISOString();
  const common = { cluster, number, time, epoch, subject, rule, ...(group && { group }) };
  const scope = group === undefined ? cluster : `${cluster}, group ${group}`;
  if (event.kind === 'decision') return { text: `${scope}: ${text}`, kind: 'decision', ...common };
  const change = failovers(ofGroup(events, group), undefined).find(
    (one) => one.events.at(-1) === number,
  );
  if (change?.promotedAt !== at || change.from === undefined || change.gap === undefined) {
    return undefined;
  }
  const { from, to, planned, gap } = change;
  const what = planned ? 'switchover' : 'failover';
  const sentence = `${what} from ${from} to ${to}: nobody was master for ${describeDuration(gap)}`;
  const details = { from, planned, gapSeconds: gap / 1_000 };
  return { text: `${scope}: ${sentence}`, kind: 'failover', ...common, ...details };
}

/** How long a receiver may take. */
const RECEIVE_MAX: Duration = 10_000;

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Rejects with a reason if the delivery fails. */
async function deliver(notice: Notice, to: Notify): Promise<void> {
  const text = JSON.stringify(notice);
  if (to.kind === 'program') return run(to.file, text, notice);
  const response = await fetch(to.url, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: text,
    redirect: 'error',
    signal: AbortSignal.timeout(RECEIVE_MAX),
  }).catch((error: Error) => {
    // The message leaves out the URL, because it may contain a secret.
    throw new Error(`the web server cannot be reached: ${error.cause ?? error.message}`);
  });
  await response.body?.cancel();
  if (!response.ok) throw new Error(`the web server answered ${response.status}`);
}

async function run(file: string, text: string, notice: Notice): Promise<void> {
  const environment = Object.entries(notice).map(([name, value]) => {
    return [`KOI_${name.replaceAll(/[A-Z]/g, '_$&').toUpperCase()}`, String(value)];
  });
  // The program must not inherit the real-time priority of this elector.
  const child = spawn('chrt', ['--other', '0', file], {
    cwd: '/',
    env: { PATH, ...Object.fromEntries(environment) },
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  child.stdin.on('error', () => {});
  child.stdin.end(`${text}\n`);
  const late = setTimeout(() => {
    // The whole process group, with everything that the program has started.
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
  }, RECEIVE_MAX);
  try {
    const [code, signal] = await once(child, 'exit');
    if (code !== 0) throw new Error(`${file} ended with ${code ?? signal}`);
  } finally {
    clearTimeout(late);
  }
}
