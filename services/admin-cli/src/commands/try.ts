// `koi-admin try`: tests a service of this host. The test itself is part of koi-runner, which this command starts.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { configFile } from '../electors/find-elector.ts';
import { EXIT, misused, refused } from '../terminal/command-failure.ts';
import type { Run } from '../terminal/terminal.ts';

/** The possible paths of koi-runner's program: in an installed package, or in a source checkout. */
const PLACES = [
  './koi-runner.js',
  '../../runner/dist/koi-runner.js',
  '../../../runner/dist/koi-runner.js',
];

interface TryOptions {
  readonly dryRun?: boolean;
  readonly group?: string;
  readonly onlyHere?: boolean;
}

/** Runs the test, and passes its output and exit code on. */
export const run: Run<TryOptions> = async (
  session,
  [service = ''],
  { dryRun, group, onlyHere },
) => {
  const { terminal, options } = session;
  if (dryRun && options.output === 'json') throw misused('--dry-run has only text');
  const near = PLACES.map((path) => fileURLToPath(new URL(path, import.meta.url)));
  const program = near.find((path) => existsSync(path));
  if (program === undefined) throw refused('koi-runner is missing: install it on this host');
  const args = [program, 'try', '--config', configFile(session)];
  if (options.output === 'json') args.push('--json');
  if (onlyHere) args.push('--only-here');
  if (dryRun) args.push('--dry-run');
  if (group !== undefined) args.push('--group', group);
  // Detached, so that Ctrl-C reaches the test only through this process. If this process dies, the test sees the end of
  // its input.
  const child = spawn(process.execPath, [...args, '--', service], { detached: true });
  terminal.onInterrupt(() => void child.kill('SIGINT'));
  child.stdout.on('data', (bytes: Buffer) => terminal.out(bytes));
  const [complaint, [code]] = await Promise.all([text(child.stderr), once(child, 'close')]);
  const [reason = '', ...hints] = complaint.trimEnd().split('\n');
  if (code === EXIT.REFUSED && reason !== '') throw refused(reason, ...hints);
  terminal.err(complaint);
  return [EXIT.DONE, EXIT.REFUSED, EXIT.INTERRUPTED].find((known) => known === code) ?? EXIT.FAULT;
};
