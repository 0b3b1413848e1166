// Runs rsync on the master and on a standby. The agents carry the bytes between the two.
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { addAbortListener, once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { hasCode } from '@koi/lib/base/caught-error';
import { bytesOf } from '@koi/lib/base/raw-path';
import { objectionToRsync } from '@koi/lib/services/files-rules';
import { textOf } from '../io/owned-files.ts';
import { runProgram } from '../io/programs.ts';
import { signalQuietly } from '../io/server-processes.ts';
import type { RawPath } from './core/paths.ts';
import type { OpenDirectory } from './open-directory.ts';

export type Chunks = AsyncIterable<Uint8Array>;

/** Files have vanished on the master meanwhile. Its list of changes has them. */
const EXIT_VANISHED = 24;

const ERRORS_MAX = 4_000;

/** R8. Devices, sockets and pipes stay on their host. Times are compared to the nanosecond. */
const PRESERVING =
  '--sparse --links --hard-links --perms --owner --group --acls --xattrs --times --modify-window=-1'.split(
    ' ',
  );

/** Whether this process has found an rsync that may run. */
let hasSafeRsync = false;

/** Rejects with the remedy if this host has no rsync, or one that a local user can lead astray. */
export async function requireRsync(): Promise<void> {
  const objection = objectionToRsync((await runProgram('rsync', ['--version'])).out);
  hasSafeRsync = objection === undefined;
  if (objection !== undefined) throw new Error(objection);
}

/** R6: the kernel derives the priority of its reads and writes from this one. */
function startRsync(words: readonly string[], options: SpawnOptions): ChildProcess {
  const env = { ...process.env, LC_ALL: 'C', ...options.env };
  return spawn('nice', ['-n', '10', 'rsync', ...words], { ...options, env });
}

/** rsync forks. It stays in the agent's process group, so that it is killed with the agent. */
function killWithChildren(pid: number): void {
  signalQuietly(pid, 'SIGSTOP');
  for (const child of childrenOf(pid)) killWithChildren(Number(child));
  signalQuietly(pid, 'SIGKILL');
}

function childrenOf(pid: number): readonly string[] {
  try {
    return textOf(`/proc/${pid}/task/${pid}/children`)?.match(/\d+/g) ?? [];
  } catch (error) {
    if (hasCode(error, 'ESRCH')) return [];
    throw error;
  }
}

function kill({ pid, exitCode, signalCode }: ChildProcess): void {
  if (pid !== undefined && exitCode === null && signalCode === null) killWithChildren(pid);
}

/** Yields the answers of a daemon that reads `directory`. It notes the names of the files' owners in `owners`. */
export async function* sendFiles(directory: OpenDirectory, owners: string, input: Chunks): Chunks {
  if (!hasSafeRsync) await requireRsync();
  const configuration = `--config=${process.env['KOI_AGENT']}/rsyncd.conf`;
  const daemon = startRsync(['--server', '--daemon', configuration, '.'], {
    stdio: ['pipe', 'pipe', 'inherit'],
    env: { KOI_FILES: directory.path, KOI_OWNERS: owners },
  });
  await once(daemon, 'spawn');
  try {
    // The standby's rsync reports a broken connection.
    pipeline(input, streamOf(daemon, 0)).catch(() => kill(daemon));
    yield* streamOf(daemon, 1);
  } finally {
    kill(daemon);
  }
}

export interface Transfer {
  readonly directory: OpenDirectory;
  readonly options: readonly string[];
  /** The paths to copy, each as ./NAME. Undefined: the whole directory. */
  readonly paths: readonly RawPath[] | undefined;
  /** Passes bytes to the master's `sendFiles`, and returns its answers. */
  connect(input: Chunks, signal: AbortSignal): Chunks;
  /** Gets the relative path of all that rsync changes here. */
  readonly onChanged: ((path: RawPath, isRemoved: boolean) => void) | undefined;
}

/** Copies from the master. When this ends, for whatever reason, none of rsync's processes is left. */
export async function receiveFiles(transfer: Transfer, signal: AbortSignal): Promise<void> {
  if (!hasSafeRsync) await requireRsync();
  signal.throwIfAborted();
  const { directory, options, paths, connect, onChanged } = transfer;
  // rsync's check of the names that it gets refuses some with a backslash.
  const list = paths ? ['--from0', '--files-from=-', '--trust-sender'] : [];
  const report = onChanged ? ['--out-format=%i /%n'] : [];
  const words = [...PRESERVING, ...options, ...list, ...report, 'rsync://master/files/', '.'];
  const child = startRsync(words, {
    cwd: directory.path,
    stdio: ['pipe', 'pipe', 'pipe', 'pipe'],
    env: { RSYNC_CONNECT_PROG: 'exec 2>/dev/null; cat <&1 >&3 & cat <&3; kill $!' },
  });
  await once(child, 'spawn');
  const ended = new AbortController();
  const socket = streamOf(child, 3);
  let errors = '';
  let breakdown: unknown;
  // An rsync that ends early says why itself.
  for (const stream of [socket, streamOf(child, 0)]) stream.on('error', () => {});
  streamOf(child, 0).end(bytesOf(paths?.map((path) => `${path}\0`).join('') ?? ''));
  createInterface(streamOf(child, 1).setEncoding('latin1')).on('line', (line) => {
    const path = /^.{11} \/(.*?)\/?$/s.exec(line)?.[1];
    if (path !== undefined) onChanged?.(unescaped(path), line.startsWith('*deleting'));
  });
  streamOf(child, 2).on('data', (text) => {
    errors = `${errors}${text}`.slice(0, ERRORS_MAX);
  });
  using _ = addAbortListener(signal, () => kill(child));
  child.once('exit', () => ended.abort());
  const answers = connect(socket.iterator({ destroyOnReturn: false }), ended.signal);
  pipeline(answers, socket, { signal: ended.signal }).catch((error) => {
    if (ended.signal.aborted || hasCode(error, 'EPIPE') || hasCode(error, 'ECONNRESET')) return;
    breakdown = error;
    kill(child);
  });
  child.once('exit', () => socket.destroy());
  const [code, killer] = await once(child, 'close');
  signal.throwIfAborted();
  if (code === 0 || code === EXIT_VANISHED) return;
  const cause = errors.split('\n').find((line) => line !== '' && !line.includes('has vanished'));
  throw breakdown ?? new Error(cause ?? `rsync exited with ${code ?? killer}`);
}

/** Node's pipes are sockets. */
function streamOf({ stdio }: ChildProcess, descriptor: number): Duplex {
  return stdio[descriptor] as Duplex;
}

/** rsync prints an unusual byte as \# and its octal number. */
function unescaped(text: string): RawPath {
  return text.replaceAll(/\\#([0-7]{3})/g, (_, code) =>
    String.fromCharCode(Number.parseInt(code, 8)),
  );
}
