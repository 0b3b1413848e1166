// Copies the project's sources to another place, where they can be changed and built while other tests use the
// originals.
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { ROOT } from '../../packaging/bundles.ts';

/** Parts that the copy makes itself, or that `inside` takes from the original. */
const LEFT_OUT: ReadonlySet<string> = new Set(['.git', 'node_modules', 'dist']);

/** Copies the sources. */
export function copySources(place: string): void {
  const filter = (path: string) => !LEFT_OUT.has(basename(path));
  for (const name of readdirSync(ROOT).filter(filter)) {
    cpSync(join(ROOT, name), join(place, name), { recursive: true, filter });
  }
}

/** Runs a command in a copy as if `modules` were its own node_modules. Returns its output. */
export async function inside(
  place: string,
  command: readonly string[],
  env: NodeJS.ProcessEnv = {},
  modules = join(ROOT, 'node_modules'),
): Promise<string> {
  mkdirSync(join(place, 'node_modules'), { recursive: true });
  const mount = 'mount --bind "$1" node_modules && shift && exec "$@"';
  const words = ['--mount', 'sh', '-c', mount, 'sh', modules, ...command];
  const PATH = `${join(place, 'node_modules/.bin')}:${process.env['PATH']}`;
  const options = { cwd: place, env: { ...process.env, PATH, ...env } };
  // With a low priority, because a test cluster may be running.
  return (await promisify(execFile)('nice', ['-n', '10', 'unshare', ...words], options)).stdout;
}
