// Runs koi-admin or koi-setup inside the test's process, and returns its output and exit code.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer as createTcpServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { KoiCommand } from '@koi/lib/terminal/koi-command';
import { readCommandLine } from '@koi/lib/terminal/run-program';
import type { Screen, Terminal } from '@koi/lib/terminal/terminal';
import type { ExecutionContext } from 'ava';
import { CommanderError } from 'commander';
import {
  describeProgram,
  FORWARDED_COMMANDS,
} from '../../../services/admin-cli/src/command-line/all-commands.ts';
import { run } from '../../../services/admin-cli/src/command-line/read-command.ts';
import { describeSetup, run as runSetup } from '../../../services/setup/src/setup-commands.ts';

/** The result of a run. */
export interface Result {
  readonly exit: number;
  readonly out: string;
  readonly err: string;
}

/** The environment of a run. */
export interface Surroundings {
  readonly env?: Readonly<Record<string, string>>;
  /** The answer to a question; absent: there is no terminal to ask on. */
  readonly typed?: string;
  readonly colour?: boolean;
  /** Whether standard output is a terminal. */
  readonly outIsTerminal?: boolean;
  /** Whether a person waits for the result: both outputs are terminals. */
  readonly watched?: boolean;
  readonly screen?: Screen;
  /** The wall clock, in milliseconds since 1970. */
  readonly wall?: number;
  /** Whether the program is koi-setup. */
  readonly setup?: boolean;
}

/** A run that has not ended. */
export interface Running {
  /** The output so far. */
  readonly printed: { readonly out: string; readonly err: string };
  /** Presses Ctrl-C. */
  interrupt(): void;
  /** Resolves when the text appears in the output. */
  until(text: string): Promise<void>;
  readonly result: Promise<Result>;
}

/** Runs a command line to its end. */
export function koiAdmin(
  args: readonly string[],
  surroundings: Surroundings = {},
): Promise<Result> {
  return startKoiAdmin(args, surroundings).result;
}

/** Runs a command line of koi-setup to its end. */
export function koiSetup(...args: readonly string[]): Promise<Result> {
  return koiAdmin(args, { setup: true });
}

/** Starts a command line. */
export function startKoiAdmin(
  args: readonly string[],
  {
    env = {},
    typed,
    colour = false,
    outIsTerminal = false,
    watched = false,
    screen,
    wall = 0,
    setup = false,
  }: Surroundings = {},
): Running {
  const printed = { out: '', err: '' };
  const interrupts = new Set<() => void>();
  const looking = new Set<() => void>();
  const print = (where: 'out' | 'err') => (content: string | Uint8Array) => {
    printed[where] += Buffer.from(content).toString();
    for (const look of looking) look();
  };
  const exit = (setup ? runSetup : run)(args, {
    out: print('out'),
    err: print('err'),
    env,
    colour,
    outIsTerminal,
    watched,
    screen,
    ask:
      typed === undefined
        ? undefined
        : async (question) => {
            print('err')(`${question}\n`);
            return typed;
          },
    redraw: (text) => print('err')(`\r\u001b[K${text}`),
    onInterrupt: (listener) => void interrupts.add(listener),
    wall: () => wall,
  });
  return {
    printed,
    interrupt: () => {
      for (const listener of interrupts) listener();
    },
    until: (text) =>
      new Promise((resolve, reject) => {
        const look = () => {
          if (!printed.out.includes(text) && !printed.err.includes(text)) return;
          looking.delete(look);
          resolve();
        };
        looking.add(look);
        look();
        const ended = () => reject(new Error(`it ended with ${JSON.stringify(printed)}`));
        exit.then(ended, ended);
      }),
    result: exit.then((code) => ({ exit: code, ...printed })),
  };
}

/** A terminal without input or output. */
export const SILENT: Terminal = {
  out: () => {},
  err: () => {},
  env: {},
  colour: false,
  outIsTerminal: false,
  watched: false,
  screen: undefined,
  ask: undefined,
  redraw: () => {},
  onInterrupt: () => {},
  wall: () => 0,
};

/** The commands of koi-admin, in the order of the help, without those that it passes on. */
export const COMMANDS: readonly KoiCommand[] = describeProgram(SILENT).commands.filter(
  (command) => !FORWARDED_COMMANDS.includes(command.name()),
);

/** The commands that the help of koi-setup lists, without the groups. */
export const SETUP_COMMANDS: readonly KoiCommand[] = describeSetup(SILENT)
  .commands.filter((command) => command.description() !== '')
  .flatMap((command) => (command.commands.length === 0 ? [command] : command.commands));

/** The words of a command: `pki init`. */
export function nameOf(command: KoiCommand): string {
  const group = command.parent?.parent ? `${command.parent.name()} ` : '';
  return `${group}${command.name()}`;
}

/** The names of a command with its aliases. */
export function namesOf(command: KoiCommand): readonly string[] {
  return [nameOf(command), ...command.aliases()];
}

/** Words for all required arguments of a command. */
export function argumentsFor(command: KoiCommand, other: string): readonly string[] {
  const needed = command.registeredArguments.filter(({ required }) => required);
  return needed.map(({ argChoices }) => argChoices?.[0] ?? other);
}

/** The command with the parsed arguments and options; undefined: the line asks for help, or is invalid. */
export function commandLine(args: readonly string[], setup = false): KoiCommand | undefined {
  try {
    return readCommandLine((setup ? describeSetup : describeProgram)(SILENT), args);
  } catch (error) {
    if (error instanceof CommanderError) return undefined;
    throw error;
  }
}

/** Writes a configuration file, which is removed after the test. */
export function writeConfig(t: Pick<ExecutionContext, 'teardown'>, text: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'koi-cli-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'koi.yaml');
  writeFileSync(file, text);
  return file;
}

/** Writes a configuration with these electors, in this order, and a socket that does not exist. */
export function writeElectors(
  t: Pick<ExecutionContext, 'teardown'>,
  ...addresses: readonly string[]
): string {
  const electors = addresses.map(
    (address, index) =>
      `  - { name: ${String.fromCharCode(97 + index)}, address: "${address}", priority: ${9 - index} }`,
  );
  return writeConfig(
    t,
    [
      'cluster: shop',
      'name: a',
      'electors:',
      ...electors,
      'elector: { socket: /nonexistent/e.sock }',
      '',
    ].join('\n'),
  );
}

/** A port that was free a moment ago, so that nobody listens on it. */
export async function freePort(): Promise<number> {
  const server = createTcpServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const port = portOf(server);
  await new Promise((resolve) => server.close(resolve));
  return port;
}

/** The port on which a server listens. */
export function portOf(server: Server): number {
  const address = server.address();
  return typeof address === 'object' && address !== null ? address.port : 0;
}
