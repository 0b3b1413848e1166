// R7: opens and reads users' directories as root, without following a link that somebody has put on the way.
import {
  closeSync,
  constants,
  lstatSync,
  opendirSync,
  openSync,
  readlinkSync,
  type Stats,
} from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { quoted } from '@koi/lib/base/escape-control-characters';
import { GONE, unless } from '@koi/lib/base/files';
import { bytesOf } from '@koi/lib/base/raw-path';
import type { Duration } from '@koi/lib/base/time';
import { now } from '../io/waiting.ts';
import type { RawPath } from './core/paths.ts';

/** Blocking calls cost a fraction of the others. After this time they give way to koi-runner's calls. */
const TURN: Duration = 10;

/** Formats a path for a message. */
export function shown(path: RawPath): string {
  return quoted(bytesOf(path).toString(), 200);
}

export function statusOf(path: RawPath): Stats | undefined {
  return unless(GONE, () => lstatSync(bytesOf(path), { throwIfNoEntry: false }));
}

export interface OpenDirectory extends Disposable {
  /** Leads to this very directory, even after it was renamed. Other programs of root can use it too. */
  readonly path: string;
}

/** Returns undefined if there is no such directory, or if a link leads to it. */
export function openDirectory(wanted: RawPath): OpenDirectory | undefined {
  const { O_DIRECTORY, O_NOFOLLOW } = constants;
  const descriptor = unless(GONE, () => openSync(bytesOf(wanted), O_DIRECTORY | O_NOFOLLOW));
  if (descriptor === undefined) return undefined;
  const path = `/proc/${process.pid}/fd/${descriptor}`;
  if (readlinkSync(path, 'latin1') === wanted)
    return { path, [Symbol.dispose]: () => closeSync(descriptor) };
  closeSync(descriptor);
  return undefined;
}

/** Yields a directory's entries, without having all of them in memory. */
export function* entriesOf(path: RawPath) {
  const directory = unless(GONE, () =>
    opendirSync(bytesOf(path), { encoding: 'latin1', bufferSize: 512 }),
  );
  if (directory === undefined) return;
  try {
    for (let entry = directory.readSync(); entry !== null; entry = directory.readSync())
      yield entry;
  } finally {
    directory.closeSync();
  }
}

let turnEnd = 0;

/** Await this in each round of a long loop. */
export function giveWay(): Promise<void> | undefined {
  if (now() < turnEnd) return undefined;
  return setImmediate().then(() => {
    turnEnd = now() + TURN;
  });
}

/** Yields the paths of all but directories below a directory. It enters no link, and skips what `counts` rejects. */
export async function* filesBelow(
  directory: RawPath,
  counts: (path: RawPath) => boolean = () => true,
): AsyncGenerator<RawPath> {
  for (const entry of entriesOf(directory)) {
    const path = `${directory}/${entry.name}`;
    await giveWay();
    if (!counts(path)) continue;
    if (entry.isDirectory()) yield* filesBelow(path, counts);
    else yield path;
  }
}
