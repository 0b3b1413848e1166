// Makes the package that guests install from the current bundles. It is stored in dist/trial, because making it
// takes a while, and made again when one of its sources is newer. It is only for tests.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { BUNDLES, ROOT } from '../../packaging/bundles.ts';
import { alone } from './one-maker.ts';

const FOLDER = join(ROOT, 'dist/trial');

/** The sources of the package besides the bundles. */
const SOURCES = [
  'agents',
  'packaging',
  'systemd',
  'docs',
  'proto',
  'examples/ansible',
  'README.md',
  'CHANGELOG.md',
];

/** Returns the path of the package. */
export function trialPackage(): string {
  return alone(FOLDER, make);
}

function make(): string {
  // The package contains the commit's time.
  const folder = join(FOLDER, commit());
  const present = existsSync(folder) ? readdirSync(folder) : [];
  const [name] = present.filter((one) => one.endsWith('.deb'));
  if (name !== undefined && isCurrent(join(folder, name))) return join(folder, name);
  for (const old of readdirSync(FOLDER).filter((one) => one !== 'lock')) {
    rmSync(join(FOLDER, old), { recursive: true });
  }
  // With a low priority, because a test cluster may be running.
  const node = ['-n', '10', process.execPath, 'packaging/package.ts'];
  const options = { cwd: ROOT, encoding: 'utf8' } as const;
  const { status, stdout, stderr } = spawnSync(
    'nice',
    [...node, '--quick', '--deb', '--built', '--to', folder],
    options,
  );
  if (status !== 0) throw new Error(`the package cannot be made:\n${stderr}`);
  return stdout.trim().split('\n').at(-1) ?? '';
}

/** Without a commit, the time must be set by hand. */
function commit(): string {
  const words = ['rev-parse', '--short', 'HEAD'];
  const { stdout } = spawnSync('git', words, { cwd: ROOT, encoding: 'utf8' });
  return stdout.trim() || 'none';
}

function isCurrent(file: string): boolean {
  const bundles = BUNDLES.map(({ folder, file: name }) => join(folder, 'dist', name));
  const made = statSync(file).mtimeMs;
  return [...bundles, ...SOURCES].every((path) => newest(join(ROOT, path)) < made);
}

function newest(path: string): number {
  if (!existsSync(path)) throw new Error(`${path} is not there: npm run build makes it`);
  const stat = statSync(path);
  const parts = stat.isDirectory() ? readdirSync(path, { recursive: true, encoding: 'utf8' }) : [];
  return Math.max(stat.mtimeMs, ...parts.map((part) => statSync(join(path, part)).mtimeMs));
}
