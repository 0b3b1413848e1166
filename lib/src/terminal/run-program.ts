// Parses a command line and runs the command.
import { CommanderError } from 'commander';
import type { Names } from './candidates.ts';
import { describeFailure, EXIT, type ExitCode, Failure } from './command-failure.ts';
import { type KoiCommand, readWords } from './koi-command.ts';
import { type GeneralOptions, processTerminal, type Terminal } from './terminal.ts';

/** koi-setup sets this variable to `json`, and reads a `Refusal`. */
export const ERROR_FORMAT = 'KOI_ERROR_FORMAT';

/** Runs one command line, without the program's name, and returns the exit code. Throws only for bugs. */
export async function runProgram(
  program: KoiCommand,
  args: readonly string[],
  terminal: Terminal,
  names?: Names,
): Promise<ExitCode> {
  const failsInJson = terminal.env[ERROR_FORMAT] === 'json';
  // The programs that this one starts print for people.
  delete process.env[ERROR_FORMAT];
  try {
    const [first, second, ...typed] = args;
    // A shell's completion script asks for candidates. The words that follow are an unfinished command line.
    if (first === 'completion' && second === '--words') {
      const { printCandidates } = await import('./candidates.ts');
      await printCandidates(program, typed, terminal, names);
      return EXIT.DONE;
    }
    const command = readCommandLine(program, args);
    const code = await command.load?.();
    const session = { terminal, options: command.opts<GeneralOptions>() };
    // Each command declares the types of its own options.
    return (await code?.run(session, command.args, command.opts() as never)) ?? EXIT.DONE;
  } catch (error) {
    // Commander has printed its error or the help already.
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.DONE : EXIT.USAGE;
    if (!(error instanceof Failure)) throw error;
    const refusal = { error: error.message, hints: error.hints, effect: error.effect };
    terminal.err(
      failsInJson ? `\n${JSON.stringify(refusal)}\n` : describeFailure(error, program.name()),
    );
    return error.exitCode;
  }
}

/** Finds the command, and gives it its arguments and options. Throws if the command line is wrong or asks for help. */
export function readCommandLine(program: KoiCommand, args: readonly string[]): KoiCommand {
  const { command, places } = readWords(program, args);
  // The name comes first, because commander accepts a command's options only after it.
  const name = places.map((place) => args[place] ?? '');
  const others = args.filter((_, place) => !places.includes(place));
  // This option is the program's, and may follow a command all the same.
  const words = args.includes('--version') ? ['--version'] : [...name, ...others];
  program.parse(words, { from: 'user' });
  return command;
}

/** Runs the command line of this process, and exits with its code. */
export function runAsProcess(
  program: string,
  run: (args: readonly string[], terminal: Terminal) => Promise<number>,
): void {
  void run(process.argv.slice(2), processTerminal(program)).then((code) => {
    // Write errors are reported in the next turn of the event loop, and end the process with their own exit code. Exit
    // explicitly after that, because open connections would keep the process running.
    const exit = () => setImmediate(() => process.exit(code));
    // A pipe takes only 64 KiB at once, and an exit would drop the rest.
    if (process.stdout.writableLength === 0) exit();
    else process.stdout.write('', exit);
  });
}
