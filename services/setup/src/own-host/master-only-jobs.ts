// Finds the jobs on this host that ask `koi-admin is-master`, and removes the drop-in that koi used to recommend.
import { existsSync, readdirSync, readFileSync, rmdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { refused } from '@koi/lib/terminal/command-failure';
import { runOrThrow, tryProgram } from './local-programs.ts';

const UNITS = '/etc/systemd/system';

/** packaging/koi-leftovers has the same places and the same pattern. */
const JOB_PLACES = [
  UNITS,
  '/usr/local/lib/systemd/system',
  '/etc/crontab',
  '/etc/anacrontab',
  ...['d', 'hourly', 'daily', 'weekly', 'monthly', 'yearly'].map((one) => `/etc/cron.${one}`),
  '/var/spool/cron',
];
const ASKS = '^[^#]*koi-admin[^#]* is-master';

const RECOMMENDED = /^\[Service\]\nExecCondition=koi-admin is-master( --group [\w.-]+)?\n$/;

/** The exit code of grep if no line matches. */
const NO_MATCH = 1;

/** Returns the systemd and cron files that ask for the master outside of a comment. */
export function guardedJobs(): string[] {
  const places = JOB_PLACES.filter((place) => existsSync(place));
  if (places.length === 0) return [];
  const { succeeded, code, out, errors } = tryProgram(['grep', '-rlE', ASKS, ...places]);
  if (!succeeded && code !== NO_MATCH)
    throw refused(`koi cannot search the cron jobs and systemd units: ${errors}`);
  return out.split('\n').filter(Boolean).toSorted();
}

/** Returns the path of a service's master-only.conf, if it has exactly the text that koi used to recommend. */
export function masterOnlyFile(service: string): string | undefined {
  const file = join(UNITS, `${service}.d`, 'master-only.conf');
  return existsSync(file) && RECOMMENDED.test(readFileSync(file, 'utf8')) ? file : undefined;
}

/** Removes the drop-in that `masterOnlyFile` finds. Returns its path, or undefined if there was none. */
export function removeMasterOnly(service: string): string | undefined {
  const file = masterOnlyFile(service);
  if (file === undefined) return undefined;
  rmSync(file);
  if (readdirSync(dirname(file)).length === 0) rmdirSync(dirname(file));
  runOrThrow(['systemctl', 'daemon-reload']);
  return file;
}
