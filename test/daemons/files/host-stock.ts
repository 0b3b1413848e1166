// Reads which files a host has, in its served directories and on its shelves, and which of them are whole.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import { type Name, type Version, versionIn } from './application.ts';

export interface FoundFile {
  /** On the host. */
  readonly path: string;
  readonly name: Name;
  /** Undefined: it is empty, or otherwise not whole. */
  readonly version: Version | undefined;
}

export interface Stock {
  /** It includes what a copy has left in its work directory. */
  readonly served: readonly FoundFile[];
  readonly aside: readonly FoundFile[];
  readonly kept: readonly FoundFile[];
}

/** A running host can remove anything while it is read. */
function unlessGone<Found>(read: () => Found): Found | undefined {
  try {
    return read();
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
    return undefined;
  }
}

export class StockReader {
  readonly #root: string;
  readonly #directories: readonly string[];
  readonly #state: string;
  /** Reading all contents at each look would take most of the test's time. */
  readonly #versions = new Map<string, Version>();

  /** `root` is where this process sees the host's files. The other paths are the host's own. */
  constructor(root: string, directories: readonly string[], state: string) {
    this.#root = root;
    this.#directories = directories;
    this.#state = state;
  }

  read(): Stock {
    return {
      served: this.#directories.flatMap((directory) => this.#filesBelow(directory)),
      aside: this.#filesBelow(`${this.#state}/aside`),
      kept: this.#filesBelow(`${this.#state}/kept`),
    };
  }

  /** A power cut can change a file's content without its size and dates. */
  forgetContents(): void {
    this.#versions.clear();
  }

  #filesBelow(folder: string): readonly FoundFile[] {
    const list = () => readdirSync(join(this.#root, folder), { withFileTypes: true });
    return (unlessGone(list) ?? []).flatMap((entry) => {
      const path = `${folder}/${entry.name}`;
      if (entry.isDirectory()) return this.#filesBelow(path);
      return unlessGone(() => this.#fileAt(path)) ?? [];
    });
  }

  #fileAt(path: string): FoundFile {
    const directory = this.#directories.find((one) => path.includes(`${one}/`));
    const name = directory ? path.slice(path.indexOf(directory) + directory.length + 1) : path;
    const file = join(this.#root, path);
    const { ino, size, ctimeMs } = statSync(file);
    const key = `${path} ${ino} ${size} ${ctimeMs}`;
    const version = this.#versions.get(key) ?? versionIn(readFileSync(file), name);
    if (version !== undefined) this.#versions.set(key, version);
    return { path, name, version };
  }
}
