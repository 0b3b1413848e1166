// Puts an administrator's files into a host's data directory, where a repair has to leave them alone.
import { realpathSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import type { ExecutionContext } from 'ava';
import { textOf } from '../../../services/agent/src/io/owned-files.ts';
import { HOSTS, type Host } from '../../programs/agents/replicated-trial.ts';
import { asPostgres } from './postgres-files.ts';
import type { PostgresTrial } from './postgres-trial.ts';

/** The paths are relative to the data directory. The end of the test removes them from all hosts. */
export function putOwnFiles(
  t: ExecutionContext,
  trial: PostgresTrial,
  host: Host,
  paths: readonly string[],
): { readonly changed: () => readonly string[] } {
  const fileOf = (path: string, owner = host) => trial.fileOf(owner, `data/${path}`);
  for (const path of paths) {
    asPostgres('mkdir', '-p', dirname(fileOf(path)));
    trial.files.write(fileOf(path), `of ${host}`);
    const top = path.includes('/') ? dirname(path) : path;
    t.teardown(() => {
      for (const owner of HOSTS) rmSync(fileOf(top, owner), { recursive: true, force: true });
    });
  }
  // If pg_wal is a link, it leads elsewhere after a copy.
  const files = paths.map((path) => realpathSync(fileOf(path)));
  return { changed: () => paths.filter((_, index) => textOf(files[index] ?? '') !== `of ${host}`) };
}
