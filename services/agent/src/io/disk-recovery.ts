// Remembers that a server has died of an I/O error, until that operation has worked again. Such a server often starts
// and follows, and koi's test write succeeds, although its next flush would fail like the last one.
import { constants, existsSync } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import type { Duration, Instant } from '@koi/lib/base/time';
import type { Invocation } from '../core/facts/invocation.ts';
import {
  type DiskErrorFacts,
  diskErrorCheck,
  failedOperation,
  UNKNOWN_CAUSE,
} from '../core/rules/disk-errors.ts';
import type { CommonSnapshot } from '../core/synchronous/facts/snapshot.ts';
import type { Agent } from './database.ts';
import { rareTextOf, removeDurably, replaceDurably } from './owned-files.ts';
import { outputOf } from './programs.ts';
import { now, waitAtMost } from './waiting.ts';

/** The file in the data directory that has the host's name and the error. A copy may bring another host's along. */
export const FAULT_FILE = 'koi.fault';

/** So many bytes at the end of the server's log are searched. */
const LOG_END = 262_144;

/** How long an observation waits for the log, whose disk may hang. */
const READ_MAX: Duration = 200;

/** The interval between two looks at the log of a running server. */
const READ_EVERY: Duration = 4_000;

/** The first and the longest pause after a failed flush, which may have crashed the server again. */
const PAUSE_MIN: Duration = 10_000;
const PAUSE_MAX: Duration = 300_000;

/** How long a server may take to write all its data. */
export const FLUSH_MAX: Duration = 600_000;

/** An I/O error in a server's log. */
export interface LoggedError {
  /** The message, without anything that may be secret. */
  readonly text: string;
  /** What tells it from an earlier error with the same message, such as the line with its time. */
  readonly identity?: string;
}

/** What a database contributes. */
export interface RecoveringServer {
  /** The data directory, the log if there is one that koi can read, and the name of koi's note among the data. */
  places(): { readonly data: string; readonly log: string | undefined; readonly note: string };
  /** Whether its main process may survive a crash, and start the others again. */
  readonly restartsItself?: true;
  /** Returns the last I/O error since the server's last start. `isRunning`: only one that has crashed it counts. */
  errorIn(log: string, isRunning: boolean): LoggedError | undefined;
  /** Whether an I/O error could end the server without a line that `errorIn` finds. `log`: empty if there is none. */
  hidesErrors?(log: string): boolean;
  /** Makes the server write and sync its data. Rejects unless it has done so. */
  flush(): Promise<void>;
}

/**
 * - absent: the data are not koi's, or a repair is changing them.
 * - discarded: a copy will replace them.
 * - stopped, running: so is the server.
 * - ready: it runs, and could flush.
 */
export type DataState = 'absent' | 'discarded' | 'stopped' | 'running' | 'ready';

interface Fault {
  readonly error: string;
  /** Why the last attempt to repeat the operation has failed. */
  trouble?: string;
}

export class DiskRecovery {
  readonly #agent: Agent;
  readonly #server: RecoveringServer;
  #fault: Fault | undefined;
  #state: DataState = 'absent';
  #hasReadNote = false;
  /** The log's size and time at the last look, and the error that it had. */
  #log: { readonly stamp: string; readonly error: LoggedError | undefined } | undefined;
  #readAt: Instant = Number.NEGATIVE_INFINITY;
  #reading: Promise<void> | undefined;
  /** Whether the server has exited by itself, and its log has not been searched since. */
  #hasExited = false;
  /** Whether the present call has observed the server yet. Its steps may stop the server afterwards. */
  #hasObserved = false;
  #isWorking = false;
  #nextAttempt: Instant = 0;
  #pause = PAUSE_MIN;

  constructor(agent: Agent, server: RecoveringServer) {
    this.#agent = agent;
    this.#server = server;
  }

  /** Returns the check for a snapshot, and for a stopped server the I/O error that has ended it. */
  async observe(
    state: DataState,
    invocation: Invocation,
    isThorough: boolean,
  ): Promise<DiskErrorFacts> {
    const wasRunning = this.#state === 'running' || this.#state === 'ready';
    const isUnasked =
      invocation.action === 'status' && (invocation.isPromoted || !this.#hasObserved);
    if (state === 'stopped' && wasRunning && isUnasked) this.#hasExited = true;
    this.#state = state;
    this.#hasObserved = true;
    // Clients wait for these calls.
    if (state === 'absent' || ['demote', 'stop'].includes(invocation.action)) return {};
    const isDue = isThorough && !invocation.isSealing && now() - this.#readAt >= READ_EVERY;
    if (!this.#hasReadNote) this.#readNote(invocation.host);
    if (state === 'stopped' || state === 'discarded' || isDue)
      await waitAtMost(READ_MAX, this.#readLog(), () => {});
    if (state === 'discarded') this.#fault = undefined;
    const fault = this.#fault;
    const diskError = state === 'stopped' ? this.#log?.error?.text : undefined;
    return {
      diskChecks: fault ? [diskErrorCheck(fault.error, fault.trouble, invocation, now())] : [],
      ...(diskError !== undefined && { diskError }),
    };
  }

  /**
   * Stores the error, and tries the operation again. Only a call may start that (A5), and it need not wait. Never
   * rejects: the check reports a failure.
   */
  async tend({ action, host, isSealing }: Invocation): Promise<void> {
    this.#hasObserved = false;
    const fault = this.#fault;
    if (fault === undefined || this.#isWorking || this.#state === 'absent') return;
    const mayTry = action === 'status' && !isSealing && this.#state === 'ready';
    this.#isWorking = true;
    try {
      await this.#writeNote(`${host}\n${fault.error}\n`);
      if (mayTry && now() >= this.#nextAttempt) await this.#attempt(fault);
    } catch (error) {
      fault.trouble = messageOf(error);
    } finally {
      this.#isWorking = false;
    }
  }

  get #note(): string {
    const { data, note } = this.#server.places();
    return join(data, note);
  }

  #readNote(host: string): void {
    const [owner, error] = rareTextOf(this.#note)?.split('\n') ?? [];
    if (owner === host && error) this.#fault ??= { error };
    this.#hasReadNote = true;
  }

  /** A rewind removes the note, so each call looks for it. */
  async #writeNote(text: string): Promise<void> {
    if (rareTextOf(this.#note) !== text) await replaceDurably(this.#note, text);
  }

  #readLog(): Promise<void> {
    this.#readAt = now();
    this.#reading ??= this.#searchLog(this.#state !== 'stopped' && this.#state !== 'discarded')
      .catch((error) => {
        const text = `koi cannot search the server's log for I/O errors: ${messageOf(error)}`;
        if (this.#log?.stamp !== text) this.#agent.log(text);
        this.#log = { stamp: text, error: undefined };
      })
      .finally(() => {
        this.#reading = undefined;
      });
    return this.#reading;
  }

  async #searchLog(isRunning: boolean): Promise<void> {
    if (isRunning && !this.#server.restartsItself) return;
    const { log } = this.#server.places();
    const found = log !== undefined && existsSync(log) ? await stat(log) : undefined;
    if (log === undefined || !found?.isFile()) return this.#noteExit('');
    const stamp = `${found.size} ${found.mtimeMs} ${isRunning}`;
    if (stamp === this.#log?.stamp && !this.#hasExited) return;
    await using handle = await open(log);
    const position = Math.max(0, found.size - LOG_END);
    const { buffer, bytesRead } = await handle.read({ buffer: Buffer.alloc(LOG_END), position });
    const text = buffer.toString('latin1', 0, bytesRead);
    // The first line may be the rest of a statement.
    const error = this.#server.errorIn(position > 0 ? text.replace(/^.*/, '') : text, isRunning);
    const known = this.#log?.error?.identity;
    this.#log = { stamp, error };
    this.#noteExit(text);
    if (error === undefined || (known !== undefined && error.identity === known)) return;
    this.#fault = { error: error.text };
  }

  /** Without a log that would show an I/O error, any exit may have been one. */
  #noteExit(log: string): void {
    if (this.#hasExited && this.#server.hidesErrors?.(log))
      this.#fault ??= { error: UNKNOWN_CAUSE };
    this.#hasExited = false;
  }

  /**
   * First repeats the operation itself, since a failed flush would crash the server. That alone proves little: the
   * kernel reports a failed write only once, and drops its pages. So the server has to write its data again, too.
   */
  async #attempt(fault: Fault): Promise<void> {
    const began = now();
    await repeatOperation(fault.error, this.#server.places().data).finally(() => {
      this.#nextAttempt = now() + 10 * (now() - began);
    });
    await this.#server.flush().catch((error) => {
      this.#nextAttempt = now() + this.#pause;
      this.#pause = Math.min(2 * this.#pause, PAUSE_MAX);
      throw error;
    });
    await this.#readLog();
    if (this.#fault !== fault) return;
    await removeDurably(this.#note);
    if (this.#fault !== fault) return;
    this.#fault = undefined;
    this.#pause = PAUSE_MIN;
    this.#agent.log('the server has written its data again, so its I/O error is over');
    this.#agent.askStatus();
  }
}

/**
 * Syncs the file that an error names, and then all data files, since more may be damaged. After a failed read it also
 * reads that file, or all of them if the error names none.
 */
async function repeatOperation(error: string, data: string): Promise<void> {
  const { file, isRead } = failedOperation(error);
  const attempt = (path: string, reads: boolean) =>
    tryFile(path, reads).catch((cause) => {
      // The server may have removed the file meanwhile.
      if (!hasCode(cause, 'ENOENT')) throw new Error(`${path}: ${messageOf(cause)}`);
    });
  if (file !== undefined) await attempt(resolve(data, file), isRead);
  for (const path of await filesBelow(data)) await attempt(path, isRead && file === undefined);
}

async function filesBelow(directory: string): Promise<readonly string[]> {
  const tests = ['-ignore_readdir_race', '!', '-readable', '-prune', '-o', '-type', 'f', '-print0'];
  const out = await outputOf('find', ['-H', directory, ...tests], { keepsAll: true });
  return out.split('\0').filter(Boolean);
}

async function tryFile(path: string, reads: boolean): Promise<void> {
  await using handle = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  if (reads && (await handle.stat()).isFile()) {
    const buffer = Buffer.allocUnsafe(2 ** 20);
    while ((await handle.read({ buffer })).bytesRead > 0);
  }
  await handle.sync();
}

/** Adds the check and the I/O error to the snapshot of a database with synchronous commits. */
export async function withDiskErrors<Snapshot extends CommonSnapshot>(
  recovery: DiskRecovery,
  snapshot: Snapshot,
  invocation: Invocation,
  isThorough: boolean,
): Promise<Snapshot> {
  const { diskChecks = [], ...error } = await recovery.observe(
    stateOf(snapshot),
    invocation,
    isThorough,
  );
  return { ...snapshot, ...error, checks: [...diskChecks, ...snapshot.checks] };
}

function stateOf({ data, repair, server }: CommonSnapshot): DataState {
  if (data.mark.state === 'broken') return 'discarded';
  if (data.mark.state === 'none' || repair !== undefined) return 'absent';
  if (server.kind === 'stopped') return 'stopped';
  const isReady = server.kind === 'primary' || (server.kind === 'standby' && server.isReceiving);
  return isReady ? 'ready' : 'running';
}
