// Compares a parcel with the master's live files for --dry-run. Only names and digests travel, and nothing is written.
import { readlinkSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { digestOfOpenFile, unless, withRegularFile } from '@koi/lib/base/files';
import { bytesOf, rawOf } from '@koi/lib/base/raw-path';
import { listOf } from '@koi/lib/services/host-inventory';
import { parseMessage } from '@koi/lib/terminal/json-message';
import * as v from 'valibot';
import { filesAt, openBelow, statusOf } from '../own-host/user-files.ts';
import { FileList } from './file-list.ts';
import type { Parcel } from './restore-request.ts';

/** Each file's path below the parcel's directory, and the description of its content. */
const Listing = listOf(v.tuple([v.string(), v.string()]));

/** Returns a text that is the same for files with the same content, or undefined if there is nothing at the path. */
function describeContent(path: string): string | undefined {
  const status = statusOf(path);
  if (status === undefined) return undefined;
  return status.isSymbolicLink()
    ? `link ${unless(['ENOENT', 'EINVAL'], () => readlinkSync(bytesOf(path), 'latin1'))}`
    : `file ${status.isFile() && withRegularFile(bytesOf(path), digestOfOpenFile)}`;
}

/** Returns the listing that `previewParcel` reads. Of several copies of a file, it has the latest. */
export function listParcel(state: string, { shelf, directory, times }: Parcel): string {
  const contents = new Map<string, string>();
  for (const time of times) {
    const top = `${state}/${shelf}/${time}${rawOf(directory)}`;
    for (const { below } of [...filesAt(top)].sort((a, b) => (a.below < b.below ? -1 : 1)))
      contents.getOrInsertComputed(below, () => describeContent(top + below) ?? '');
  }
  return JSON.stringify([...contents]);
}

/** Returns lines that say which of the listed files this host lacks, and which of the others differ. */
export function previewParcel({ directory }: Parcel, listing: string): readonly string[] {
  const [missing, different, equal] = [new FileList(), new FileList(), new FileList()];
  for (const [below, content] of parseMessage(Listing, listing, 'the list of files')) {
    const path = rawOf(directory) + below;
    using parent = openBelow('', dirname(path));
    const live = parent && describeContent(`${parent.path}/${basename(path)}`);
    (live === undefined ? missing : live === content ? equal : different).add(path);
  }
  return [
    ...missing.lines('missing on the master'),
    ...different.lines('different on the master'),
    ...equal.lines('already on the master'),
  ];
}
