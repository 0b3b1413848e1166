// `koi-admin try`: tests a service of this host. The test itself is part of koi-runner, which this command starts.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { EXIT, misused, refused } from '@koi/lib/terminal/command-failure';
import { configFile } from '@koi/lib/terminal/config-choice';
import type { Run } from '@koi/lib/terminal/terminal';
import { findProgram } from '../terminal/other-programs.ts';

interface TryOptions {
  readonly dryRun?: boolean;
  readonly group?: string;
  readonly onlyHere?: boolean;
}

/** Tests a service of this host by running `koi-runner try`, and passes its output and exit code on. */
export const run: Run<TryOptions> = async (
  session,
  [service = ''],
  { dryRun, group, onlyHere },
) => {
  const { terminal, options } = session;
  if (dryRun && options.output === 'json')
    throw misused('--dry-run cannot be combined with -o json');
  const program = findProgram('runner');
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
