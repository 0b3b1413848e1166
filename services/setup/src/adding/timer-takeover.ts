// Finds the state of a systemd timer on this host, and takes the timer from systemd.
import { existsSync, mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { AddingRequest, InventoryQuestion } from '@koi/lib/services/adding-request';
import { type AgentInventory, textIn } from '@koi/lib/services/host-inventory';
import { fullTimerName, isUnitOfType } from '@koi/lib/services/unit-name';
import { changeBootLinks } from '../own-host/boot-links.ts';
import { runOrThrow } from '../own-host/local-programs.ts';
import { masterOnlyFile, removeMasterOnly } from '../own-host/master-only-jobs.ts';

/** systemd records a timer's last run as the modification time of a file in this directory. The agent reads it too. */
const STAMPS = '/var/lib/systemd/timers';

/** Returns a property of a unit, with times in UTC. */
function property(unit: string, name: string): string {
  const show = ['systemctl', 'show', '--value', `--property=${name}`, '--', unit];
  return runOrThrow(show, { env: { TZ: 'UTC' } });
}

function stampOf(timer: string): string {
  return join(STAMPS, `stamp-${timer}`);
}

/** Returns when the timer last started its job, in seconds since 1970, or 0 if it never has. */
function lastRunOf(timer: string): number {
  const stamped = existsSync(stampOf(timer)) ? statSync(stampOf(timer)).mtimeMs : 0;
  const [, day, time] = /(\d{4}-\d\d-\d\d) (\S+)/.exec(property(timer, 'LastTriggerUSec')) ?? [];
  const triggered = day === undefined ? 0 : Date.parse(`${day}T${time}Z`);
  return Math.floor(Math.max(stamped, triggered) / 1000);
}

/** Returns the timer's state, or why it is unknown. The agent's dry run judges its schedule and its job. */
export function timerFindings({ settings }: InventoryQuestion): AgentInventory {
  const timer = fullTimerName(textIn(settings, 'unit'));
  if (!isUnitOfType(timer, 'timer'))
    return {
      obstacle: `${timer} is not a timer: run \`systemctl list-timers --all\` to list the timers`,
    };
  if (property(timer, 'LoadState') !== 'loaded')
    return { obstacle: `${timer} is missing or masked: install it on each host first` };
  const job = property(timer, 'Unit');
  const isActive = property(timer, 'ActiveState') === 'active';
  const isJobEnabled = property(job, 'UnitFileState') === 'enabled';
  return {
    timer: {
      isActive,
      job,
      isJobEnabled,
      lastRun: lastRunOf(timer),
      condition: masterOnlyFile(job),
    },
  };
}

/** Disables the timer and its job, and removes the job's condition. A running job continues. */
export function takeTimer(request: AddingRequest & { kind: 'take-timer' }): undefined {
  const { unit, stops } = request;
  const job = property(unit, 'Unit');
  // systemd forgets the last run of a stopped timer, unless it has Persistent=true.
  const lastRun = Math.max(request.lastRun, lastRunOf(unit));
  if (lastRun > 0 && !stops) {
    mkdirSync(STAMPS, { recursive: true });
    runOrThrow(['touch', `--date=@${lastRun}`, stampOf(unit)]);
  }
  for (const one of [unit, job]) changeBootLinks('disable', one);
  if (stops) runOrThrow(['systemctl', 'stop', '--', unit]);
  removeMasterOnly(job);
}
