// Receives the output of scripts through one FIFO for each service and action, and logs it with both names. A pipe
// would break at the end of koi-runner, and end the daemons that a script has left running. A FIFO waits for its next
// reader.
import { spawnSync } from 'node:child_process';
import { closeSync, constants, existsSync, openSync, readlinkSync } from 'node:fs';
import { Socket } from 'node:net';
import { dirname, join } from 'node:path';
import { StringDecoder } from 'node:string_decoder';
import { GONE, unless } from '@koi/lib/base/files';
import { ACTIONS } from '@koi/lib/base/service-action';
import type { Duration } from '@koi/lib/base/time';
import type { SentenceLog } from '@koi/lib/log/log-throttle';
import type { Action } from '../../core/facts/service-definition.ts';
import { fileNameOf, makeDirectory } from '../process/text-file.ts';

/** Characters kept of each line that a script prints. */
export const LINE_MAX = 4_096;

/** Lines of one output that are logged in a second. */
export const LINES_PER_SECOND = 200;

/** How many lines are kept with a failure, and how much of each. */
const LAST_LINES = 3;
const LAST_LINE_MAX = 300;

const SECOND: Duration = 1_000;

/** After this many bytes within a second, an output is read more slowly, so that a flood leaves koi-runner its time. */
const FLOOD = 1_048_576;

/** The pause after each read during a flood. Up to 64 KiB are read at once. */
const FLOOD_PAUSE: Duration = 3;

/** Logs an output line by line. Long lines are cut, and lines above a rate are only counted. */
export class ScriptOutput {
  readonly #say: (line: string) => void;
  readonly #decoder = new StringDecoder();
  /** The beginning of the current line, with one character more than is logged, which shows whether it must be cut. */
  #rest = '';
  #lines = 0;
  #bytes = 0;
  #second: NodeJS.Timeout | undefined;

  constructor(say: (line: string) => void) {
    this.#say = say;
  }

  get floods(): boolean {
    return this.#bytes > FLOOD;
  }

  /** Whether the last line lacks its end so far. */
  get isInLine(): boolean {
    return this.#rest !== '';
  }

  take(chunk: Buffer): void {
    this.#second ??= setTimeout(() => this.close(), SECOND).unref();
    this.#bytes += chunk.length;
    const lines = `${this.#rest}${this.#decoder.write(chunk)}`.split('\n');
    this.#rest = lines.pop()?.slice(0, LINE_MAX + 1) ?? '';
    for (const line of lines.slice(0, Math.max(0, LINES_PER_SECOND - this.#lines))) {
      this.#say(line.length > LINE_MAX ? `${line.slice(0, LINE_MAX)} … (cut)` : line);
    }
    this.#lines += lines.length;
  }

  /** Called when no writer is left. Logs a last line without a line end. */
  end(): void {
    if (this.isInLine) this.take(Buffer.from('\n'));
  }

  /** Ends the current second: logs how many of its lines were dropped. */
  close(): void {
    clearTimeout(this.#second);
    const dropped = this.#lines - LINES_PER_SECOND;
    this.#second = undefined;
    this.#lines = 0;
    this.#bytes = 0;
    if (dropped <= 0) return;
    this.#say(`… (${dropped} more lines dropped: at most ${LINES_PER_SECOND} a second are logged)`);
  }
}

/** The outputs of all services. */
export class ServiceOutput {
  readonly #directory: string;
  readonly #log: Pick<SentenceLog, 'info'>;
  /** The open FIFOs, by path. */
  readonly #sockets = new Map<string, Socket>();
  /** The open FIFOs that somebody has removed. Daemons still write to them, and would block without a reader. */
  readonly #removed = new Set<Socket>();
  readonly #outputs = new Map<string, ScriptOutput>();
  /** The last lines, by path. */
  readonly #last = new Map<string, readonly string[]>();

  constructor(directory: string, log: Pick<SentenceLog, 'info'>) {
    this.#directory = directory;
    this.#log = log;
    makeDirectory(directory);
  }

  /** Returns the FIFO of a script. It exists from now on, and is read. */
  fifoOf(service: string, action: Action): string {
    const path = this.#pathOf(service, action);
    const isThere = existsSync(path);
    if (isThere && this.#sockets.has(path)) return path;
    if (!isThere) makeFifos([path]);
    const removed = this.#sockets.get(path);
    if (removed !== undefined) this.#removed.add(removed);
    this.#sockets.set(path, this.#read(path, action, this.#newOutput(service, action)));
    return path;
  }

  /** Reads the removed FIFOs to which these processes of a service still write, by way of their open files. */
  recover(service: string, processes: readonly number[]): void {
    const byLink = new Map(ACTIONS.map((one) => [`${this.#pathOf(service, one)} (deleted)`, one]));
    for (const output of processes.map((pid) => `/proc/${pid}/fd/1`)) {
      unless([...GONE, 'EACCES', 'ESRCH'], () => {
        const action = byLink.get(readlinkSync(output));
        if (action === undefined) return;
        const log = new ScriptOutput((line) => this.#log.info(line, { service, action }));
        this.#removed.add(this.#read(output, action, log));
      });
    }
  }

  /** Logs a text of a resident agent as if the script had printed it, even if that script has never run. */
  say(service: string, action: Action, text: string): void {
    const output = this.#outputs.get(this.#pathOf(service, action));
    (output ?? this.#newOutput(service, action)).take(Buffer.from(`${text}\n`));
  }

  #newOutput(service: string, action: Action): ScriptOutput {
    const path = this.#pathOf(service, action);
    const output = new ScriptOutput((line) => {
      this.#log.info(line, { service, action });
      if (line.trim() !== '')
        this.#last.set(path, [...(this.#last.get(path) ?? []), line].slice(-LAST_LINES));
    });
    this.#outputs.set(path, output);
    return output;
  }

  /** The last lines of a script since this was last called, for the record of its failure. */
  takeLast(service: string, action: Action): string {
    const path = this.#pathOf(service, action);
    const lines = this.#last.get(path) ?? [];
    this.#last.delete(path);
    return lines.map((line) => line.slice(0, LAST_LINE_MAX)).join('\n');
  }

  /** Creates the FIFOs of new services, all at once, because starting a program takes milliseconds. */
  add(services: readonly string[]): void {
    const missing: string[] = [];
    for (const service of services) {
      for (const action of ACTIONS) {
        const path = this.#pathOf(service, action);
        // Daemons of an earlier process may still write to it.
        if (existsSync(path)) this.fifoOf(service, action);
        else missing.push(path);
      }
    }
    if (missing.length > 0) makeFifos(missing);
  }

  /** Stops reading. Writers do not notice that until the FIFO is full. */
  close(): void {
    for (const socket of [...this.#sockets.values(), ...this.#removed]) socket.destroy();
    this.#sockets.clear();
  }

  #pathOf(service: string, action: Action): string {
    return join(this.#directory, `${fileNameOf(service)}.${action}`);
  }

  #read(path: string, action: Action, output: ScriptOutput): Socket {
    const { O_NONBLOCK, O_RDONLY, O_WRONLY } = constants;
    const fd = openSync(path, O_RDONLY | O_NONBLOCK);
    // Late output does not keep this program running.
    const socket = new Socket({ fd, readable: true, writable: false }).unref();
    // While this process is a writer too, the FIFO does not end after each status, and need not be opened again. Its
    // end only matters for an unfinished line.
    const writers = action === 'status' ? [openSync(path, O_WRONLY | O_NONBLOCK)] : [];
    const allowEnd = () => writers.splice(0).map(closeSync);
    socket.once('close', allowEnd);
    socket.on('data', (chunk: Buffer) => {
      output.take(chunk);
      if (output.isInLine) allowEnd();
      if (!output.floods) return;
      // Meanwhile the writers wait.
      socket.pause();
      setTimeout(() => socket.resume(), FLOOD_PAUSE).unref();
    });
    // A FIFO does not break. It ends when no process has it open for writing.
    socket.on('error', () => {});
    socket.once('end', () => {
      output.end();
      if (this.#removed.delete(socket)) return;
      // The FIFO must be opened again before it is closed here. If no process has it open, output of the next
      // script is lost.
      if (existsSync(path)) this.#sockets.set(path, this.#read(path, action, output));
      else this.#sockets.delete(path);
    });
    return socket;
  }
}

/** Creates FIFOs with mode 600, and throws if that fails. It runs mkfifo, since Node has no function for this. */
export function makeFifos(paths: readonly string[]): void {
  for (const directory of new Set(paths.map(dirname))) makeDirectory(directory);
  const { error, stderr } = spawnSync('mkfifo', ['-m', '600', ...paths], { encoding: 'utf8' });
  if (error !== undefined) throw new Error(`cannot run mkfifo: ${error.message}`);
  if (stderr !== '') throw new Error(stderr.trim());
}
