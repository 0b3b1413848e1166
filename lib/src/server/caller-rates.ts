// Limits the calls and messages of each certificate, so that a program that has gone mad does not disturb the others.
// Without certificates, callers cannot be told apart and may do everything, so there are no limits.
import type { Clock } from '../base/time.ts';
import { type Rate, TokenBucket } from '../base/token-bucket.ts';
import { koiError } from '../rpc/errors.ts';
import * as limits from '../rpc/limits.ts';
import { CallQueue } from './call-queue.ts';
import { type Caller, namesOf } from './caller.ts';

/** The part of a large message that counts as one more message. */
const UNIT_BYTES = 4_096;

/** The service between electors. */
const ELECTION = '/koi.election.v1.ElectionService/';

export class CallerRates {
  readonly #clock: Clock;
  /** By certificate and method. The CA has not signed more certificates than there are hosts and administrators. */
  readonly #buckets = new Map<string, TokenBucket>();
  /** The number of open streams, by certificate and method. */
  readonly #streams = new Map<string, number>();
  /** By certificate and service. */
  readonly #queues = new Map<string, CallQueue>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * The queue in which a caller's calls wait; undefined: they never wait. Each service has its own, so that the calls
   * that an elector relays do not delay its votes, or the reports of its host's runner.
   */
  queueOf(caller: Caller, service: string): CallQueue | undefined {
    if (caller.trust !== 'certificates') return undefined;
    const key = `${namesOf(caller)} ${service}`;
    const found = this.#queues.get(key) ?? new CallQueue(this.#clock);
    this.#queues.set(key, found);
    return found;
  }

  /** Counts an open stream, or throws if there are too many. Returns the function to call at its end. */
  enterStream(caller: Caller, path: string): () => void {
    const key = `${namesOf(caller)} ${path}`;
    const open = this.#streams.get(key) ?? 0;
    if (caller.trust === 'certificates' && open >= limits.STREAMS_PER_CALLER_MAX) {
      throw koiError('OVERLOADED', `${open} such calls with one certificate are open: end some`);
    }
    this.#streams.set(key, open + 1);
    return () => void this.#streams.set(key, (this.#streams.get(key) ?? 1) - 1);
  }

  /**
   * Returns a function that counts each message of a call, and resolves when it may be read. Until then, the next ones
   * wait at the sender. Each method has its own limit, so that a mad elector does not delay its host's runner.
   */
  messageCounter(caller: Caller, path: string): (bytes: number) => Promise<void> {
    if (caller.trust !== 'certificates') return async () => {};
    const clock = this.#clock;
    const rate = path.startsWith(ELECTION)
      ? limits.ELECTOR_MESSAGES_PER_SECOND_MAX
      : limits.MESSAGES_PER_SECOND_MAX;
    const bucket = this.#bucket(`${namesOf(caller)} ${path}`, { rate, burst: rate });
    return async (bytes) => {
      for (let wait = bucket.wait(clock.now()); wait > 0; wait = bucket.wait(clock.now())) {
        const next = clock.now() + wait;
        await new Promise<void>((resolve) => void clock.at(next, resolve));
      }
      bucket.charge(1 + Math.floor(bytes / UNIT_BYTES), clock.now());
    };
  }

  #bucket(key: string, rate: Rate): TokenBucket {
    const found = this.#buckets.get(key) ?? new TokenBucket(rate, this.#clock.now());
    this.#buckets.set(key, found);
    return found;
  }
}
