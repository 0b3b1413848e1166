// Gives a timer back to systemd. It is enabled only on the host that keeps the application, and so is
// its job if koi has disabled that.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fullTimerName } from '@koi/lib/services/unit-name';
import { shippedAgents } from '@koi/lib/settings/agent-folders';
import { changeBootLinks } from '../own-host/boot-links.ts';
import { runOrThrow } from '../own-host/local-programs.ts';
import { removeMasterOnly } from '../own-host/master-only-jobs.ts';
import type { LeavingService, Release } from './service-release.ts';
import { enableUnit, propertyOf, usableUnit } from './systemd-units.ts';

/** Has the agent start the timer without an extra run. Returns its sentences for the user. */
function startTimer({ cluster, host, service }: LeavingService, timer: string): readonly string[] {
  const agent = join(shippedAgents(), 'systemd-timer');
  const env = {
    KOI_AGENT: agent,
    KOI_CLUSTER: cluster,
    KOI_NODE: host,
    KOI_SERVICE: service,
    KOI_SET_UNIT: timer,
  };
  return runOrThrow([join(agent, 'hand-back')], { env })
    .split('\n')
    .filter(Boolean);
}

export const SYSTEMD_TIMER: Release = {
  runsOn: 'primary',
  describe: ({ primary, standbys }) => [
    `the timer is enabled on ${primary}, and keeps its schedule`,
    ...(standbys === '' ? [] : [`it stays disabled on ${standbys}`]),
  ],
  inspect({ role, setting }) {
    const timer = fullTimerName(setting('unit'));
    return {
      units: role === 'primary' ? [usableUnit([timer], timer)] : [],
      places: {},
      settings: {},
    };
  },
  // With this file, the agent leaves the timer and its job running when koi gives the service up.
  prepare: ({ record }) => writeFile(`${record}.hand-back`, '', { mode: 0o600 }),
  // Clients do not wait for a timer, and its job may need the other services.
  release: () => Promise.resolve([]),
  finish(leaver) {
    const timer = fullTimerName(leaver.setting('unit'));
    const isPrimary = leaver.role === 'primary';
    const isLoaded = propertyOf(timer, 'LoadState') === 'loaded';
    if (!isLoaded && !isPrimary) return Promise.resolve([]);
    if (!isPrimary) {
      changeBootLinks('disable', timer);
      runOrThrow(['systemctl', 'stop', '--', timer]);
    }
    const job = propertyOf(timer, 'Unit');
    const removed = removeMasterOnly(job);
    const action = isPrimary ? 'restore' : 'forget';
    changeBootLinks(action, timer);
    const notes = [
      ...(removed === undefined ? [] : [`removed ${removed}, because it depends on koi`]),
      ...changeBootLinks(action, job),
    ];
    if (!isPrimary) return Promise.resolve(notes);
    enableUnit(timer);
    return Promise.resolve([...notes, ...startTimer(leaver, timer)]);
  },
};
