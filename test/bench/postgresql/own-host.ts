// Simulates a host on the test network whose processes see only each other. They all end at once, as in a power cut,
// and also if the process that started them is killed.
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { closeSync, existsSync, openSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import type { Duration } from '@koi/lib/base/time';
import { signalProcess } from '../../daemons/cluster/host-processes.ts';

/** The longest time for a host to start or to end on a busy machine. */
const PATIENCE: Duration = 20_000;
const LOOK_EVERY: Duration = 2;

/**
 * Each boot starts with other process numbers, so that a file left by the last boot does not name a new process:
 * PostgreSQL would take that one for its own server and not start. These are the distance between two boots and the
 * number of different ranges; process numbers may end at 32768.
 */
const numbersPerBoot = 3_000;
const differentBoots = 10;

/** The first process of a host, which also waits for processes whose parent has died. */
const FIRST = `echo "$1" >/proc/sys/kernel/ns_last_pid
mount --bind "$2" /run/postgresql
setpriv --reuid=postgres --regid=postgres --init-groups sh -c "$3" &
sleep infinity &
wait`;

export interface OwnHostOptions {
  /** The command prefix that runs a program on the host's network. */
  readonly enter: readonly string[];
  /** Shell commands to run at boot, as the user postgres. */
  readonly boot: string;
  /** The folder that the processes see as /run/postgresql, where Debian's servers have their sockets. */
  readonly sockets: string;
  /** The log file for all processes. */
  readonly log: string;
}

export class OwnHost {
  readonly #options: OwnHostOptions;
  #boots = 0;
  #first: number | undefined;

  constructor(options: OwnHostOptions) {
    this.#options = options;
  }

  /** Boots the host. */
  start(): void {
    if (this.#first !== undefined) throw new Error('this host runs already');
    const { boot, enter, log, sockets } = this.#options;
    this.#boots += 1;
    const number = (this.#boots % differentBoots) * numbersPerBoot;
    const [command = '', ...parameters] = [
      ...enter,
      'setpriv',
      '--pdeathsig',
      'KILL',
      'unshare',
      '--pid',
      '--ipc',
      '--mount-proc',
      '--fork',
      '--kill-child',
      'sh',
      '-c',
      FIRST,
      'sh',
      String(number),
      sockets,
      boot,
    ];
    const output = openSync(log, 'a');
    const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C.UTF-8' };
    const options: SpawnOptions = { cwd: '/', env, stdio: ['ignore', output, output] };
    const child = spawn(command, parameters, options);
    closeSync(output);
    waitUntil(`a host has started (see ${log})`, () => {
      this.#first = onlyChild(child);
      return this.#first !== undefined;
    });
  }

  /** Kills all processes of the host, and returns when they are gone. */
  kill(): void {
    const first = this.#first;
    if (first === undefined) return;
    this.#first = undefined;
    signalProcess(first, 'SIGKILL');
    // The kernel keeps the first process until no other is left.
    waitUntil('all processes of a host have ended', () => !existsSync(`/proc/${first}`));
  }

  /** The id of the process whose number is the first line of a file. In the file it is numbered as the host sees it. */
  processOf(file: string): number {
    const [number = ''] = readFileSync(file, 'utf8').split('\n');
    const id = this.#processes().find((one) => numberInside(one) === number);
    if (id === undefined) throw new Error(`${file}: no such process runs`);
    return id;
  }

  /** The ids of the processes whose command line matches, with its words separated by spaces. */
  processesLike(command: RegExp): readonly number[] {
    return this.#processes().filter((id) => {
      return command.test((read(`/proc/${id}/cmdline`) ?? '').replaceAll('\0', ' '));
    });
  }

  #processes(): readonly number[] {
    if (this.#first === undefined) return [];
    const own = namespaceOf(this.#first);
    return readdirSync('/proc')
      .filter((name) => /^\d+$/.test(name))
      .map(Number)
      .filter((id) => own !== undefined && namespaceOf(id) === own);
  }
}

function onlyChild({ pid }: ChildProcess): number | undefined {
  const ids = read(`/proc/${pid}/task/${pid}/children`)?.trim();
  return ids === undefined || ids === '' ? undefined : Number(ids);
}

function namespaceOf(id: number): string | undefined {
  try {
    return readlinkSync(`/proc/${id}/ns/pid`);
  } catch {
    return undefined;
  }
}

/** A process's number as seen by the host. */
function numberInside(id: number): string | undefined {
  return /^NSpid:.*\t(\d+)$/m.exec(read(`/proc/${id}/status`) ?? '')?.[1];
}

function read(file: string): string | undefined {
  try {
    return readFileSync(file, 'latin1');
  } catch {
    return undefined;
  }
}

/** Blocks until the condition holds. That takes a moment, in which nothing else is measured. */
function waitUntil(what: string, isSo: () => boolean): void {
  const deadline = performance.now() + PATIENCE;
  const cell = new Int32Array(new SharedArrayBuffer(4));
  while (!isSo()) {
    if (performance.now() > deadline) throw new Error(`waited in vain until ${what}`);
    Atomics.wait(cell, 0, 0, LOOK_EVERY);
  }
}
