// Keeps wrappers waiting in the cgroup of each service, so that a script starts at once and costs little. Entering
// a cgroup takes the kernel 10 to 30 ms on an idle host, and starting a process takes Node as much processor time as
// ten short scripts. A demotion does not have that time.
import { type ChildProcess, spawn } from 'node:child_process';
import type { Duration } from '@koi/lib/base/time';
import { besideDeadman } from '../process/deadman-program.ts';
import {
  findLiving,
  findScripts,
  livingMembers,
  type ProcessIdentity,
  readProcess,
} from '../process/living-process.ts';
import type { ProcessTrees } from '../process/process-tree.ts';
import { readText } from '../process/text-file.ts';
import { restoreWrapper } from './script-wrapper.ts';
import { wrapperTexts } from './wrapper-files.ts';

/** The pause between two wrappers that are started in advance, because each blocks the event loop for milliseconds. */
const SPACING: Duration = 20;

/** Gets the exit code or the signal of the wrapper, if that has ended. */
type WrapperCallback = (code?: number | null, signal?: NodeJS.Signals | null) => void;

/** A process that runs one script after the other. */
export class Wrapper {
  /** It leads its own process group. */
  readonly identity: ProcessIdentity;
  /**
   * A wrapper for urgent scripts keeps the real-time priority of koi-runner. The others give it up, and would need
   * another program to get it back, which takes too long on a busy host.
   */
  readonly isUrgent: boolean;
  readonly end: Promise<void>;
  /** The processes of its service that are known to be in other groups. */
  others: ReadonlySet<number> = new Set();
  readonly #child: ChildProcess;
  /** The callbacks for the next lines of the wrapper's output, in order. */
  #callbacks: WrapperCallback[] = [];

  /** Throws if no process can be started. */
  constructor(file: string, entrance: string, service: string, isUrgent: boolean) {
    this.isUrgent = isUrgent;
    // If its input is a socket, bash reads .bashrc unless told otherwise.
    const words = ['--norc', '-c', wrapperTexts().freshStart, '/bin/sh', file, entrance, service];
    if (isUrgent) words.push(besideDeadman('koi-reaper'));
    this.#child = spawn('/bin/bash', words, {
      // The script's environment is in its order.
      env: { KOI_OPEN_FILES: process.env['KOI_OPEN_FILES'] },
      cwd: '/',
      // In its own process group, so that everything in it can be ended together.
      detached: true,
      stdio: ['pipe', 'pipe', 'ignore'],
    });
    this.#child.stdout?.on('data', (lines: Buffer) => {
      for (const _ of lines) this.#callbacks.shift()?.();
    });
    // Any failure shows in how it ends.
    for (const part of [this.#child, this.#child.stdin, this.#child.stdout])
      part?.on('error', () => {});
    this.end = new Promise((resolve) => {
      this.#child.once('exit', (code, signal) => {
        resolve();
        this.#callbacks.at(-1)?.(code, signal);
      });
    });
    const { pid } = this.#child;
    if (pid === undefined) throw new Error('/bin/bash cannot be started');
    this.identity = { pid, start: readProcess(pid)?.start ?? '' };
  }

  get isAlive(): boolean {
    return findLiving(this.identity) !== undefined;
  }

  /** Runs the script of an order. */
  run(directory: string, onBegun: () => void, onEnded: WrapperCallback): void {
    this.#callbacks = [onBegun, onEnded];
    this.#child.stdin?.write(`${this.isUrgent ? 'urgent' : 'usual'} ${directory}\n`);
  }

  dismiss(): void {
    this.#child.stdin?.destroy();
    this.#child.kill('SIGKILL');
  }

  /** Lets this process end before the wrapper does. */
  leave(): void {
    this.#child.stdin?.destroy();
    this.#child.stdout?.destroy();
    this.#child.unref();
  }
}

export class WrapperPool {
  readonly #file: string;
  readonly #trees: Pick<ProcessTrees, 'entranceOf' | 'processesOf'>;
  /** The waiting wrappers, by service. */
  readonly #usual = new Map<string, Wrapper>();
  readonly #urgent = new Map<string, Wrapper>();
  #preparing: NodeJS.Timeout | undefined;

  /** `file`: the path of the wrapper script. */
  constructor(file: string, trees: Pick<ProcessTrees, 'entranceOf' | 'processesOf'>) {
    this.#file = file;
    this.#trees = trees;
  }

  /** Starts the missing wrappers for urgent scripts, one after the other. */
  prepare(services: readonly string[]): void {
    clearTimeout(this.#preparing);
    const service = services.find((name) => !this.#urgent.has(name));
    if (service === undefined) return;
    try {
      this.#urgent.set(service, this.#start(service, true));
    } catch {
      // Then a script starts later. If starting a process fails then too, that is reported.
      return;
    }
    this.#preparing = setTimeout(() => this.prepare(services), SPACING).unref();
  }

  /** Returns a waiting wrapper of a service, or a new one. Throws if no process can be started. */
  take(service: string, isUrgent: boolean): Wrapper {
    const waiting = isUrgent ? this.#urgent : this.#usual;
    const wrapper = waiting.get(service);
    waiting.delete(service);
    // It may have been killed a moment ago.
    return wrapper?.isAlive === true ? wrapper : this.#start(service, isUrgent);
  }

  /**
   * Keeps a wrapper for the next script of its service. Returns false if another one waits already, or if the last
   * script has left processes in the wrapper's group: they must not end with a later script.
   */
  keep(service: string, wrapper: Wrapper): boolean {
    const waiting = wrapper.isUrgent ? this.#urgent : this.#usual;
    if (waiting.has(service)) return false;
    const { pid } = wrapper.identity;
    const processes = this.#trees.processesOf(service);
    const unknown = processes.filter((id) => id !== pid && !wrapper.others.has(id));
    if (livingMembers(pid, () => unknown).length > 0) return false;
    wrapper.others = new Set(processes);
    waiting.set(service, wrapper);
    return true;
  }

  /** Kills the waiting wrappers of a service. */
  dismiss(service: string): void {
    for (const waiting of [this.#usual, this.#urgent]) {
      waiting.get(service)?.dismiss();
      waiting.delete(service);
    }
  }

  /** Lets go of the waiting wrappers without killing them. They end together with this process. */
  leave(): void {
    for (const wrapper of this.#end()) wrapper.leave();
  }

  /** Kills all waiting wrappers, and waits until they are gone. */
  async close(): Promise<void> {
    const wrappers = this.#end();
    for (const wrapper of wrappers) wrapper.dismiss();
    await Promise.all(wrappers.map(({ end }) => end));
  }

  /** Asks the kernel for the wrappers that are running a script. Call it before this pool has run any. */
  findBusy(): readonly ProcessIdentity[] {
    return findScripts('sh', this.#file).filter(
      ({ pid, group }) => pid === group && readText(`/proc/${pid}/task/${pid}/children`) !== '',
    );
  }

  #start(service: string, isUrgent: boolean): Wrapper {
    restoreWrapper(this.#file);
    return new Wrapper(this.#file, this.#trees.entranceOf(service), service, isUrgent);
  }

  /** Empties the pool, and returns its wrappers. */
  #end(): readonly Wrapper[] {
    clearTimeout(this.#preparing);
    const wrappers = [...this.#usual.values(), ...this.#urgent.values()];
    this.#usual.clear();
    this.#urgent.clear();
    return wrappers;
  }
}
