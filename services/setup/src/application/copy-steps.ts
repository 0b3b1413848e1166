// The two ends of the pipe that copies an application's files. Nothing changes until all files have arrived, and
// match the list. Replaced files are saved outside the application's directories, where no web server serves them.
import { mkdirSync, mkdtempDisposableSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import { flushFileSystemsNow } from '@koi/lib/base/files';
import { rawOf } from '@koi/lib/base/raw-path';
import { kindOfDifference } from '@koi/lib/installation/differences';
import { CopyOrder } from '@koi/lib/installation/installation-request';
import { decodeManifest, type Entry, shownPath } from '@koi/lib/installation/manifest';
import { isInScope, rootOf, type Scope } from '@koi/lib/installation/scope';
import { entriesAt, surveyTree } from '@koi/lib/installation/survey';
import { walkTree } from '@koi/lib/installation/tree-walk';
import { isOfUnits } from '@koi/lib/installation/unit-scope';
import { shelfEntryAt } from '@koi/lib/services/file-directories';
import { Failure, refused } from '@koi/lib/terminal/command-failure';
import { parseMessage } from '@koi/lib/terminal/json-message';
import { runOrThrow } from '../own-host/local-programs.ts';
import { copyEntries, receiveArchive, sendArchive } from './file-archive.ts';
import { placePart } from './file-placing.ts';

const ORDER = '.koi-order';
const AGAIN = 'run the command again';

/** Returns all changes of an order, each with its full path on the master (`from`) and on the standby (`to`). */
function changesIn({ parts }: CopyOrder) {
  return parts.flatMap(({ source, target, changes }) =>
    changes.map((one) => ({ ...one, from: source + one.below, to: target + one.below })),
  );
}

/** Writes an archive with the order and the master's files to standard output. */
export function sendFiles(text: string): void {
  const order = parseMessage(CopyOrder, text, 'the order');
  const places = new Set(changesIn(order).flatMap(({ from, after }) => (after ? from : [])));
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'koi-order-'));
  writeFileSync(join(temporary.path, ORDER), text);
  sendArchive(temporary.path, ORDER, [...places]);
}

/**
 * Throws unless each file has arrived with its listed content, owner and mode. If tar cannot find an owner's name, it
 * silently uses the number.
 */
function requireAsListed(order: CopyOrder, arrivals: string): void {
  const changes = changesIn(order);
  const found = entriesAt(changes.flatMap(({ from, after }) => (after ? arrivals + from : [])));
  const arrived = new Map(found.map((one) => [one.path, one]));
  for (const { from, after } of changes) {
    const entry = arrived.get(arrivals + from);
    const kind = after && kindOfDifference(entry, after);
    if (kind === 'access')
      throw refused(
        `${shownPath(from)} has the mode and owner ${after?.access} on the master, but would get ${entry?.access} here`,
        'create the same user and group on both hosts',
      );
    if (kind === 'attributes')
      throw refused(
        `${shownPath(from)} would not get the ACL or the capabilities that it had on the master`,
        `create the users and groups in its ACL on both hosts, and ${AGAIN}`,
      );
    if (kind) throw refused(`${shownPath(from)} changed on the master, or did not arrive`, AGAIN);
  }
}

/** Throws if a listed file has changed here. The copy of another service may have made the same change already. */
function requireUnchanged(order: CopyOrder, named: Scope): void {
  const { scope, entries } = decodeManifest(surveyTree(walkTree(named, order.redirected)).manifest);
  const present = new Map(entries.map((one) => [one.path, one]));
  for (const { path, to, before, after } of changesIn(order)) {
    const now = path === undefined ? entriesAt([to])[0] : present.get(path);
    const matches = (one?: Entry) => (one ? !kindOfDifference(now, one) : !now);
    if ((path !== undefined && !isInScope(path, scope)) || !(matches(before) || matches(after)))
      throw refused(`${shownPath(to)} has changed on this host since it was compared`, AGAIN);
  }
}

/**
 * Reads an archive from standard input, and makes the changes that it lists. Saves the replaced files in `directory`.
 * `ownScope` narrows the master's scope to what this host compares. Returns sentences for the user.
 */
export function receiveFiles(
  directory: string,
  ownScope: (service: string, scope: Scope) => Scope,
): readonly string[] {
  const arrivals = join(directory, '.arriving');
  rmSync(arrivals, { recursive: true, force: true });
  mkdirSync(arrivals, { recursive: true, mode: 0o700 });
  let state = 'Nothing was changed';
  try {
    receiveArchive(arrivals);
    const order = parseMessage(CopyOrder, readFileSync(join(arrivals, ORDER), 'utf8'), 'the order');
    requireAsListed(order, rawOf(arrivals));
    requireUnchanged(order, ownScope(order.service, order.scope));
    const changes = changesIn(order);
    const replaced = changes.flatMap(({ to, before }) =>
      before && before.kind !== 'directory' ? to : [],
    );
    const former = entriesAt([...new Set(replaced)]).map(({ path }) => path);
    const shelf = join(directory, `${basename(order.service)}-${shelfEntryAt(Date.now())}`);
    const notes =
      former.length === 0 ? [] : [`the files that were replaced or removed are saved in ${shelf}`];
    if (former.length > 0) {
      mkdirSync(shelf, 0o700);
      copyEntries('/', former, shelf);
      flushFileSystemsNow(shelf);
    }
    state = ['The copy is incomplete', ...notes].join(', and ');
    for (const part of order.parts) {
      placePart(part, arrivals);
      // A unit may also be linked, or be generated from a file elsewhere.
      const isOfUnit = part.changes.some(({ path = '' }) =>
        isOfUnits(rootOf(path, order.scope) ?? '', order.scope),
      );
      if (isOfUnit || part.target.includes('/systemd/system/'))
        runOrThrow(['systemctl', 'daemon-reload']);
    }
    return notes;
  } catch (error) {
    throw refused(
      `${messageOf(error)}. ${state}`,
      ...(error instanceof Failure ? error.hints : []),
    );
  } finally {
    rmSync(arrivals, { recursive: true, force: true });
  }
}
