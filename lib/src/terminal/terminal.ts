// What every command gets when it runs: its options, and a terminal with standard streams, colours, keys and signals.
// Tests pass their own.
import { writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { createLogUpdate } from 'log-update';
import type { Duration, WallTime } from '../base/time.ts';
import { describeFailure, EXIT, type ExitCode, refused } from './command-failure.ts';

/** The options that most commands have. */
export interface GeneralOptions {
  /** The path from the command line; undefined: not given. */
  readonly config?: string | undefined;
  /** host:port, or unix:/path. Only this elector is asked. */
  readonly elector?: string | undefined;
  /** The limit for the whole command; undefined: each kind of command has its own. */
  readonly timeout?: Duration;
  readonly output: 'text' | 'wide' | 'json';
}

/** The context of one run of a command. */
export interface CommandRun {
  readonly terminal: Terminal;
  readonly options: GeneralOptions;
}

/**
 * A command's code. `args`: the words after its name. `options`: its own options, by name in camelCase. The exit code
 * is 0 unless the function returns another one.
 */
export type Run<Options = unknown> = (
  session: CommandRun,
  args: readonly string[],
  options: Options,
) => Promise<ExitCode | undefined>;

/** A full-screen terminal window. */
export interface Screen {
  size(): { readonly columns: number; readonly rows: number };
  write(text: string): void;
  /** Reports each typed key and each change of size, until the returned function is called. */
  listen(handlers: { key(key: string): void; resized(): void }): () => void;
}

/** Everything outside the process that a command reads or writes directly. */
export interface Terminal {
  /** Writes an answer to standard output. */
  out(content: string | Uint8Array): void;
  /** Writes everything else to standard error. */
  err(text: string): void;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Whether answers are coloured: only on a terminal, unless NO_COLOR or TERM=dumb is set. */
  readonly colour: boolean;
  /** Whether standard output is a terminal, with or without colours. */
  readonly outIsTerminal: boolean;
  /** Whether a person waits for the result: both outputs are terminals. */
  readonly watched: boolean;
  /** For full-screen views; undefined: this is not an interactive terminal. */
  readonly screen: Screen | undefined;
  /** Asks a question and returns the typed answer, or `usual` for a bare Enter; undefined: nobody can answer. */
  readonly ask: ((question: string, usual?: string) => Promise<string>) | undefined;
  /** Draws a line on standard error in place of the last one; an empty text erases it. Only if `watched`. */
  redraw(text: string): void;
  /** Calls the listener at Ctrl-C or SIGTERM, instead of ending the process. */
  onInterrupt(listener: () => void): void;
  /** The wall clock, for times like "ten minutes ago". */
  wall(): WallTime;
}

/**
 * Returns the `Terminal` for this process's standard streams, and makes write errors end the process. Any value of
 * NO_COLOR that is not empty turns colours off (https://no-color.org).
 */
export function processTerminal(program: string): Terminal {
  const { stdout, stderr, env } = process;
  const { NO_COLOR = '', TERM = '' } = env;
  // Opening process.stdin would take longer than asking by file descriptor.
  const typing = isatty(0);
  const able = TERM !== 'dumb';
  for (const stream of [stdout, stderr])
    stream.on('error', (error) => reportWriteError(error, program));
  const update = createLogUpdate(stderr, { showCursor: true });
  return {
    out: (content) => void stdout.write(content),
    err: (text) => void stderr.write(text),
    env,
    colour: stdout.isTTY && NO_COLOR === '' && able,
    outIsTerminal: stdout.isTTY === true,
    watched: stdout.isTTY && stderr.isTTY,
    screen: typing && stdout.isTTY && able ? processScreen() : undefined,
    ask: typing && stderr.isTTY ? askPerson : undefined,
    redraw: (text) => (text === '' ? update.clear() : update(text)),
    onInterrupt: (listener) => void process.on('SIGINT', listener).on('SIGTERM', listener),
    wall: () => Date.now(),
  };
}

/**
 * Ignores SIGHUP and write errors from now on, so that this process survives the loss of its terminal, as after a
 * broken ssh connection. Its output is lost then.
 */
export function outlastTerminal(): void {
  process.on('SIGHUP', () => {});
  for (const stream of [process.stdout, process.stderr])
    stream.removeAllListeners('error').on('error', () => {});
}

/**
 * Ends the process after a write error, and reports it. A closed pipe, as in `koi-admin events | head`, ends it
 * silently.
 */
function reportWriteError(error: NodeJS.ErrnoException, program: string): void {
  if (error.code === 'EPIPE') process.exit();
  try {
    writeSync(2, describeFailure(refused(`cannot write the output: ${error.message}`), program));
  } finally {
    process.exit(EXIT.REFUSED);
  }
}

function processScreen(): Screen {
  const { stdin, stdout } = process;
  return {
    // Some terminals do not report their size.
    size: () => ({ columns: stdout.columns || 80, rows: stdout.rows || 24 }),
    write: (text) => void stdout.write(text),
    listen({ key, resized }) {
      const typed = (bytes: Buffer) => key(bytes.toString());
      stdin.setRawMode(true);
      stdin.on('data', typed).resume();
      stdout.on('resize', resized);
      return () => {
        stdout.off('resize', resized);
        stdin.off('data', typed).pause();
        stdin.setRawMode(false);
      };
    },
  };
}

/** Asks on the terminal, and returns the answer. The question's last line is the prompt. Ctrl-C is an empty answer. */
async function askPerson(question: string, usual = ''): Promise<string> {
  const { default: input } = await import('@inquirer/input');
  const lines = question.split('\n');
  const message = lines.pop()?.trim() ?? '';
  for (const line of lines) process.stderr.write(`${line}\n`);
  return await input({ message, default: usual }, { output: process.stderr }).catch((error) =>
    error instanceof Error && error.name === 'ExitPromptError' ? '' : Promise.reject(error),
  );
}
