// Gives a server the variables, the limits and the umask of its own unit. agents/resident/unit-environment reads them.
import { existsSync } from 'node:fs';
import { propertiesIn, unitVariables, type Variables } from '@koi/lib/services/unit-variables';
import type { BootFiles } from './boot-files.ts';
import type { Task } from './database.ts';
import { processText } from './server-processes.ts';

type UnitFile = Pick<BootFiles<'unit'>, 'read'>;

/** prlimit's names of the resource limits, in the order of the lines in /proc/PID/limits on x86-64 and ARM64. */
const LIMITS = [
  ...['cpu', 'fsize', 'data', 'stack', 'core', 'rss', 'nproc', 'nofile', 'memlock', 'as'],
  ...['locks', 'sigpending', 'msgqueue', 'nice', 'rtprio', 'rttime'],
];

/**
 * Has root save the properties of the server's systemd unit in the boot file `unit`, and logs a warning if that fails.
 * Does nothing without systemd. Only the service's start calls it, so that no change of the primary waits for systemd.
 */
export async function readUnit(task: Task): Promise<void> {
  if (!existsSync('/run/systemd/system') || (await task.asRoot('read-unit'))) return;
  task.say(
    "warning: koi cannot read the server's systemd unit, so the server's environment variables " +
      'and limits may be outdated or missing. Once systemctl responds again, run koi-admin restart',
  );
}

/** Returns a saved property of the server's systemd unit, or an empty string if there is none. */
export function unitProperty(run: UnitFile, name: string): string {
  const [shown = ''] = run.read('unit').split('\0');
  return propertiesIn(shown, name)[0] ?? '';
}

/**
 * Returns the environment variables that the server's systemd unit would give it. They may contain secrets, and are not
 * for koi's own clients.
 */
export function variablesOfUnit(run: UnitFile): Variables {
  const [shown = '', ...files] = run.read('unit').split('\0');
  const user = unitProperty(run, 'User');
  return { ...(user !== '' && { USER: user, LOGNAME: user }), ...unitVariables(shown, files) };
}

/**
 * Returns prlimit's options for the unit's limits, capped at this process's hard limits. A higher limit would keep the
 * server from starting.
 */
function limitOptions(run: UnitFile, task: Pick<Task, 'say'>): readonly string[] {
  const own = processText(process.pid, 'limits').split('\n').slice(1);
  const size = (limit: string) => (limit === 'unlimited' ? Infinity : Number(limit));
  const limits = unitProperty(run, 'Limits').matchAll(/(\w+) (\d+|unlimited) (\d+|unlimited)/g);
  return [...limits].map(([, name = '', soft = '', hard = '']) => {
    const most = own[LIMITS.indexOf(name)]?.match(/\d+|unlimited/g)?.[1] ?? hard;
    const allowed = (limit: string) => (size(limit) > size(most) ? most : limit);
    if (allowed(soft) !== soft)
      task.say(
        `the server's ${name} limit is ${most} instead of ${soft}, because that is the maximum on this host`,
      );
    return `--${name}=${allowed(soft)}:${allowed(hard)}`;
  });
}

/**
 * Wraps a command so that it runs, in the same process, with the resource limits and umask of the server's systemd
 * unit. Returns the program and its arguments, unchanged if no unit is known.
 */
export function limitedCommand(
  run: UnitFile,
  [program, ...words]: readonly [string, ...string[]],
  task: Pick<Task, 'say'>,
): readonly [string, readonly string[]] {
  const umask = unitProperty(run, 'UMask');
  if (umask === '') return [program, words];
  const script = 'umask "$0" && exec /usr/bin/prlimit "$@"';
  return ['/bin/sh', ['-c', script, umask, ...limitOptions(run, task), '--', program, ...words]];
}

/** Whether a process started from `limitedCommand` is still the wrapper (sh or prlimit), and not yet the program. */
export function isSettingLimits(id: number | undefined): boolean {
  return id !== undefined && ['sh', 'prlimit'].includes(processText(id, 'comm').trim());
}
