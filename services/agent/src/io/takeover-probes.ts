// What every database tries again and again, as a client or a takeover would (A4): its disks, a new connection to its
// own server, and a login at each peer.
import type { Duration } from '@koi/lib/base/time';
import type { Probes, Room } from '../core/facts/check.ts';
import { leastRoom } from '../core/rules/disk-room.ts';
import { DiskFull } from './disk-probe.ts';
import { RepeatedProbe } from './repeated-probe.ts';
import { RoomWatch, type Storage } from './room-watch.ts';
import { NoAnswer, within } from './waiting.ts';

/** The interval between two probes of the disks. */
export const DISK_EVERY: Duration = 5_000;

/**
 * The interval of the disk probe while the server is silent. Its disk may be the cause, which the next observation
 * would report only seconds later.
 */
const SUSPECT_DISK_EVERY: Duration = 1_000;

/** A database's probe functions. Each rejects if it fails: with a `Refusal` if that will not change by itself. */
export interface Attempts<Peer> {
  /** Writes to the disks. Absent if a takeover writes nothing. */
  readonly disk?: () => Promise<void>;
  /** Returns the places of the data, whose free space is then watched. */
  readonly storage?: () => Storage | Promise<Storage>;
  /** Opens a new connection to this host's server. */
  readonly client: () => Promise<unknown>;
  /** Logs in to a peer's server, and resolves with its answer. */
  readonly logIn: (host: string) => Promise<Peer>;
}

export interface Schedule {
  readonly every: Duration;
  /** A change of this text brings the next attempt at once. */
  readonly circumstances: string;
}

export interface Schedules {
  readonly client: Schedule;
  login(host: string): Schedule;
}

export class TakeoverProbes<Peer = void> {
  readonly #logIn: Attempts<Peer>['logIn'];
  readonly #onChange: () => void;
  readonly #disk: RepeatedProbe | undefined;
  readonly #room: RoomWatch | undefined;
  /** The disk that had no room for the last test write. */
  #refusing: Room | undefined;
  readonly #client: RepeatedProbe<unknown>;
  readonly #logins = new Map<string, RepeatedProbe<Peer>>();

  /** `onChange` is called when a probe begins or ceases to fail. */
  constructor({ disk, storage, client, logIn }: Attempts<Peer>, onChange: () => void) {
    this.#logIn = logIn;
    this.#onChange = onChange;
    this.#disk = disk && new RepeatedProbe(() => this.#write(disk), onChange);
    this.#room = storage && new RoomWatch(storage, onChange);
    this.#client = new RepeatedProbe(client, onChange);
  }

  get results(): Probes {
    const logins = [...this.#logins].flatMap(([host, { result }]) =>
      result ? [[host, result] as const] : [],
    );
    const rooms = [this.#room?.room, this.#refusing].filter((room) => room !== undefined);
    return {
      ...(rooms.length > 0 && { room: leastRoom(rooms) }),
      disk: this.#disk?.result,
      client: this.#client.result,
      logins: new Map(logins),
    };
  }

  /** What a host has answered at the last login, if that has succeeded. */
  peer(host: string | undefined): Peer | undefined {
    return this.#logins.get(host ?? '')?.value;
  }

  /**
   * Starts the probes that are due, and resolves when each has a result. Without `schedules`, as for a silent server,
   * it probes only the disks, and waits for their new result.
   */
  async refresh(peers: readonly string[], schedules: Schedules | undefined): Promise<void> {
    for (const host of this.#logins.keys()) if (!peers.includes(host)) this.#logins.delete(host);
    const room = this.#room?.refresh();
    if (schedules === undefined) {
      this.forgetClient();
      return await this.#disk?.refreshAndWait(SUSPECT_DISK_EVERY);
    }
    const disk = this.#disk?.refresh(DISK_EVERY);
    const client = this.#client.refresh(schedules.client.every, schedules.client.circumstances);
    const logins = peers.map((host) => this.#refreshLogin(host, schedules.login(host)));
    await Promise.all([room, disk, client, ...logins]);
  }

  /** Logs in to each peer again, and resolves when all attempts have ended. */
  async repeatLogins(): Promise<void> {
    await Promise.all(this.#logins.values().map((login) => login.repeat()));
  }

  forgetClient(): void {
    this.#client.forget();
  }

  async #write(attempt: () => Promise<void>): Promise<void> {
    try {
      await attempt();
      this.#refusing = undefined;
    } catch (error) {
      // The free space explains most refusals, and has the better remedy.
      if (error instanceof DiskFull) await this.#room?.repeat();
      this.#refusing = error instanceof DiskFull ? error.room : undefined;
      throw error;
    }
  }

  #refreshLogin(host: string, { every, circumstances }: Schedule): Promise<void> {
    const probe = this.#logins.getOrInsertComputed(
      host,
      () => new RepeatedProbe(() => this.#logIn(host), this.#onChange),
    );
    return probe.refresh(every, circumstances);
  }
}

/** How long a status waits for the first result of a probe. Clients wait while a standby seals. */
export interface FirstResultMax {
  readonly usual: Duration;
  readonly inSeal: Duration;
}

/**
 * Waits briefly for the probes' first results, and resolves anyway when the time is up. A peer may be dead, so the wait
 * is short. A probe without a result is reported as such.
 */
export async function awaitFirstResults(
  refreshing: Promise<unknown>,
  isSealing: boolean,
  { usual, inSeal }: FirstResultMax = { usual: 500, inSeal: 50 },
): Promise<void> {
  await within(isSealing ? inSeal : usual, refreshing).catch((error: unknown) => {
    if (!(error instanceof NoAnswer)) throw error;
  });
}
