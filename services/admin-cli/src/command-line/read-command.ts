// Runs a command line of koi-admin. Two of its commands belong to koi-setup, which gets their lines unchanged.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describeFailure, EXIT, misused, refused } from '@koi/lib/terminal/command-failure';
import { readWords } from '@koi/lib/terminal/koi-command';
import { runProgram } from '@koi/lib/terminal/run-program';
import type { Terminal } from '@koi/lib/terminal/terminal';
import { findProgram } from '../terminal/other-programs.ts';
import { describeProgram, FORWARDED_COMMANDS } from './all-commands.ts';

const PROMOTE = 'to make another host the master, run `koi-admin promote HOST`';

/** The commands that people know from other cluster managers, and what to type instead. */
const FOREIGN_COMMAND_HINTS: ReadonlyMap<string, readonly string[]> = new Map([
  ['switchover', [PROMOTE]],
  [
    'failover',
    [PROMOTE, 'if the master is down and no host takes over, run `koi-admin why` to see the cause'],
  ],
]);

/** Runs one command line, without the program's name, and returns the exit code. Throws only for bugs. */
export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const program = describeProgram(terminal);
  const isCompletion = args[0] === 'completion' && args[1] === '--words';
  const typed = isCompletion ? args.slice(2, -1) : args.slice(args[0] === 'help' ? 1 : 0);
  const { command, operands } = readWords(program, typed);
  if (FORWARDED_COMMANDS.includes(command.name())) return await runSetup(args, terminal);
  const [word = ''] = command === program && !isCompletion ? operands : [];
  const hints = FOREIGN_COMMAND_HINTS.get(word);
  if (hints !== undefined) {
    terminal.err(describeFailure(misused(`unknown command '${word}'`, ...hints)));
    return EXIT.USAGE;
  }
  return await runProgram(program, args, terminal, async (...asked) =>
    (await import('./completion.ts')).namesFor(...asked),
  );
}

/** Runs koi-setup with the same arguments, and returns its exit code. */
async function runSetup(args: readonly string[], terminal: Terminal): Promise<number> {
  const file = findProgram('setup');
  if (file === undefined) {
    terminal.err(describeFailure(refused('koi-setup is missing: reinstall koi')));
    return EXIT.REFUSED;
  }
  const child = spawn(process.execPath, [file, ...args], { stdio: 'inherit' });
  terminal.onInterrupt(() => void child.kill('SIGINT'));
  const [code] = await once(child, 'exit');
  return code ?? EXIT.INTERRUPTED;
}
