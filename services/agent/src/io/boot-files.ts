// The files in which an agent remembers something until the host boots. They outlive its process.
import { chmodSync, existsSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isFull, overwriteText, replaceText, textOf } from './owned-files.ts';

/**
 * The names of the files that reserve disk space. There are enough for the new files of a demotion, a change of the
 * source and a promotion.
 */
const SPARES = Array.from({ length: 8 }, (_, index) => `spare-${index}`);

export class BootFiles<Name extends string> {
  readonly #directory: string;
  /** The last texts of the files that `keep` has seen. */
  readonly #kept = new Map<string, string>();

  constructor(directory: string) {
    // This normalizes the path once. `pathOf` runs dozens of times a second.
    this.#directory = join(directory, '.');
  }

  pathOf(name: Name): string {
    return `${this.#directory}/${name}`;
  }

  has(name: Name): boolean {
    return existsSync(this.pathOf(name));
  }

  /** Returns the file's text, or an empty string if the file does not exist. */
  read(name: Name): string {
    return textOf(this.pathOf(name)) ?? '';
  }

  /** Returns the file's non-empty lines. */
  lines(name: Name): readonly string[] {
    return this.read(name)
      .split('\n')
      .filter((line) => line !== '');
  }

  /** Creates or replaces the file, unless it already has this text. On a full file system it uses up a spare file. */
  write(name: Name, text = '', mode?: number): void {
    const file = this.pathOf(name);
    if (textOf(file) === text) return;
    try {
      replaceText(file, text, mode);
    } catch (error) {
      const spare = this.#spares.findLast((one) => existsSync(one));
      if (!isFull(error) || spare === undefined) throw error;
      if (mode !== undefined) chmodSync(spare, mode);
      overwriteText(spare, text);
      renameSync(spare, file);
    }
  }

  /** T1: makes files with one block each, which `write` uses for new ones while the file system is full. */
  reserveRoom(): void {
    if (!existsSync(this.#directory)) return;
    for (const spare of this.#spares.filter((one) => !existsSync(one))) {
      try {
        writeFileSync(spare, '\n');
      } catch (error) {
        rmSync(spare, { force: true });
        if (isFull(error)) return;
        throw error;
      }
    }
  }

  get #spares(): readonly string[] {
    return SPARES.map((name) => join(this.#directory, name));
  }

  remove(...names: readonly Name[]): void {
    for (const name of names) {
      rmSync(this.pathOf(name), { force: true });
      this.#kept.delete(name);
    }
  }

  /** Writes those of these files again that somebody else has removed since the last call. */
  keep(...names: readonly Name[]): void {
    for (const name of names) {
      const text = textOf(this.pathOf(name)) ?? this.#kept.get(name);
      if (text === undefined) continue;
      this.#kept.set(name, text);
      this.write(name, text);
    }
  }
}
