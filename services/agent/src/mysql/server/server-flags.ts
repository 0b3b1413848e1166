// Reads and writes the flags of this host's server. Nothing is cached: the kill after a lost lease changes them, too.

import { BootFiles } from '../../io/boot-files.ts';
import { textOf } from '../../io/owned-files.ts';
import { FLAG_FILES, type Flags } from '../core/mysql-flags.ts';

export class ServerFlags {
  readonly #files: BootFiles<string>;

  constructor(directory: string) {
    this.#files = new BootFiles(directory);
  }

  pathOf(flag: keyof Flags): string {
    return this.#files.pathOf(FLAG_FILES[flag].name);
  }

  get<Name extends keyof Flags>(flag: Name): Flags[Name] {
    return FLAG_FILES[flag].valueIn(textOf(this.pathOf(flag)));
  }

  set<Name extends keyof Flags>(flag: Name, value: Flags[Name]): void {
    const file = FLAG_FILES[flag];
    const text = file.textOf(value);
    if (text === undefined) this.#files.remove(file.name);
    else this.#files.write(file.name, text);
  }

  /** Sets each flag that `changes` has, even if its value is undefined. */
  update(changes: Partial<Flags>): void {
    for (const flag of Object.keys(changes) as (keyof Flags)[]) this.set(flag, changes[flag]);
  }
}
