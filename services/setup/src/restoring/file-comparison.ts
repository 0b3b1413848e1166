// Compares the copies that have arrived on the master with its live files, and decides what may happen to each.
import { basename, dirname } from 'node:path';
import { WORK_DIRECTORY } from '@koi/lib/services/file-directories';
import { filesAt, namesIn, openBelow, statusOf } from '../own-host/user-files.ts';
import { hasContentOf, isSameKind } from './file-contents.ts';
import {
  databasePartsOf,
  mailboxPartsIn,
  mailIdOf,
  mailsIn,
  mixesRepositories,
} from './fragile-files.ts';
import type { Obstacle } from './restore-request.ts';

/** The longest name that a file can have on Linux. */
const NAME_MAX = 255;

/** A directory that exists on both sides. */
interface Place {
  /** The path of the open live directory. It is valid until the next finding is requested. */
  readonly live: string;
  /** The directory with the copies, which only root can reach. */
  readonly copy: string;
  /** Its path below the service's directory. */
  readonly below: string;
  /** Whether a live directory above it is the top of a Git working tree. */
  readonly isInWorkingTree?: boolean;
}

export interface Finding extends Place {
  /** `visited` is the last finding of a directory that both sides have, and it has no names. */
  readonly result: Obstacle | 'missing' | 'equal' | 'visited';
  /** The files or whole directories that share this result, in the order in which they have to be added. */
  readonly names: readonly string[];
}

/**
 * Yields a finding for everything in `place.copy`. The caller may act on each before it requests the next. `maildir` is
 * the open parent directory, if this one has the name of a maildir's folder.
 */
export function* compare(place: Place, maildir?: string): Generator<Finding> {
  const { live, copy, below } = place;
  const names = new Set(namesIn(copy));
  if (mixesRepositories(live, copy, below)) {
    const isEqual = [...filesAt(copy)].every((file) =>
      hasBelow(live, file.below, copy + file.below),
    );
    yield { ...place, result: isEqual ? 'equal' : 'repository', names: [...names] };
    if (isEqual) yield { ...place, result: 'visited', names: [] };
    return;
  }
  const present = namesIn(live).filter((name) => name !== WORK_DIRECTORY);
  const isInWorkingTree = place.isInWorkingTree || present.includes('.git');
  const isMailboxPart = mailboxPartsIn(present);
  const mails = maildir === undefined ? undefined : mailsIn(maildir);

  function resultOf(name: string): Finding['result'] {
    const [from, to] = [`${copy}/${name}`, `${live}/${name}`];
    if (hasContentOf(to, from)) return 'equal';
    // An empty directory has no mailbox that could be damaged.
    if (isMailboxPart(name) && present.length > 0) return 'mailbox';
    const [own, other] = [statusOf(from), statusOf(to)];
    if (own && other) {
      if (!isSameKind(own, other)) return 'other-kind';
      return isInWorkingTree ? 'repository' : 'differs';
    }
    const mail = mails?.get(mailIdOf(name));
    if (maildir === undefined || mail === undefined) return 'missing';
    return hasBelow(maildir, mail, from) ? 'equal' : 'mailbox';
  }

  for (const name of names) {
    if (below === '' && name === WORK_DIRECTORY) {
      yield { ...place, result: 'other-kind', names: [name] };
      continue;
    }
    const isDirectory = statusOf(`${copy}/${name}`)?.isDirectory();
    using inner = isDirectory && !isMailboxPart(name) ? openBelow(live, name) : undefined;
    const parts = isDirectory ? undefined : databasePartsOf(name, [copy, live]);
    if (inner !== undefined) {
      const next = { live: inner.path, copy: `${copy}/${name}`, below: `${below}/${name}` };
      yield* compare(
        { ...next, isInWorkingTree },
        name === 'new' || name === 'cur' ? live : undefined,
      );
    } else if (parts !== undefined) {
      const own = parts.filter((part) => names.delete(part));
      yield { ...place, result: compareDatabase(place, parts, own), names: own };
    } else yield { ...place, result: resultOf(name), names: [name] };
  }
  yield { ...place, result: 'visited', names: [] };
}

/**
 * Compares the files of one SQLite database. They are added together or not at all, because a log is useless without
 * its database. `parts` has all possible names, and `own` those among the copies.
 */
function compareDatabase(
  { live, copy }: Place,
  parts: readonly string[],
  own: readonly string[],
): Finding['result'] {
  const isEqual = (name: string) => hasContentOf(`${live}/${name}`, `${copy}/${name}`);
  if (own.every(isEqual)) return 'equal';
  const database = parts.at(-1) ?? '';
  const present = parts.filter((name) => name.length <= NAME_MAX && statusOf(`${live}/${name}`));
  // An interrupted command may have added the logs already.
  const isMissing = own.includes(database) && !present.includes(database) && present.every(isEqual);
  return isMissing ? 'missing' : 'database';
}

/** Whether the live file at a path below an open directory has the content of a copy. */
function hasBelow(live: string, below: string, copy: string): boolean {
  using parent = openBelow(live, `.${dirname(below)}`);
  return parent !== undefined && hasContentOf(`${parent.path}/${basename(below)}`, copy);
}
