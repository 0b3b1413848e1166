// Writes the services of a restart trial: a store whose scripts take as long as the trial wants, and a service
// that leaves a daemon running. The daemon's process shows whether it was restarted.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type PlannedKill, type TrialService, trialServices } from './kill-plan.ts';
import { writeLoggedScript } from './logged-script.ts';
import { actions, type ServiceAction, type ServiceFolder } from './service-folder.ts';

/** Writes `10-store` and `20-daemon`. */
export function writeTrialFolder(folder: ServiceFolder): void {
  mkdirSync(folder.memory, { recursive: true });
  const { host, log } = folder;
  for (const [index, service] of trialServices.entries()) {
    for (const action of actions) {
      const file = join(folder.directory, `${index + 1}0-${service}`, action);
      writeLoggedScript({
        file,
        log,
        host,
        service,
        action,
        body: bodyOf(folder, service, action),
      });
    }
  }
}

/** Sets how long the scripts of a host take from now on. */
export function setScriptTimes(memory: string, { scripts }: Pick<PlannedKill, 'scripts'>): void {
  for (const service of trialServices) {
    for (const [action, time] of Object.entries(scripts[service])) {
      writeFileSync(join(memory, `${service}.${action}`), `${time / 1_000}\n`);
    }
  }
}

/** The daemon of a host as "PID START". Empty if it is not running. */
export function daemonOf(memory: string): string {
  try {
    return readFileSync(join(memory, 'daemon-id'), 'utf8').trim();
  } catch {
    return '';
  }
}

/** Whether the process "PID START" still runs. */
export function isAlive(identity: string): boolean {
  const [pid = '', start = ''] = identity.split(' ');
  try {
    const text = readFileSync(`/proc/${Number(pid)}/stat`, 'latin1');
    // The name is in parentheses, and may contain any character.
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
    return fields[0] !== 'Z' && fields[0] !== 'X' && fields[19] === start;
  } catch {
    return false;
  }
}

function bodyOf({ memory }: ServiceFolder, service: TrialService, action: ServiceAction): string {
  return `if [ -e '${memory}/${service}.${action}' ]; then
  read -r time <'${memory}/${service}.${action}'
  sleep "$time"
fi
${service === 'daemon' ? daemonBody(join(memory, 'daemon-id'), action) : ':'}`;
}

const startTime = `start_of() {
  read -r stat 2>/dev/null <"/proc/$1/stat" || return 1
  set -- \${stat##*) }
  [ "$1" != Z ] && start=\${20}
}`;

function daemonBody(idFile: string, action: ServiceAction): string {
  switch (action) {
    case 'start':
      // The daemon writes to the output of its start script now and then.
      return `${startTime}
setsid sh -c 'while :; do echo alive; sleep 2; done' &
start_of $! && echo "$! $start" >'${idFile}' || code=1`;
    case 'stop':
    case 'failed':
      return `if [ -e '${idFile}' ]; then
  read -r id rest <'${idFile}'
  kill -KILL "$id" 2>/dev/null
  rm -f '${idFile}'
fi`;
    case 'status':
      return `${startTime}
if [ -e '${idFile}' ]; then
  read -r id known <'${idFile}'
  start_of "$id" && [ "$start" = "$known" ] || code=1
fi`;
    case 'promote':
    case 'demote':
      return ':';
  }
}
