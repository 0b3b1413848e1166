// Gives a server the variables, the limits and the umask of its own unit. agents/resident/unit-environment reads them.
import { existsSync } from 'node:fs';
import { propertiesIn, unitVariables, type Variables } from '@koi/lib/services/unit-variables';
import type { BootFiles } from './boot-files.ts';
import type { Task } from './database.ts';
import { processText } from './server-processes.ts';

type UnitFile = Pick<BootFiles<'unit'>, 'read'>;

/** In the order of the lines in /proc/PID/limits, on x86-64 and ARM64. */
const LIMITS = [
  ...['cpu', 'fsize', 'data', 'stack', 'core', 'rss', 'nproc', 'nofile', 'memlock', 'as'],
  ...['locks', 'sigpending', 'msgqueue', 'nice', 'rtprio', 'rttime'],
];

/** Only the service's start asks systemd, so that no change of the primary waits for it. */
export async function readUnit(task: Task): Promise<void> {
  if (!existsSync('/run/systemd/system') || (await task.asRoot('read-unit'))) return;
  task.say(
    "warning: koi cannot read the server's unit, so its variables and limits may be outdated or missing: " +
      'once systemctl answers, use koi-admin restart',
  );
}

export function unitProperty(run: UnitFile, name: string): string {
  const [shown = ''] = run.read('unit').split('\0');
  return propertiesIn(shown, name)[0] ?? '';
}

/** They may have secrets, and are not for koi's own clients. */
export function variablesOfUnit(run: UnitFile): Variables {
  const [shown = '', ...files] = run.read('unit').split('\0');
  const user = unitProperty(run, 'User');
  return { ...(user !== '' && { USER: user, LOGNAME: user }), ...unitVariables(shown, files) };
}

/** A limit beyond this process's hard limit would keep the server from starting. */
function limitOptions(run: UnitFile, task: Pick<Task, 'say'>): readonly string[] {
  const own = processText(process.pid, 'limits').split('\n').slice(1);
  const size = (limit: string) => (limit === 'unlimited' ? Infinity : Number(limit));
  const limits = unitProperty(run, 'Limits').matchAll(/(\w+) (\d+|unlimited) (\d+|unlimited)/g);
  return [...limits].map(([, name = '', soft = '', hard = '']) => {
    const most = own[LIMITS.indexOf(name)]?.match(/\d+|unlimited/g)?.[1] ?? hard;
    const allowed = (limit: string) => (size(limit) > size(most) ? most : limit);
    if (allowed(soft) !== soft)
      task.say(
        `the server's limit ${name} is ${most} instead of ${soft}: this host allows no more`,
      );
    return `--${name}=${allowed(soft)}:${allowed(hard)}`;
  });
}

/** The command that sets the unit's limits and umask, and then becomes `program` in the same process. */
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

/** Whether the process of such a command has yet to become its program. */
export function isSettingLimits(id: number | undefined): boolean {
  return id !== undefined && ['sh', 'prlimit'].includes(processText(id, 'comm').trim());
}
