// Limits the calls and messages of each certificate, so that a misbehaving program does not disturb the others. Without
// certificates, callers cannot be told apart and may do everything, so only their watches are limited.
import { setImmediate } from 'node:timers/promises';
import type { Clock } from '../base/time.ts';
import { TokenBucket } from '../base/token-bucket.ts';
import { koiError } from '../rpc/errors.ts';
import * as limits from '../rpc/limits.ts';
import { CallQueue } from './call-queue.ts';
import { type Caller, mayActAs, namesOf } from './caller.ts';

/** The part of a large message that counts as one more message. */
const UNIT_BYTES = 4_096;

/** The service between electors. */
const ELECTION = '/koi.election.v1.ElectionService/';

/** Returns the key by which limits tell callers apart: the identities in the certificate, or else the address. */
export function nameOrAddressOf(caller: Caller): string {
  return namesOf(caller) || caller.address;
}

export class CallerRates {
  readonly #clock: Clock;
  /** By certificate and method. The CA has not signed more certificates than there are hosts and administrators. */
  readonly #paces = new Map<string, MessagePace>();
  /** The number of open streams, by certificate and method. */
  readonly #streams = new Map<string, number>();
  /** The caller of each open watch, by method. */
  readonly #watches = new Map<string, string[]>();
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
    return this.#queues.getOrInsertComputed(key, () => new CallQueue(this.#clock));
  }

  /** Counts an open stream, or throws if there are too many. Returns the function to call at its end. */
  enterStream(caller: Caller, path: string): () => void {
    const key = `${namesOf(caller)} ${path}`;
    const open = this.#streams.get(key) ?? 0;
    if (caller.trust === 'certificates' && open >= limits.STREAMS_PER_CALLER_MAX) {
      throw koiError(
        'OVERLOADED',
        `${open} calls of this kind are already open with this certificate: close some of them`,
      );
    }
    this.#streams.set(key, open + 1);
    return () => void this.#streams.set(key, (this.#streams.get(key) ?? 1) - 1);
  }

  /** Like `enterStream`, for a stream that also counts among the watches of all callers. */
  enterWatch(caller: Caller, path: string): () => void {
    const name = nameOrAddressOf(caller);
    const open = this.#watches.get(path) ?? [];
    const { all, each } = limits.WATCHES_RESERVE;
    const hasFew = open.filter((one) => one === name).length < each;
    const hasReserve = hasFew && (mayActAs(caller, 'admin') || mayActAs(caller, 'elector'));
    if (open.length >= limits.WATCHES_MAX + (hasReserve ? all : 0)) {
      const text = `the limit of ${limits.WATCHES_MAX} such watches, which all callers share, has been reached`;
      throw koiError('OVERLOADED', `${text}: close some of them, or ask another elector`);
    }
    const leave = this.enterStream(caller, path);
    open.push(name);
    this.#watches.set(path, open);
    return () => {
      open.splice(open.indexOf(name), 1);
      leave();
    };
  }

  /**
   * Returns a function that counts each message of a call, and resolves when it may be read. Until then, the next ones
   * wait at the sender. Each method has its own limit, so that a flooding elector does not delay its host's runner.
   */
  messageCounter(caller: Caller, path: string): (bytes: number) => Promise<void> {
    if (caller.trust !== 'certificates') return async () => {};
    const rate = path.startsWith(ELECTION)
      ? limits.ELECTOR_MESSAGES_PER_SECOND_MAX
      : limits.MESSAGES_PER_SECOND_MAX;
    const key = `${namesOf(caller)} ${path}`;
    const pace = this.#paces.getOrInsertComputed(key, () => new MessagePace(rate, this.#clock));
    return (bytes) => pace.admit(1 + Math.floor(bytes / UNIT_BYTES));
  }
}

/** Limits the messages of all calls of one method with one certificate. */
class MessagePace {
  readonly #clock: Clock;
  readonly #bucket: TokenBucket;
  /** Counted since the last pause. */
  #inRow = 0;
  /** Resolves in the next turn of the loop. */
  #pause: Promise<void> | undefined;

  constructor(rate: number, clock: Clock) {
    this.#clock = clock;
    this.#bucket = new TokenBucket({ rate, burst: rate }, clock.now());
  }

  /** Resolves when a message that counts so many times may be read. */
  async admit(count: number): Promise<void> {
    for (let wait = this.#wait(); wait !== undefined; wait = this.#wait()) await wait;
    this.#bucket.charge(count, this.#clock.now());
    this.#inRow += count;
  }

  #wait(): Promise<void> | undefined {
    const now = this.#clock.now();
    const wait = this.#bucket.wait(now);
    if (wait > 0) return new Promise((resolve) => void this.#clock.at(now + wait, resolve));
    if (this.#inRow < limits.MESSAGES_IN_ROW_MAX) return undefined;
    // The rate alone does not end a turn: on a slow processor the bucket fills as fast as messages are handled.
    this.#pause ??= setImmediate().then(() => {
      this.#inRow = 0;
      this.#pause = undefined;
    });
    return this.#pause;
  }
}
