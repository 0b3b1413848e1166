// Puts a parcel that has arrived on the master into the live directory. Two files lie next to its copies:
// STAGE.offer has the files that the user was asked about, and STAGE.receipt has those that the master now has.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { formatBytes } from '@koi/lib/base/byte-size';
import { syncDirectoryNow } from '@koi/lib/base/files';
import { bytesOf, rawOf } from '@koi/lib/base/raw-path';
import { refused } from '@koi/lib/terminal/command-failure';
import { filesAt, namesIn, sizeOf, statusOf } from '../own-host/user-files.ts';
import type { Arrival } from './arriving-files.ts';
import { compare, type Finding } from './file-comparison.ts';
import { syncTree } from './file-contents.ts';
import { FileList, shownPath } from './file-list.ts';
import { addAll, replace, versionOf } from './file-merge.ts';
import type { Obstacle, Parcel, RestoreAnswer } from './restore-request.ts';

type Outcome = Obstacle | 'added' | 'replaced' | 'equal';

const HEADINGS: ReadonlyMap<Outcome, string> = new Map([
  ['added', 'added'],
  ['replaced', 'replaced'],
  ['equal', 'already on the master'],
  ['differs', 'not restored, because the master has a different version'],
  ['other-kind', 'not restored, because the master has a different type of file with that name'],
  ['database', 'not restored, because that could damage a SQLite database'],
  ['repository', 'not restored, because that could damage a Git repository'],
  ['mailbox', 'not restored, because that could damage a mailbox'],
]);

/** Compares each entry of a parcel with the live files, and yields the findings with their absolute paths. */
function* findingsOf({ top, stage }: Arrival, { directory, times, files }: Parcel) {
  const copyOf = (time: string) => `${stage}/${time}${rawOf(directory)}`;
  if (sizeOf(...times.map(copyOf)).files !== files || !times.every((one) => statusOf(copyOf(one))))
    throw refused(
      'the files that arrived differ from those that were listed: ' +
        'someone has changed them, or is restoring them at the same time',
    );
  for (const time of times)
    for (const finding of compare({ live: top, copy: copyOf(time), below: '' }))
      yield { ...finding, time, path: rawOf(directory) + finding.below };
}

function describeVersion(path: string): string {
  const status = statusOf(path);
  if (status === undefined) return 'just removed';
  const date = status.mtime.toISOString().replace('T', ' ').replace(/\..*/, '');
  return `${formatBytes(status.size)}, modified ${date} UTC`;
}

/** Returns a line for each live file that could be replaced, and allows `mergeParcel` to replace exactly these. */
export function offerReplacements(arrival: Arrival, parcel: Parcel): readonly string[] {
  const offer: [string, string][] = [];
  const lines: string[] = [];
  const seen = new Set<string>();
  for (const { result, names, live, copy, time, path } of findingsOf(arrival, parcel))
    for (const name of names) {
      const [file, version] = [`${path}/${name}`, versionOf(`${live}/${name}`)];
      // Of several copies of one file, only the one that was set aside last is offered.
      if (result === 'differs' && version !== undefined && !seen.has(file)) {
        offer.push([time + file, version]);
        lines.push(
          `${shownPath(file)}: the live version (${describeVersion(`${live}/${name}`)}) ` +
            `would be replaced by the one from ${time} (${describeVersion(`${copy}/${name}`)})`,
        );
      }
      seen.add(file);
    }
  writeFileSync(`${arrival.stage}.offer`, JSON.stringify(offer));
  return lines;
}

/** Yields a path and everything below it, with each directory after its contents. */
function* treeAt(top: string, below: string): Generator<string> {
  if (statusOf(top + below)?.isDirectory())
    for (const name of namesIn(top + below)) yield* treeAt(top, `${below}/${name}`);
  yield below;
}

function isObstacle(outcome: Outcome): outcome is Obstacle {
  return outcome !== 'added' && outcome !== 'replaced' && outcome !== 'equal';
}

/**
 * Adds the files that the master lacks, and replaces those that the user has confirmed. The receipt lists only files
 * that are on this host's disk.
 */
export function mergeParcel(
  arrival: Arrival,
  parcel: Parcel,
): Pick<RestoreAnswer, 'notes' | 'obstacles'> {
  const { stage, kept } = arrival;
  const offer = new Map<string, string>(
    existsSync(`${stage}.offer`) ? JSON.parse(readFileSync(`${stage}.offer`, 'utf8')) : [],
  );
  function carryOut(finding: Finding, time: string, path: string): Outcome | 'visited' {
    const { result, live, copy, names } = finding;
    if (result === 'missing') return addAll(finding) ? 'added' : 'differs';
    if (result !== 'differs') return result;
    const [name] = names;
    const version = offer.get(`${time}${path}/${name}`);
    return version &&
      replace(`${copy}/${name}`, `${live}/${name}`, version, `${kept}${path}/${name}`)
      ? 'replaced'
      : 'differs';
  }
  const lists = new Map<Outcome, FileList>();
  const receipt: string[] = [];
  for (const { time, path, ...finding } of findingsOf(arrival, parcel)) {
    const { live, copy, names } = finding;
    const files = names.flatMap((name) => [...filesAt(copy, `/${name}`)]);
    const tree = names.flatMap((name) => [...treeAt(copy, `/${name}`)]);
    const outcome = carryOut(finding, time, path);
    if (outcome === 'visited') {
      syncDirectoryNow(bytesOf(live));
      receipt.push(`${time}${path}\0`);
      continue;
    }
    const list = lists.getOrInsertComputed(outcome, () => new FileList());
    for (const { below } of files) list.add(path + below);
    if (!isObstacle(outcome)) for (const below of tree) receipt.push(`${time}${path}${below}\0`);
  }
  syncTree(kept);
  writeFileSync(`${stage}.receipt`, receipt.join(''), 'latin1');
  return {
    notes: [...HEADINGS].flatMap(([outcome, heading]) => lists.get(outcome)?.lines(heading) ?? []),
    obstacles: [...lists.keys()].filter(isObstacle),
  };
}
