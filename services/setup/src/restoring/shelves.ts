// The layout of the directories in which a host stores files that are not live: STATE/SHELF/TIME/PATH.
import { existsSync, mkdirSync } from 'node:fs';
import { shelfEntryAt } from '@koi/lib/services/file-directories';
import { namesIn } from '../own-host/user-files.ts';

/** What happens to the files in a new entry of `kept`. */
export const EXPIRY = 'koi will delete them within a week';

export function keptIn(state: string): string {
  mkdirSync(`${state}/kept`, { recursive: true, mode: 0o700 });
  return `${state}/kept`;
}

/** Returns an unused path in `kept`. */
export function newKeptEntry(state: string): string {
  for (let time = Date.now(); ; time += 1) {
    const path = `${keptIn(state)}/${shelfEntryAt(time)}`;
    if (!existsSync(path)) return path;
  }
}

/** Returns the shelves of a service, including those in the layout of 0.2.0, which lie inside `kept`. */
export function shelvesIn(state: string): readonly string[] {
  const inner = namesIn(`${state}/kept`).flatMap((name) => {
    if (/^other-directories-\w+$/.test(name)) return `kept/${name}`;
    if (!/^[\d-]+-from-[\w.-]+$/.test(name)) return [];
    return [`kept/${name}/replaced`, `kept/${name}/not-restored`];
  });
  return ['aside', 'kept', 'superseded', ...inner];
}
