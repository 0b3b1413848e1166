// The files of a simulated Redis server: a dump, and an append-only file (AOF) that is synced once a second.
import type { Keys } from './redis-keys.ts';

/** A place in a stream of replication. */
export interface StreamPosition {
  readonly id: string;
  readonly offset: number;
}

export interface Dump {
  readonly keys: Keys;
  /** Undefined if the server had no replication when it saved. */
  readonly position: StreamPosition | undefined;
  readonly startedAt: number;
  readonly writtenAt: number;
}

export interface Aof {
  readonly keys: Keys;
  /** The number of its last rewrite, and of the writes since. */
  readonly rewrites: number;
  readonly length: number;
  readonly writtenAt: number;
}

export interface Files {
  readonly dump: Dump | undefined;
  readonly aof: Aof | undefined;
}

export const NO_FILES: Files = { dump: undefined, aof: undefined };

export class RedisDisk implements Files {
  dump: Dump | undefined;
  aof: Aof | undefined;
  /** It has no room for another dump. */
  isFull = false;
  /** The data that a server has last loaded from the AOF. */
  loadedAof: Keys;
  #syncedAof: Aof | undefined;

  get files(): Files {
    return { dump: this.dump, aof: this.aof };
  }

  append(keys: Keys, now: number): void {
    const { rewrites = 1, length = 0 } = this.aof ?? {};
    this.aof = { keys, rewrites, length: length + 1, writtenAt: now };
  }

  rewrite(keys: Keys, now: number): void {
    this.aof = { keys, rewrites: (this.aof?.rewrites ?? 0) + 1, length: 0, writtenAt: now };
    this.sync();
  }

  sync(): void {
    this.#syncedAof = this.aof;
  }

  losePower(): void {
    this.aof = this.#syncedAof;
  }

  /** An administrator puts other files there. */
  replace({ dump, aof }: Files): void {
    this.dump = dump;
    this.aof = aof;
    this.sync();
  }
}
