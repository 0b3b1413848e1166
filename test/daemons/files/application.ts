// Writes and deletes files as an application does, and records that in a journal outside of the hosts. Like PHP, it
// never syncs. Each file has its name and version as its content, so anybody can tell whether it is whole.
import {
  appendFileSync,
  closeSync,
  constants,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';

/** A file's path below a served directory. It stays the same if its folder moves to the other directory. */
export type Name = string;

/** A later write has a higher one, even on another host. */
export type Version = number;

export type Entry =
  | { readonly kind: 'begins' | 'deletes'; readonly name: Name }
  | { readonly kind: 'wrote'; readonly name: Name; readonly version: Version };

export const WAYS = ['truncating', 'in place', 'by rename'] as const;

/** Only the files in this folder are ever overwritten. All others are uploads. */
export const DOCUMENTS = 'documents';

/** More than one page. */
const USUAL_SIZE = 6_000;

/** The files by which the test and the writer talk to each other. */
export function deskIn(folder: string) {
  return {
    journal: join(folder, 'journal'),
    /** While it exists, the writer rests. */
    rest: join(folder, 'rest'),
    /** The writer's answer. */
    resting: join(folder, 'resting'),
  };
}

function contentOf(name: Name, version: Version, size: number): Buffer {
  return Buffer.alloc(size, `${name} ${version} ${size}\n`);
}

/** Returns undefined unless the content is a whole version of this file. */
export function versionIn(content: Buffer, name: Name): Version | undefined {
  const version = Number(content.toString('latin1', name.length, name.length + 20).split(' ')[1]);
  const isWhole = version >= 0 && content.equals(contentOf(name, version, content.length));
  return isWhole ? version : undefined;
}

export function readJournal(journal: string): readonly Entry[] {
  const lines = readFileSync(journal, 'utf8').split('\n').slice(0, -1);
  return lines.map((line): Entry => JSON.parse(line));
}

export class Application {
  readonly #directory: string;
  readonly #journal: string;

  constructor(directory: string, journal: string) {
    this.#directory = directory;
    this.#journal = journal;
  }

  write(name: Name, size = USUAL_SIZE, way: (typeof WAYS)[number] = 'truncating'): void {
    this.#record({ kind: 'begins', name });
    const version = statSync(this.#journal).size;
    const path = join(this.#directory, name);
    const target = way === 'by rename' ? `${path}.new` : path;
    const { O_WRONLY, O_CREAT, O_TRUNC } = constants;
    mkdirSync(dirname(path), { recursive: true });
    const file = openSync(target, O_WRONLY | O_CREAT | (way === 'in place' ? 0 : O_TRUNC));
    writeFileSync(file, contentOf(name, version, size));
    closeSync(file);
    if (target !== path) renameSync(target, path);
    this.#record({ kind: 'wrote', name, version });
  }

  delete(name: Name): void {
    this.#record({ kind: 'deletes', name });
    rmSync(join(this.#directory, name), { force: true });
  }

  #record(entry: Entry): void {
    appendFileSync(this.#journal, `${JSON.stringify(entry)}\n`);
  }
}
