// The files in which an agent remembers something until the host boots. They outlive its process.
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { replaceText, textOf } from './owned-files.ts';

export class BootFiles<Name extends string> {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  pathOf(name: Name): string {
    return join(this.#directory, name);
  }

  has(name: Name): boolean {
    return existsSync(this.pathOf(name));
  }

  read(name: Name): string {
    return textOf(this.pathOf(name)) ?? '';
  }

  lines(name: Name): readonly string[] {
    return this.read(name)
      .split('\n')
      .filter((line) => line !== '');
  }

  write(name: Name, text = '', mode?: number): void {
    if (textOf(this.pathOf(name)) !== text) replaceText(this.pathOf(name), text, mode);
  }

  remove(...names: readonly Name[]): void {
    for (const name of names) rmSync(this.pathOf(name), { force: true });
  }
}
