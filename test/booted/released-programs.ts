// Builds the programs of released commits from the git history, for tests of upgrades and for measurements.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Missing } from '@koi/lib/base/needs.fixture';
import { ROOT } from '../../packaging/bundles.ts';
import { CACHE } from './guest-base.ts';
import { alone } from './one-maker.ts';
import { inside } from './source-copy.ts';

/** Every later version takes over the state of these, and hosts are upgraded from them one by one. */
export const FIRST_RELEASE = 'f2c254daf94e246df88e337de279893b247281c0';
export const LAST_VERSION = '0.3.0';
export const LAST_RELEASE = 'f0966d52052d44a9b1355ee5f06ef27428c4d989';

/** A shallow clone and a source archive lack the releases. */
export function missingRelease(commit: string): Missing {
  const { status } = spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: ROOT });
  return status === 0 ? undefined : 'the git history (git fetch --unshallow)';
}

/** Writes the files of a commit into an empty directory. */
export function unpackRelease(commit: string, place: string): void {
  // By default the group could write them, and koi runs no such scripts.
  const input = git('-c', 'tar.umask=022', 'archive', commit);
  execFileSync('tar', ['-x', '-C', place], { input });
}

/**
 * Returns a node_modules with the Node and the libraries that a release has pinned. It is installed once on each
 * machine, which needs the network.
 */
export function modulesOf(commit: string): string {
  const releases = join(CACHE, 'releases');
  const [place, draft] = [join(releases, commit), join(releases, 'draft')];
  alone(releases, () => {
    if (existsSync(place)) return;
    rmSync(draft, { recursive: true, force: true });
    mkdirSync(draft);
    unpackRelease(commit, draft);
    execFileSync('npm', ['ci', '--ignore-scripts'], { cwd: draft, stdio: 'pipe' });
    renameSync(draft, place);
  });
  return join(place, 'node_modules');
}

/** Builds a release in an empty directory. Returns its bundles, and the text of its launcher. */
export async function buildRelease(commit: string, place: string) {
  unpackRelease(commit, place);
  await build(place, modulesOf(commit));
  return {
    elector: join(place, 'services/elector/dist/koi-elector.js'),
    runner: join(place, 'services/runner/dist/koi-runner.js'),
    admin: join(place, 'services/admin-cli/dist/koi-admin.js'),
    launcher: readFileSync(join(place, 'packaging/koi-daemon'), 'utf8'),
  };
}

export function git(...words: readonly string[]): Buffer {
  return execFileSync('git', words, { cwd: ROOT, maxBuffer: 1 << 28 });
}

/** Builds the bundles in a copy of the sources. */
export async function build(place: string, modules?: string): Promise<void> {
  await inside(place, ['node_modules/.bin/node', 'packaging/build.ts'], {}, modules);
}
