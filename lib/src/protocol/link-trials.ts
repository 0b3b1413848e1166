// Tests whether this daemon's links to the electors would carry a failover. Heartbeats do not prove that, because they
// are small, while the votes and reports of a failover are large. Each daemon tests its own links, because the leader
// cannot see those between other hosts.
import { deepEqual } from '../base/deep-equal.ts';
import type { Clock, Duration, Instant } from '../base/time.ts';
import type { Link } from '../rpc/link.ts';
import type { ReconnectPolicy } from '../rpc/reconnect-policy.ts';
import type { DialTls } from '../tls/tls-dial.ts';
import { type EchoResult, LinkEcho } from './link-echo.ts';
import type { LinkFault } from './link-fault.ts';

/** Delays are counted in ticks of this length, so that a pause of this process is not blamed on a link. */
const TICK: Duration = 1_000;

/** For a few seconds after the start, new streams are looked for more often. */
const FIRST_LOOKS = { every: 100, count: 50 };

/** The pause after an echo, and the shorter one while the link has a fault. */
const REST_TICKS = 15;
const FAULTY_REST_TICKS = 5;

/** A stream may be down for this long, as while a daemon restarts. */
const DOWN_TICKS_MAX = 5;

/** A fault needs this many stuck echoes in a row. A busy link or a paused elector may cause one or two. */
const STUCK_MIN = 3;

/** The shortest timeout for an echo. It allows for several retransmissions. */
const ECHO_WITHIN_MIN: Duration = 3_000;

/** The daemon's stream to an elector. */
type Stream = Pick<Link, 'openedAt' | 'lastHeard'> & { readonly peer: string };

type Echo = Pick<LinkEcho, 'send' | 'close'>;

/** Whether the elector has answered on the present stream. A stream that falls silent closes itself. */
function isUp({ openedAt, lastHeard }: Stream): boolean {
  return openedAt !== undefined && lastHeard !== undefined && lastHeard >= openedAt;
}

/** What is known about one link. */
class Trial {
  readonly stream: Stream;
  readonly echo: Echo;
  readonly #clock: Clock;
  /** When the last working stream was opened. A different time means that the daemon has reconnected. */
  #openedAt: Instant | undefined;
  /** Whether the echo's connection is older than the stream. */
  #isOutdated = false;
  #isSending = false;
  #restTicks = 0;
  #downTicks = 0;
  /** How many echoes in a row got stuck, and how many of them did so while small messages got through. */
  #stuck = 0;
  #stuckAlone = 0;
  /** Whether the link has been seen to work since the daemon started. */
  #isTested = false;

  constructor(stream: Stream, echo: Echo, clock: Clock) {
    this.stream = stream;
    this.echo = echo;
    this.#clock = clock;
  }

  get fault(): LinkFault['kind'] | undefined {
    if (this.#stuckAlone >= STUCK_MIN) return 'small-only';
    if (this.#downTicks <= DOWN_TICKS_MAX || isUp(this.stream))
      return this.#isTested ? undefined : 'untested';
    return this.#stuck >= STUCK_MIN ? 'stalled' : 'cut';
  }

  /** Whether the first test is due. It does not wait for a tick, since READY waits for it. */
  get awaitsFirstTest(): boolean {
    return this.#openedAt === undefined && isUp(this.stream);
  }

  /**
   * Counts one tick, and sends an echo if one is due. `isCutOff`: this host reaches no other host, so this link is not
   * to blame. `isCovered`: another daemon on this host already tests this link.
   */
  async tick({ isCutOff = false, isCovered = false }): Promise<void> {
    const { stream } = this;
    const works = isUp(stream);
    this.#downTicks = works || isCutOff ? 0 : this.#downTicks + 1;
    if (works && stream.openedAt !== this.#openedAt) {
      // A new stream may have a different packet size, route or certificate, so the echo must reconnect too.
      this.#openedAt = stream.openedAt;
      this.#isOutdated = true;
      this.#restTicks = 0;
    }
    this.#restTicks -= 1;
    if (this.#isSending) return;
    if (works && isCovered) {
      this.echo.close();
      this.#note('unknown', false);
    } else if (this.#restTicks <= 0 || (!works && this.#restTicks > FAULTY_REST_TICKS)) {
      await this.#send();
    }
  }

  async #send(): Promise<void> {
    this.#isSending = true;
    if (this.#isOutdated) this.echo.close();
    this.#isOutdated = false;
    const began = this.#clock.now();
    const result = await this.echo.send();
    const { lastHeard = began } = this.stream;
    this.#isSending = false;
    this.#note(result, lastHeard > began);
  }

  /** `wasHeard`: whether messages have arrived on the stream during this echo. */
  #note(result: EchoResult, wasHeard: boolean): void {
    const isStuck = result === 'stuck' || result === 'stuck-after-greeting';
    this.#isTested ||= !isStuck && isUp(this.stream);
    this.#stuck = isStuck ? this.#stuck + 1 : 0;
    if (!isStuck) this.#stuckAlone = 0;
    else if (wasHeard || result === 'stuck-after-greeting') this.#stuckAlone += 1;
    // After a stuck echo, the next one follows at once to confirm or rule out the fault.
    if (isStuck && this.#stuck < STUCK_MIN) this.#restTicks = 0;
    else this.#restTicks = isStuck || !isUp(this.stream) ? FAULTY_REST_TICKS : REST_TICKS;
  }
}

export interface LinkTrialOptions {
  /** The name of this host. */
  readonly host: string;
  readonly streams: readonly Stream[];
  readonly clock: Clock;
  readonly echoTo: (elector: string) => Echo;
  readonly onChange?: (faults: readonly LinkFault[] | undefined) => void;
  readonly onFault: (error: unknown) => void;
}

/**
 * Tests a daemon's links between `start` and `stop`. While a runner is connected to the elector on its own host, it
 * leaves the echoes to that elector, because their packets take the same route.
 */
export class LinkTrials {
  readonly #options: LinkTrialOptions;
  readonly #trials: readonly Trial[];
  #told: readonly LinkFault[] | undefined;
  #cancel = () => {};
  #cancelLook = () => {};

  constructor(options: LinkTrialOptions) {
    const { host, streams, clock, echoTo } = options;
    this.#options = options;
    this.#trials = streams
      .filter(({ peer }) => peer !== host)
      .map((stream) => new Trial(stream, echoTo(stream.peer), clock));
  }

  /** The current faults, or undefined if there are none. */
  get faults(): readonly LinkFault[] | undefined {
    const faults = this.#trials.flatMap(({ stream, fault: kind }) =>
      kind === undefined ? [] : { elector: stream.peer, kind },
    );
    return faults.length === 0 ? undefined : faults;
  }

  start(): void {
    this.#scheduleTick();
    this.#look(FIRST_LOOKS.count);
  }

  stop(): void {
    this.#cancel();
    this.#cancelLook();
    for (const { echo } of this.#trials) echo.close();
  }

  #scheduleTick(): void {
    const { clock } = this.#options;
    this.#cancel = clock.at(
      clock.now() + TICK,
      () => {
        this.#scheduleTick();
        this.#tick(this.#trials);
      },
      'idle',
    );
  }

  #look(left: number): void {
    const { clock } = this.#options;
    this.#tick(this.#trials.filter(({ awaitsFirstTest }) => awaitsFirstTest));
    if (left > 0 && this.faults !== undefined)
      this.#cancelLook = clock.at(
        clock.now() + FIRST_LOOKS.every,
        () => this.#look(left - 1),
        'idle',
      );
  }

  #tick(trials: readonly Trial[]): void {
    const { host, streams, onChange, onFault } = this.#options;
    const isCutOff = !this.#trials.some(({ stream }) => isUp(stream));
    const isCovered = streams.some((stream) => stream.peer === host && isUp(stream));
    for (const trial of trials) trial.tick({ isCutOff, isCovered }).catch(onFault);
    const { faults } = this;
    if (!deepEqual(faults, this.#told)) onChange?.(faults);
    this.#told = faults;
  }
}

/** Returns a function that creates the `LinkEcho` for one of these electors. */
export function echoesTo(
  electors: readonly { readonly name: string; readonly address: string }[],
  { silenceMax }: Pick<ReconnectPolicy, 'silenceMax'>,
  tlsOf: (elector: string) => DialTls | undefined,
): LinkTrialOptions['echoTo'] {
  const within = Math.max(ECHO_WITHIN_MIN, silenceMax);
  return (elector) => {
    const address = electors.find(({ name }) => name === elector)?.address ?? '';
    return new LinkEcho({ address, tls: tlsOf(elector), within });
  };
}
