// How a service of the agent `files` must fit to its host and to the other services.
import { dirname } from 'node:path';
import type { Config } from '../config/config.ts';
import { hasRole } from '../settings/shipped-agents.ts';
import { isWithin, tidyPath } from './file-directories.ts';

export const NEEDS_CERTIFICATES =
  "the agent files needs the cluster's certificates in koi.yaml: see operation/certificates.md in the manual";

/** Whether one directory is the other, or lies below it. */
export function overlap(one: string, other: string): boolean {
  return isWithin(tidyPath(one), tidyPath(other)) || isWithin(tidyPath(other), tidyPath(one));
}

/** Returns why koi.yaml forbids a directory, as the words after it, or undefined. */
export function objectionByConfig(path: string, { file, elector, runner, tls }: Config) {
  const directories = [elector.stateDirectory, runner.stateDirectory, runner.servicesDirectory];
  const files = typeof tls === 'string' ? [file] : [file, tls.key];
  const own =
    directories.find((one) => overlap(one, path)) ??
    files.find((one) => isWithin(dirname(one), tidyPath(path)));
  return own && `overlaps with koi's own ${own}: name the application's own directory`;
}

/**
 * Says when a service has to start, compared with `files`. Databases and mounts come before it. Whatever else may write
 * files comes after it, so that it has stopped before the last copy (R3). Undefined: it does not matter.
 */
export function orderToFiles(agent: string, setting: (name: string) => string) {
  if (hasRole(agent, 'files', 'address', 'pooler')) return undefined;
  const isMount =
    setting('unit').endsWith('.mount') || setting('resource-agent').endsWith('/Filesystem');
  return isMount || hasRole(agent, 'database', 'volume') ? 'before' : 'after';
}

/** Returns a warning if an application would still run during the last copy, or undefined. */
export function orderWarning(files: Ordered, application: Ordered): string | undefined {
  if ((application.priority ?? -Infinity) > (files.priority ?? Infinity)) return undefined;
  const cause = `${application.name} does not stop before ${files.name}, so a switchover can miss its last files`;
  return `${cause}: number their directories so that ${application.name} has the higher priority`;
}

type Ordered = { readonly name: string; readonly priority?: number | undefined };

/** With an older rsync, a user who changes symbolic links during a copy can make root read or write other files. */
const OLDEST_RSYNC = '3.5.0';

/** Returns why koi does not use the rsync whose `--version` has printed this text, or undefined if it does. */
export function objectionToRsync(banner: string): string | undefined {
  const version = /version v?(\d+\.\d+\.\d+)/.exec(banner)?.[1];
  if (version !== undefined && version.localeCompare(OLDEST_RSYNC, 'en', { numeric: true }) >= 0)
    return undefined;
  const fact =
    version === undefined
      ? 'rsync is not installed on this host'
      : `rsync ${version} lets a local user make root write outside the copied directories`;
  const remedy = 'with apt install rsync or dnf install rsync, or else put it into /usr/local/bin';
  return `${fact}: install rsync ${OLDEST_RSYNC} or later ${remedy}`;
}
