// Packs the master's files that another host is to get.
import { once } from 'node:events';
import { constants, createReadStream, lstatSync, openSync, readlinkSync } from 'node:fs';
import { rawOf } from '@koi/lib/base/raw-path';
import { pathsTo } from '@koi/lib/installation/differences';
import type { Approach, CopyOrder, ParcelHead } from '@koi/lib/installation/installation-request';
import type { Entry } from '@koi/lib/installation/manifest';
import { accessReaderFor } from '@koi/lib/installation/survey';
import { isWithin } from '@koi/lib/services/file-directories';
import { refused } from '@koi/lib/terminal/command-failure';
import { placeFinder, textOfPath, trustedPlaceOf, withPinned } from './copied-places.ts';

/** Describes the directories and links among the paths down to this one. */
function entriesTo(path: string): readonly Entry[] {
  const found = pathsTo(path)
    .map((one) => ({ path: one, stats: lstatSync(one) }))
    .filter(({ stats }) => !stats.isFile());
  const accessOf = accessReaderFor(found);
  return found.map((one) => ({
    path: rawOf(one.path),
    kind: one.stats.isDirectory() ? 'directory' : 'link',
    content: one.stats.isDirectory() ? '' : readlinkSync(one.path, 'latin1'),
    access: accessOf(one),
  }));
}

/** Returns what a host needs to have a path at all. */
function wayTo(path: string): readonly Approach[] {
  return entriesTo(path).map((entry) => ({
    entry,
    leadsTo: entry.kind === 'link' ? entriesTo(trustedPlaceOf(textOfPath(entry.path))) : [],
  }));
}

/** Writes a parcel: its head in one line, and then the contents of its files. */
export async function packParcel(order: CopyOrder, output: NodeJS.WritableStream): Promise<void> {
  const { scope, written } = order;
  const roots = scope.paths
    .filter((path) => written.some((one) => isWithin(one.path, path)))
    .map((path) => ({
      path,
      place: trustedPlaceOf(textOfPath(path)),
      way: wayTo(textOfPath(path)),
    }));
  const placeOf = placeFinder(new Map(roots.map(({ path, place }) => [path, place])));
  const files = written.filter(({ kind }) => kind === 'file').map(({ path }) => placeOf(path));
  const sizes = files.map((place) => withPinned(place, (pinned) => lstatSync(pinned).size));
  const write = async (data: string | Uint8Array) =>
    output.write(data) || (await once(output, 'drain'));
  await write(`${JSON.stringify({ ...order, sizes, roots } satisfies ParcelHead)}\n`);
  for (const [index, place] of files.entries()) {
    const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
    const fd = withPinned(place, (pinned) => openSync(pinned, flags));
    let size = 0;
    for await (const block of createReadStream('', { fd })) {
      size += block.length;
      await write(block);
    }
    if (size !== sizes[index]) throw refused(`${place} changed while it was being copied`);
  }
}
