// Sends the notifications of the timeline's events while this elector leads.
//
// The charter has the number up to which all are sent, and the next leader continues there. But a leader that loses its
// lease cannot commit that number any more. So each elector also tells the others which notifications it has sent or
// still sends, and a leader waits for that before it sends those of an earlier term.
import type { Clock, Duration, Instant } from '@koi/lib/base/time';
import type { Notify, Receiver } from '@koi/lib/config/config';
import type { Elector } from '../../core/elector.ts';
import type { Decision } from '../../core/facts/charter.ts';
import { DELIVERIES_MAX, type Deliveries } from '../../core/facts/host-condition.ts';
import type { Courier } from './courier.ts';
import { type Notice, noticeForPeople, noticeOf } from './notice.ts';

/** Older events are not reported: they are from a time when `notify` was not set. */
const EVENT_AGE_MAX: Duration = 600_000;

export interface EventNotifierOptions {
  readonly cluster: string;
  /** The current setting. Undefined if `notify` is not set. */
  readonly notify: () => Notify | undefined;
  readonly core: Pick<Elector, 'events' | 'notified' | 'deliveriesOfOthers' | 'cluster'>;
  readonly clock: Clock;
  readonly courier: Pick<Courier, 'send'>;
  /** Stores in the charter up to which event all notifications are completed. */
  readonly keep: (number: number) => void;
  readonly publishDeliveries: (deliveries: Deliveries | undefined) => void;
  /** How long an earlier leader gets to say what it has sent. */
  readonly handover: Duration;
  readonly onFault: (error: unknown) => void;
}

/** A notification with its receiver. */
interface AddressedNotice {
  readonly notice: Notice;
  readonly setting: string;
  readonly receiver: () => Receiver | undefined;
}

export class EventNotifier {
  readonly #options: EventNotifierOptions;
  readonly #sending = new Set<number>();
  /** The events that this elector has completed, until the charter has them. */
  readonly #sent = new Set<number>();
  /** When the events of earlier terms may be sent. */
  readonly #freeAt = new Map<number, Instant>();
  /** The newest event at the moment when `notify` was first set. */
  #skipped: number | undefined;
  #cancel = () => {};

  constructor(options: EventNotifierOptions) {
    this.#options = options;
  }

  /** Whether the next leader could repeat a notification if this elector ended now. */
  get isBusy(): boolean {
    const isLeading = this.#options.core.events !== undefined;
    return this.#sending.size > 0 || (isLeading && this.#sent.size > 0);
  }

  /** Starts the notifications that are due. Call it after each change of the core. */
  review(): void {
    const { core, notify, publishDeliveries } = this.#options;
    if (core.events !== undefined && notify() !== undefined) this.#lead(core.events);
    const [sending = [], sent = []] = [this.#sending, this.#sent].map((numbers) =>
      [...numbers].slice(-DELIVERIES_MAX),
    );
    publishDeliveries(sending.length + sent.length === 0 ? undefined : { sending, sent });
  }

  /** Sends the notifications that no elector has sent or is sending, and stores the progress in the charter. */
  #lead(events: readonly Decision[]): void {
    const { core, clock, keep } = this.#options;
    const { number: newest = 0, term = 0 } = events.at(-1) ?? {};
    // If nothing was ever reported, `notify` is new, and earlier events are skipped.
    this.#skipped ??= core.notified === undefined ? newest : 0;
    const notified = core.notified ?? this.#skipped;
    if (core.notified === undefined) keep(notified);
    for (const known of [this.#sent, this.#freeAt]) {
      for (const number of known.keys()) if (number <= notified) known.delete(number);
    }
    const others = core.deliveriesOfOthers(clock.now());
    const sent = new Set([...this.#sent, ...others.sent.filter((number) => number > notified)]);
    const open = events
      .filter(({ number, at }) => number > notified && at >= clock.wall() - EVENT_AGE_MAX)
      .filter(({ number }) => !sent.has(number))
      .map((event) => ({ ...event, letters: this.#lettersOf(event, events) }))
      .filter(({ letters }) => letters.length > 0);
    /** The receivers for which an earlier notification has to wait. No later one may overtake it. */
    const held = new Set<string>();
    for (const { number, letters, term: itsTerm } of open) {
      if (this.#sending.has(number)) continue;
      const isTaken = others.sending.includes(number);
      if (isTaken) this.#freeAt.delete(number);
      const isFree = !isTaken && (itsTerm === term || this.#isHandedOver(number));
      if (isFree && !letters.some(({ setting }) => held.has(setting)))
        this.#send(number, letters).catch(this.#options.onFault);
      else for (const { setting } of letters) held.add(setting);
    }
    const completed = Math.min(newest, ...open.map(({ number }) => number - 1));
    if ([...sent].some((number) => number <= completed)) keep(completed);
  }

  /** Whether an earlier leader has had its time to report that it sent this event. If not, schedules another review. */
  #isHandedOver(number: number): boolean {
    const { clock, handover } = this.#options;
    const freeAt = this.#freeAt.getOrInsertComputed(number, () => clock.now() + handover);
    if (clock.now() >= freeAt) return true;
    this.#cancel();
    this.#cancel = clock.at(freeAt, () => this.review(), 'idle');
    return false;
  }

  #lettersOf(event: Decision, events: readonly Decision[]): readonly AddressedNotice[] {
    const { cluster, notify, core, clock } = this.#options;
    const view = () => core.cluster(clock.now());
    const forPeople = notify()?.people && noticeForPeople(event, events, cluster, view);
    const notice = noticeOf(event, events, cluster);
    const forOthers = (notify()?.decisions ?? []).flatMap((_, index) =>
      notice === undefined
        ? []
        : { notice, setting: `decisions ${index}`, receiver: () => notify()?.decisions[index] },
    );
    return forPeople
      ? [{ notice: forPeople, setting: 'people', receiver: () => notify()?.people }, ...forOthers]
      : forOthers;
  }

  async #send(number: number, letters: readonly AddressedNotice[]): Promise<void> {
    const { core, courier } = this.#options;
    // After a failed attempt the next leader continues: this elector may be the one that is cut off.
    const isOurs = () => core.events !== undefined && (core.notified ?? 0) < number;
    this.#sending.add(number);
    const outcomes = await Promise.all(
      letters.map(({ notice, setting, receiver }) =>
        courier.send(notice, setting, () => (isOurs() ? receiver() : undefined)),
      ),
    );
    this.#sending.delete(number);
    if (!outcomes.includes('dropped')) this.#sent.add(number);
    this.review();
  }
}
