// The server's main process, as its file postmaster.pid describes it.
import { join } from 'node:path';
import { textOf } from '../../io/owned-files.ts';
import { childrenOf, processText, signalQuietly, worksIn } from '../../io/server-processes.ts';

/** The names that the server's processes may have. Red Hat's unit starts the server by a link with its old name. */
export const PROCESS_NAMES = ['postgres', 'postmaster'];

export const PID_FILE = 'postmaster.pid';

const STATUSES = ['starting', 'standby', 'ready', 'stopping'] as const;

export interface Postmaster {
  readonly id: number;
  /** Empty in its first moments. */
  readonly status: (typeof STATUSES)[number] | '';
}

/** Returns the path of postmaster.pid in this data directory. */
export function pidFileOf(data: string): string {
  return join(data, PID_FILE);
}

/** Returns the process id and status in postmaster.pid, or undefined if no server runs with these data. */
export function postmasterOf(data: string): Postmaster | undefined {
  const lines = (textOf(pidFileOf(data)) ?? '').split('\n');
  const id = Number(lines[0]);
  if (!Number.isInteger(id) || id <= 0 || !worksIn(id, data)) return undefined;
  // The server rewrites this file in place, so a reader may get parts of two versions.
  return { id, status: STATUSES.find((status) => status === lines[7]?.trim()) ?? '' };
}

/**
 * Returns the port and first socket directory that the running server uses, even if its configuration has changed
 * since. Undefined if no server runs with these data.
 */
export function listenerOf(data: string): { port: number; sockets: string } | undefined {
  const [, , , port, sockets = ''] = (textOf(pidFileOf(data)) ?? '').split('\n');
  return postmasterOf(data) && { port: Number(port), sockets };
}

/** Sends a signal to the postmaster of this data directory. Returns false if no server runs. */
export function signalServer(data: string, signal: NodeJS.Signals): boolean {
  const postmaster = postmasterOf(data);
  if (postmaster !== undefined) signalQuietly(postmaster.id, signal);
  return postmaster !== undefined;
}

/** Whether the archiver is the only part of a stopping server that still works. */
export function onlyArchives({ id }: Postmaster): boolean {
  // PostgreSQL 18 ends the last two after the archiver.
  const passive = /: (logger|archiver|checkpointer|io worker)/;
  // A process that only refuses a client keeps the server's own title, and has none when it ends.
  const untitled = [processText(id, 'cmdline'), ''];
  return childrenOf(id)
    .map((child) => processText(child, 'cmdline'))
    .every((title) => passive.test(title) || untitled.includes(title));
}
