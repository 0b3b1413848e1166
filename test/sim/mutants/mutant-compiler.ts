// Checks the types of a mutant, in a temporary copy of the sources. Installed packages are linked. koi's own packages
// are copied, because links would lead to the unchanged code.
import { spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ROOT, type Sources } from './mutant-sources.ts';

const TOP = fileURLToPath(ROOT);

/** The files that the type check needs. */
const COPIED = [
  'examples',
  'gen',
  'lib',
  'packaging',
  'services',
  'test',
  'package.json',
  'tsconfig.json',
  'tsconfig.base.json',
];

/** The longest time for the type check, in milliseconds. */
const CHECK_MAX = 240_000;

/** Returns the first type error in the changed sources; undefined if there is none. */
export function typeErrorIn(sources: Sources): string | undefined {
  const copy = mkdtempSync(join(tmpdir(), 'koi-mutant-'));
  try {
    copySources(copy);
    for (const [file, source] of sources) writeFileSync(join(copy, file), source);
    const compiler = join(copy, 'node_modules/typescript/bin/tsc');
    // A mutant may leave variables unused.
    const lenient = ['--noUnusedLocals', 'false', '--noUnusedParameters', 'false'];
    const args = [compiler, '-p', 'tsconfig.json', ...lenient];
    const options = { cwd: copy, timeout: CHECK_MAX, encoding: 'utf8' } as const;
    const { status, stdout, stderr, error } = spawnSync(process.execPath, args, options);
    if (error !== undefined) throw error;
    return status === 0 ? undefined : `${stdout}${stderr}`.split('\n')[0];
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

function copySources(copy: string): void {
  const filter = (path: string) => !/(^|\/)(node_modules|dist)(\/|$)/.test(relative(TOP, path));
  for (const name of COPIED) cpSync(join(TOP, name), join(copy, name), { recursive: true, filter });
  const [installed, linked] = [join(TOP, 'node_modules'), join(copy, 'node_modules')];
  mkdirSync(join(linked, '@koi'), { recursive: true });
  for (const name of readdirSync(installed)) {
    if (name !== '@koi') symlinkSync(join(installed, name), join(linked, name));
  }
  // npm's links to koi's packages are relative, so the same links lead into the copy.
  for (const name of readdirSync(join(installed, '@koi'))) {
    symlinkSync(readlinkSync(join(installed, '@koi', name)), join(linked, '@koi', name));
  }
}
