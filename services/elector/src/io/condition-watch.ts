// Tells the core what a takeover would need of this host: room for the next vote, and the listener for HTTP. An idle
// elector writes nothing, so without this a full disk would show only in the next election.
import { access, constants } from 'node:fs/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { isFull } from '@koi/lib/base/full-file-system';
import { type Clock, type Duration, type Instant, LONG_AGO } from '@koi/lib/base/time';
import { clockProblem } from '@koi/lib/config/clock-limits';
import { HTTP_DEFAULT, lacksReceiver, type Notify } from '@koi/lib/config/config';
import { isLoopback } from '@koi/lib/config/config-address';
import type { Deliveries, HostCondition, HttpReach } from '../core/facts/host-condition.ts';
import type { Input } from '../core/facts/input.ts';

const DISK_EVERY: Duration = 5_000;

/** The interval between two looks at the time daemon's configuration. */
const TIME_DAEMON_EVERY: Duration = 60_000;

/** A write of the record is slow from this duration on. An election needs three in a row, which then add a second. */
const SLOW_WRITE: Duration = 350;

/** How long a slow write is reported if no other write follows. */
const SLOW_WRITE_REMEMBERED: Duration = 600_000;

/** The free space that the state directory needs: enough for a record with a full timeline. */
const ROOM_BYTES = 512 * 1024;

interface ConditionOptions {
  readonly directory: string;
  /** Undefined: HTTP is off. */
  readonly http: string | undefined;
  readonly clock: Clock;
  readonly feed: (input: Input) => void;
}

export class ConditionWatch {
  readonly #options: ConditionOptions;
  #condition: HostCondition;
  #isStarted = false;
  #writtenAt: Instant = LONG_AGO;
  #timeDaemonSeenAt: Instant = LONG_AGO;
  #cancel = () => {};

  constructor(options: ConditionOptions) {
    this.#options = options;
    this.#condition = { http: reachOf(options.http), httpProblem: '', diskProblem: '' };
  }

  /** Tries once to open the listener for HTTP, and notes the result. */
  async listen<Listener>(open: () => Promise<Listener>): Promise<Listener> {
    try {
      const listener = await open();
      this.#note({ httpProblem: '' });
      return listener;
    } catch (error) {
      const remedy = 'free the port, or correct http.listen and restart koi-elector';
      if (this.#condition.http !== 'unset')
        this.#note({ httpProblem: `${messageOf(error)}: ${remedy}` });
      throw error;
    }
  }

  noteDeliveries(deliveries: Deliveries | undefined): void {
    this.#note({ deliveries });
  }

  /** Notes how long a write of the record took, with its syncs. */
  noteWrite(took: Duration): void {
    this.#writtenAt = this.#options.clock.now();
    this.#note({ slowWrite: took < SLOW_WRITE ? undefined : Math.round(took) });
  }

  noteMemoryProblem(memoryProblem: string | undefined): void {
    this.#note({ memoryProblem });
  }

  noteLinkFaults(linkFaults: HostCondition['linkFaults']): void {
    this.#note({ linkFaults });
  }

  noteReceivers(notify: Notify | undefined): void {
    this.#note({ lacksReceiver: lacksReceiver(notify) || undefined });
  }

  noteStopping(): void {
    this.#note({ stopping: true });
  }

  start(): void {
    this.#isStarted = true;
    this.#options.feed({ kind: 'condition', condition: this.#condition });
    void this.#checkDisk();
  }

  stop(): void {
    this.#isStarted = false;
    this.#cancel();
  }

  async #checkDisk(): Promise<void> {
    const { directory, clock } = this.#options;
    const cause = await obstacleToWrites(directory);
    this.#note({ diskProblem: cause && `it would not be able to save its next vote: ${cause}` });
    if (clock.now() >= this.#writtenAt + SLOW_WRITE_REMEMBERED)
      this.#note({ slowWrite: undefined });
    if (clock.now() >= this.#timeDaemonSeenAt + TIME_DAEMON_EVERY) {
      this.#timeDaemonSeenAt = clock.now();
      void clockProblem().then((problem) => this.#note({ clockProblem: problem }));
    }
    if (this.#isStarted)
      this.#cancel = clock.at(clock.now() + DISK_EVERY, () => void this.#checkDisk(), 'idle');
  }

  #note(part: Partial<HostCondition>): void {
    const condition = { ...this.#condition, ...part };
    if (deepEqual(condition, this.#condition)) return;
    this.#condition = condition;
    if (this.#isStarted) this.#options.feed({ kind: 'condition', condition });
  }
}

function reachOf(address: string | undefined): HttpReach {
  if (address === undefined || address === HTTP_DEFAULT) return 'unset';
  return isLoopback(address) ? 'local' : 'network';
}

/** Returns why the elector's record could not be written to the directory, such as a full disk, or '' if it could. */
export async function obstacleToWrites(directory: string): Promise<string> {
  try {
    await access(directory, constants.W_OK);
    const lacksRoom = await isFull(directory, ROOM_BYTES);
    return lacksRoom ? `the file system of ${directory} is full: free some space` : '';
  } catch (error) {
    return messageOf(error);
  }
}
