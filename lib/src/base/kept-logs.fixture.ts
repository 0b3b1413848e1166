// Keeps the logs of a test's hosts before their files are removed. A harness cannot know whether its test will fail, so
// it always keeps them. ava.config.js deletes those of the test files that have passed.
import type { ChildProcess } from 'node:child_process';
import { appendFileSync, copyFileSync, globSync, mkdirSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';

/** The environment variable with the directory for this process's logs. Without it, nothing is kept. */
export const KEPT_LOGS = 'KOI_TEST_LOGS';

/** Keeps the files below a directory that match a pattern, under that directory's name. */
export function keepLogs(directory: string, patterns: readonly string[] = ['**/*.log']): void {
  for (const entry of globSync(patterns, { cwd: directory, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const log = join(entry.parentPath, entry.name);
    keep(join(basename(directory), relative(directory, log)), (path) => copyFileSync(log, path));
  }
}

/** Keeps output that is in no file, such as a journal. Text with the same name is appended. */
export function keepText(name: string, text: string): void {
  keep(name, (path) => appendFileSync(path, text));
}

/** Keeps all that a process writes to its pipes. Call it in the same turn as other readers, which would miss text. */
export function keepOutput(program: string, { pid, stdout, stderr }: ChildProcess): void {
  for (const pipe of [stdout, stderr])
    pipe?.on('data', (data) => keepText(`${program}-${pid}.log`, String(data)));
}

function keep(name: string, write: (path: string) => void): void {
  const kept = process.env[KEPT_LOGS];
  if (kept === undefined) return;
  const path = join(kept, name);
  try {
    mkdirSync(dirname(path), { recursive: true });
    write(path);
  } catch (error) {
    // The caller still has to remove its hosts.
    process.emitWarning(`cannot keep ${name}: ${error}`);
  }
}
