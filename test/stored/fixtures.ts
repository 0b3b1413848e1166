// Gives the tests the files that releases of koi have written. They are in COMMIT/FORMAT, and are never edited.
// docs/development/FORMATS.md describes them.
import { cpSync, globSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { type Missing, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';

/** Returns the paths of all files below a directory, relative to it. */
export function filesIn(directory: string): readonly string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => relative(directory, join(parentPath, name)))
    .toSorted();
}

/** Returns the commit and the format of each directory with fixtures. */
export function allFixtures(): readonly { commit: string; format: string }[] {
  return globSync('*/*', { cwd: import.meta.dirname }).map((path) => {
    const [commit = '', format = ''] = path.split('/');
    return { commit, format };
  });
}

/** A temporary copy of the files that one release has written in one format. A reader may change it. */
export class Fixture implements Disposable {
  readonly root = mkdtempSync(join(tmpdir(), 'koi-stored-'));
  /** The files for which the test has not asked yet. */
  readonly unread: Set<string>;

  constructor(commit: string, format: string) {
    cpSync(join(import.meta.dirname, commit, format), this.root, { recursive: true });
    this.unread = new Set(filesIn(this.root));
  }

  /** Returns the path of a file or a directory in the copy. A file then counts as read. */
  path(...names: readonly string[]): string {
    const path = join(this.root, ...names);
    this.unread.delete(relative(this.root, path));
    return path;
  }

  text(...names: readonly string[]): string {
    return readFileSync(this.path(...names), 'utf8');
  }

  [Symbol.dispose](): void {
    rmSync(this.root, { recursive: true });
  }
}

export type FixtureCheck = (t: ExecutionContext, fixture: Fixture) => void | Promise<void>;

/**
 * Declares a test for each commit that has fixtures in this format. It fails if `checks` lacks that commit, or if the
 * check leaves a file unread.
 */
export function testFormat(
  format: string,
  checks: Readonly<Record<string, FixtureCheck>>,
  ...needs: readonly Missing[]
): void {
  const declare = skipIfMissing(test, ...needs);
  const stored = allFixtures().filter((one) => one.format === format);
  for (const commit of new Set([...Object.keys(checks), ...stored.map((one) => one.commit)])) {
    declare(`${format}: everything that ${commit} has written opens`, async (t) => {
      using fixture = new Fixture(commit, format);
      await checks[commit]?.(t, fixture);
      t.deepEqual([...fixture.unread], [], 'no test reads these files');
    });
  }
}
