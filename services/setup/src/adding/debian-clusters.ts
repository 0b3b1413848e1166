// Creates and stops Debian's PostgreSQL clusters.
import { existsSync } from 'node:fs';
import { refused } from '@koi/lib/terminal/command-failure';
import { readGuarded, writeGuarded } from '../configuration/guarded-file.ts';
import { runOrThrow, tryProgram } from '../own-host/local-programs.ts';

/** The exit code of pg_ctlcluster for a server that does not run. */
const NOT_RUNNING = 2;

/** Creates an empty cluster, such as `17/shop`, that does not start at boot. Does nothing if it exists. */
export function createCluster(cluster: string, port: number): void {
  if (existsSync(`/etc/postgresql/${cluster}/postgresql.conf`)) return;
  const options = ['--port', `${port}`, '--start-conf', 'manual', '--locale', 'C.UTF-8'];
  runOrThrow(['pg_createcluster', ...options, ...cluster.split('/')]);
}

/** Stops one of Debian's PostgreSQL clusters, such as `17/main`, and prevents its start at boot. */
export async function stopCluster(cluster: string): Promise<void> {
  const file = `/etc/postgresql/${cluster}/start.conf`;
  const found = readGuarded(file);
  if (found !== undefined) await writeGuarded(file, 'manual\n', found.stats);
  const { succeeded, code, errors } = tryProgram(['pg_ctlcluster', ...cluster.split('/'), 'stop']);
  if (!succeeded && code !== NOT_RUNNING) throw refused(errors);
}
