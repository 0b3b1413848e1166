// Finds out whether this daemon's links to the electors would carry a failover. Heartbeats do not show that: they are
// small, and the votes and reports of a failover are not. And the leader does not see the links between other hosts.
import { deepEqual } from '../base/deep-equal.ts';
import type { Clock, Duration, Instant } from '../base/time.ts';
import type { Link } from '../rpc/link.ts';
import type { ReconnectPolicy } from '../rpc/reconnect-policy.ts';
import type { DialTls } from '../tls/tls-dial.ts';
import { type EchoResult, LinkEcho } from './link-echo.ts';
import type { LinkFault } from './link-fault.ts';

/** The other times are counted in these ticks, so that a pause of this process is not blamed on a link. */
const TICK: Duration = 1_000;

/** The pause after an echo, and the shorter one while the link has a fault. */
const REST_TICKS = 15;
const FAULTY_REST_TICKS = 5;

/** A stream may be down for this long, as while a daemon restarts. */
const DOWN_TICKS_MAX = 5;

/** So many echoes in a row must get stuck. A busy link or a pause of the elector may cost one or two. */
const STUCK_MIN = 3;

/** The least time that an echo gets. It allows for several retransmissions. */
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
  /** When the stream was last seen to work anew. */
  #openedAt: Instant | undefined;
  /** Whether the echo's connection is older than the stream. */
  #isOutdated = false;
  #isSending = false;
  #restTicks = 0;
  #downTicks = 0;
  /** The number of the last echoes that got stuck, and how many of those did so while small messages passed. */
  #stuck = 0;
  #stuckAlone = 0;

  constructor(stream: Stream, echo: Echo, clock: Clock) {
    this.stream = stream;
    this.echo = echo;
    this.#clock = clock;
  }

  get fault(): LinkFault['kind'] | undefined {
    if (this.#stuckAlone >= STUCK_MIN) return 'small-only';
    if (this.#downTicks <= DOWN_TICKS_MAX || isUp(this.stream)) return undefined;
    return this.#stuck >= STUCK_MIN ? 'stalled' : 'cut';
  }

  /**
   * Counts one tick, and sends an echo if one is due. `isCutOff`: this host reaches no other one, so its silence says
   * nothing about this link. `isCovered`: another daemon of this host sends echoes over it.
   */
  async tick({ isCutOff = false, isCovered = false }): Promise<void> {
    const { stream } = this;
    const works = isUp(stream);
    this.#downTicks = works || isCutOff ? 0 : this.#downTicks + 1;
    if (works && stream.openedAt !== this.#openedAt) {
      // A new stream may have another packet size, route or certificate, and the echo has to have the same.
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
    this.#stuck = isStuck ? this.#stuck + 1 : 0;
    if (!isStuck) this.#stuckAlone = 0;
    else if (wasHeard || result === 'stuck-after-greeting') this.#stuckAlone += 1;
    // A suspicion is settled at once.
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
 * Tries the links of a daemon from `start` to `stop`. A runner leaves the echoes to the elector of its own host while
 * it hears that one, because their packets take the same way.
 */
export class LinkTrials {
  readonly #options: LinkTrialOptions;
  readonly #trials: readonly Trial[];
  #told: readonly LinkFault[] | undefined;
  #cancel = () => {};

  constructor(options: LinkTrialOptions) {
    const { host, streams, clock, echoTo } = options;
    this.#options = options;
    this.#trials = streams
      .filter(({ peer }) => peer !== host)
      .map((stream) => new Trial(stream, echoTo(stream.peer), clock));
  }

  /** Undefined: there are none. */
  get faults(): readonly LinkFault[] | undefined {
    const faults = this.#trials.flatMap(({ stream, fault: kind }) =>
      kind === undefined ? [] : { elector: stream.peer, kind },
    );
    return faults.length === 0 ? undefined : faults;
  }

  start(): void {
    const { clock } = this.#options;
    this.#cancel = clock.at(clock.now() + TICK, () => this.#tick(), 'idle');
  }

  stop(): void {
    this.#cancel();
    for (const { echo } of this.#trials) echo.close();
  }

  #tick(): void {
    const { host, streams, onChange, onFault } = this.#options;
    this.start();
    const isCutOff = !this.#trials.some(({ stream }) => isUp(stream));
    const isCovered = streams.some((stream) => stream.peer === host && isUp(stream));
    for (const trial of this.#trials) trial.tick({ isCutOff, isCovered }).catch(onFault);
    const { faults } = this;
    if (!deepEqual(faults, this.#told)) onChange?.(faults);
    this.#told = faults;
  }
}

/** Returns the function that creates the real echo to an elector of this list. */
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
