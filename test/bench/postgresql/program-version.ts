// Asks a program for its version, so that a measurement can name what it has measured.
import { execFileSync } from 'node:child_process';

export function programVersion(program: string, ...words: readonly string[]): string {
  const printed = execFileSync(program, [...words, '--version'], { encoding: 'utf8' });
  return /\d+(\.\d+)+/.exec(printed)?.[0] ?? printed.trim();
}
