// Asks dpkg or rpm about a file.
import { hash } from 'node:crypto';
import { readFileSync, realpathSync } from 'node:fs';
import { runProgram } from '../io/programs.ts';

/** Returns the name of the dpkg or rpm package that owns the file, or an empty string if none does. */
export async function packageOf(path: string): Promise<string> {
  const debian = await runProgram('dpkg-query', ['--search', path]);
  if (debian.succeeded) return /^([\w.+-]+)[:,]/m.exec(debian.out)?.[1] ?? '';
  const redHat = await runProgram('rpm', ['-qf', '--queryformat', '%{NAME}\n', path]);
  return redHat.succeeded ? (redHat.out.split('\n')[0] ?? '') : '';
}

/** Whether a configuration file is as its package has shipped it. */
export async function isAsShipped(path: string): Promise<boolean> {
  const real = realpathSync(path);
  const name = await packageOf(real);
  if (name === '') return false;
  const bytes = readFileSync(real);
  // biome-ignore lint/suspicious/noTemplateCurlyInString: dpkg-query expands it.
  const debian = await runProgram('dpkg-query', ['--show', '--showformat=${Conffiles}\n', name]);
  if (debian.succeeded) return debian.out.includes(` ${real} ${hash('md5', bytes)}`);
  const { out } = await runProgram('rpm', ['-qc', '--dump', name]);
  const listed = out.split('\n').find((line) => line.startsWith(`${real} `));
  return listed?.split(' ')[3] === hash('sha256', bytes);
}
