// Keeps the host's mark in memory and on its disk.
import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import * as v from 'valibot';
import { replaceLines, textOf } from '../io/owned-files.ts';
import { type DirectoryMark, type Mark, NO_MARK } from './core/mark.ts';
import type { RawPath } from './core/paths.ts';

const ORIGIN = { epoch: v.number(), until: v.number() };

// The marks of koi 0.2.0 name a few files in `samples`, and lack the number of files.
const DIRECTORY = v.pipe(
  v.object({
    token: v.string(),
    identity: v.string(),
    mount: v.string(),
    files: v.optional(v.number()),
    samples: v.optional(v.array(v.string()), []),
    unsyncedIn: v.string(),
  }),
  v.transform(({ samples, files = samples.length, ...rest }) => ({ ...rest, files })),
);
const STORED_MARK = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    ...ORIGIN,
    number: v.number(),
    copiedAt: v.number(),
    lineage: v.optional(
      v.array(v.object({ ...ORIGIN, isProven: v.boolean(), isHandedOver: v.boolean() })),
      [],
    ),
    isServing: v.optional(v.boolean(), false),
    excluded: v.optional(v.array(v.string()), []),
    unknownOwners: v.array(v.string()),
    inherited: v.optional(v.object(ORIGIN)),
    directories: v.record(v.string(), DIRECTORY),
  }),
);

export class MarkStore {
  /** It holds even if the disk does not take it (R6). */
  mark: Mark;
  /** Why the last write has failed. */
  failure: string | undefined;
  readonly #file: string;
  #writing: Promise<void> = Promise.resolve();

  constructor(file: string, log: (text: string) => void) {
    this.#file = file;
    const text = textOf(file, 'latin1');
    const { success, output } = v.safeParse(STORED_MARK, text);
    if (!success && text !== undefined)
      log(`${file} is damaged, so koi treats all copies on this host as incomplete`);
    this.mark = success ? output : NO_MARK;
  }

  /** Changes the mark at once, and resolves after the attempt to write it. */
  store(changes: Partial<Mark> = {}): Promise<void> {
    this.mark = { ...this.mark, ...changes };
    this.#writing = this.#writing.then(async () => {
      try {
        mkdirSync(dirname(this.#file), { recursive: true, mode: 0o700 });
        await replaceLines(this.#file, `${JSON.stringify(this.mark)}\n`);
        this.failure = undefined;
      } catch (error) {
        this.failure = `koi cannot write ${this.#file}: ${messageOf(error)}`;
      }
    });
    return this.#writing;
  }

  storeDirectory(path: RawPath, directory: DirectoryMark | undefined): Promise<void> {
    const { [path]: _, ...others } = this.mark.directories;
    return this.store({ directories: directory ? { ...others, [path]: directory } : others });
  }
}
