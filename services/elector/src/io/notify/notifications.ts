// Connects the parts that notify with the core and the clock. Without `notify.people` no timer runs.
import { setTimeout as delay } from 'node:timers/promises';
import type { ChangeSignal } from '@koi/lib/base/change-signal';
import type { Clock, Duration } from '@koi/lib/base/time';
import type { Notify } from '@koi/lib/config/config';
import type { Log } from '@koi/lib/log/log';
import type { Elector } from '../../core/elector.ts';
import type { Input } from '../../core/facts/input.ts';
import type { Identity } from '../wire/wire.ts';
import { Courier } from './courier.ts';
import { EventNotifier, type EventNotifierOptions } from './event-notifier.ts';
import { LeaderlessNotifier } from './leaderless-notifier.ts';
import { notice } from './notice.ts';
import { ProtectionJudge } from './protection-judge.ts';

/** READY also changes with time alone, so it is sampled. */
const SAMPLE_EVERY: Duration = 2_000;

/** The least time that an earlier leader gets to say what it has sent, and the same in heartbeats. */
const HANDOVER_MIN: Duration = 5_000;
const HANDOVER_HEARTBEATS = 15;

/** How long a stopping elector waits for its notifications, and how often it checks them. */
const FINISH_MAX: Duration = 2_000;
const FINISH_EVERY: Duration = 20;

interface NotificationOptions extends Pick<EventNotifierOptions, 'publishDeliveries' | 'onFault'> {
  readonly self: Identity;
  readonly directory: string;
  readonly heartbeat: Duration;
  readonly core: Elector;
  readonly clock: Clock;
  readonly changes: Pick<ChangeSignal, 'watch'>;
  readonly feed: (input: Input) => void;
  /** Returns a sentence for each certificate that has to be renewed soon. */
  readonly expiries: () => readonly string[];
  readonly log: Pick<Log, 'warn'>;
}

/**
 * Creates the part of the elector that notifies webhooks and programs of events and of lasting trouble. It is idle
 * until `configure` is called.
 */
export function createNotifications(options: NotificationOptions) {
  const { self, core, clock, changes, feed, heartbeat, log, onFault } = options;
  let notify: Notify | undefined;
  let watching = new AbortController();
  let cancelSample = () => {};
  const courier = new Courier(log);
  const judge = new ProtectionJudge(self.name);
  const leaderless = new LeaderlessNotifier({ ...options, courier, people: () => notify?.people });
  const events = new EventNotifier({
    ...options,
    cluster: self.cluster,
    courier,
    notify: () => notify,
    keep: (number) => feed({ kind: 'notified', number }),
    handover: Math.max(HANDOVER_MIN, HANDOVER_HEARTBEATS * heartbeat),
  });

  async function watchEvents(signal: AbortSignal): Promise<void> {
    for await (const _change of changes.watch(signal)) events.review();
  }

  /**
   * Schedules the next sample of the cluster's state. A sample counts for the planned interval, not for the real one: a
   * daemon that stood still has seen nothing.
   */
  function scheduleSample(after: Duration): void {
    const every = Math.min(SAMPLE_EVERY, after / 4);
    const sample = () => {
      scheduleSample(after);
      const view = core.cluster(clock.now());
      const verdict = judge.sample(view, every, after, options.expiries());
      for (const change of verdict.changes) feed({ kind: 'protection', ...change });
      leaderless.sample(view, verdict).catch(onFault);
    };
    cancelSample = clock.at(clock.now() + every, sample, 'idle');
  }

  function receivers() {
    const people = notify?.people ? [{ setting: 'notify.people', to: notify.people }] : [];
    return [
      ...people,
      ...(notify?.decisions ?? []).map((to) => ({ setting: `notify.${to.kind}`, to })),
    ];
  }

  function configure(changed: Notify | undefined): void {
    notify = changed?.isOff ? undefined : changed;
    cancelSample();
    watching.abort();
    watching = new AbortController();
    if (notify !== undefined) watchEvents(watching.signal).catch(onFault);
    if (notify?.people !== undefined) scheduleSample(notify.after);
  }

  return {
    /** Starts, or applies a changed setting. */
    configure,
    failed: () => courier.failed,
    /** Shown by `koi-admin get-cluster`. */
    warnings: () => courier.warnings(receivers().map(({ to }) => to)),
    /** Sends one message to each receiver, at once and only once. */
    test() {
      const about = { number: 0, at: clock.wall(), epoch: 0, subject: self.name, rule: 'test' };
      const message = notice('test', `a test message from ${self.name}`, about, self.cluster);
      return Promise.all(
        receivers().map(async ({ setting, to }) => {
          const { failure = '', answer } = await courier.attempt(message, to);
          return { elector: self.name, setting, failure, answer };
        }),
      );
    },
    /**
     * Stops notifying. First waits briefly until the charter has recorded what was sent, so that a restart repeats
     * nothing.
     */
    async end(): Promise<void> {
      cancelSample();
      const deadline = clock.now() + FINISH_MAX;
      while (notify !== undefined && events.isBusy && clock.now() < deadline)
        await delay(FINISH_EVERY);
      configure(undefined);
    },
  };
}
