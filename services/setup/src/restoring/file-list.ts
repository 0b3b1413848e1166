// Counts files, and names the first ones for people.
import { quoted } from '@koi/lib/base/escape-control-characters';
import { bytesOf } from '@koi/lib/base/raw-path';
import { countOfFiles } from '../hosts/files-services.ts';

const NAMES_MAX = 20;

export function shownPath(path: string): string {
  return quoted(bytesOf(path).toString(), 4_096);
}

export class FileList {
  #count = 0;
  readonly #names: string[] = [];

  add(path: string): void {
    if (++this.#count <= NAMES_MAX) this.#names.push(`  ${shownPath(path)}`);
  }

  /** Returns no lines if there are no files. */
  lines(heading: string): readonly string[] {
    if (this.#count === 0) return [];
    const more = this.#count > NAMES_MAX ? [`  and ${this.#count - NAMES_MAX} more`] : [];
    return [`${heading}: ${countOfFiles(this.#count)}`, ...this.#names, ...more];
  }
}
