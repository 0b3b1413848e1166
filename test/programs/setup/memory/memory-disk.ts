// The files of a host in memory. As on ext4, a power cut empties a file that was written and not synced. Names are
// simpler than there: a rename or a removal is on disk at once.

export class MemoryDisk {
  readonly #texts = new Map<string, string>();
  readonly #unsynced = new Set<string>();
  readonly #derived = new Map<unknown, unknown>();

  /** Computes something from the files, and again only when they have changed. */
  derive<Result>(key: unknown, compute: () => Result): Result {
    if (!this.#derived.has(key)) this.#derived.set(key, compute());
    return this.#derived.get(key) as Result;
  }

  has(path: string): boolean {
    return this.#texts.has(path);
  }

  /** Empty if the file does not exist. */
  read(path: string): string {
    return this.#texts.get(path) ?? '';
  }

  /** What a power cut would leave of a file. */
  readSynced(path: string): string {
    return this.#unsynced.has(path) ? '' : this.read(path);
  }

  /** The files in a directory and below it, relative to it. */
  list(directory: string): readonly string[] {
    const start = `${directory}/`;
    const found: string[] = [];
    for (const path of this.#texts.keys())
      if (path.startsWith(start)) found.push(path.slice(start.length));
    return found;
  }

  write(path: string, text: string): void {
    this.store(path, text);
    this.#unsynced.add(path);
  }

  /** Writes as koi's own programs do: all at once, and synced. */
  store(path: string, text: string): void {
    this.#derived.clear();
    this.#texts.set(path, text);
    this.#unsynced.delete(path);
  }

  sync(): void {
    this.#unsynced.clear();
  }

  /** Renames a file or a directory. */
  move(from: string, to: string): void {
    for (const rest of this.#endings(from)) {
      if (this.#unsynced.has(from + rest)) this.write(to + rest, this.read(from + rest));
      else this.store(to + rest, this.read(from + rest));
    }
    this.remove(from);
  }

  /** Removes a file or a directory, if it exists. */
  remove(path: string): void {
    this.#derived.clear();
    for (const rest of this.#endings(path)) {
      this.#texts.delete(path + rest);
      this.#unsynced.delete(path + rest);
    }
  }

  cutPower(): void {
    for (const path of this.#unsynced) this.store(path, '');
    this.remove('/run');
  }

  #endings(path: string): readonly string[] {
    return this.has(path) ? [''] : this.list(path).map((rest) => `/${rest}`);
  }
}
