// What /proc shows of the processes of a server. It needs no session.
import { readlinkSync } from 'node:fs';
import { basename } from 'node:path';
import { unless } from '@koi/lib/base/files';
import { namesIn } from '../../io/owned-files.ts';
import { childrenOf, processText } from '../../io/server-processes.ts';
import { SEGMENT_NAME } from '../core/wal-names.ts';

/** The title of a process that serves a connection has the client's address. */
const CONNECTION = / (\[local\]|\S+\(\d+\))( |$)/;

/** A child process of the postmaster, with its title as `ps` shows it. */
export interface ServerProcess {
  readonly id: number;
  readonly title: string;
}

function serverProcessesOf(server: number): readonly ServerProcess[] {
  return childrenOf(server).map((id) => ({
    id,
    title: processText(id, 'cmdline').replaceAll('\0', ' ').trim(),
  }));
}

/**
 * Finds a background process by its title among the children of the postmaster `server`; undefined if it does not run.
 * Connections are skipped, since a user may have the same name. The title has the name even with update_process_title =
 * off.
 */
export function backgroundProcessOf(
  server: number,
  name: 'startup' | 'walreceiver' | 'checkpointer' | 'archiver' | 'slotsync worker',
): ServerProcess | undefined {
  const form = new RegExp(`: ${name}( |$)`);
  return serverProcessesOf(server).find(({ title }) => form.test(title) && !CONNECTION.test(title));
}

/** Returns the child processes of the postmaster `server` that serve ordinary clients, or those that send WAL. */
export function connectionsOf(
  server: number,
  kind: 'client' | 'walsender',
): readonly ServerProcess[] {
  return serverProcessesOf(server).filter(
    ({ title }) => CONNECTION.test(title) && title.includes(': walsender ') === (kind !== 'client'),
  );
}

/**
 * Returns the name of the WAL segment that a process has open, if any. The replay has none while it waits for a source.
 */
export function openSegmentOf(id: number): string | undefined {
  const targetOf = (file: string) =>
    basename(unless(['ENOENT', 'ESRCH'], () => readlinkSync(`/proc/${id}/fd/${file}`)) ?? '');
  return namesIn(`/proc/${id}/fd`)
    .map(targetOf)
    .find((name) => SEGMENT_NAME.test(name));
}

/** Whether the title of the startup process shows that its replay waits for a conflicting query. */
export function awaitsQuery({ title }: ServerProcess): boolean {
  return title.endsWith(' waiting');
}
