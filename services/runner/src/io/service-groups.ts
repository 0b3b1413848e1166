// Manages the service groups of this host: those in the services directory, and those of an earlier koi-runner
// whose directory is gone, which are taken down.
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import { GROUPS_MAX, groupOfFolder } from '@koi/lib/base/group-name';
import type { Duration } from '@koi/lib/base/time';
import { openStateDirectory } from '@koi/lib/daemon/state-directory';
import { throttledLog } from '@koi/lib/log/log-throttle';
import { openServiceGroup, type ServiceGroup, type ServiceGroupOptions } from './service-group.ts';
import { groupDirectoriesOf } from './service-places.ts';

/**
 * W1: how long the files of an ended group stay. koi-watchdog has to read that nothing is promoted any more, since it
 * takes missing files for no proof of that.
 */
const WATCHDOG_NOTICE: Duration = 2_000;

/**
 * Creates the manager of this host's named service groups. Its `review` opens and ends groups to match the services
 * directory; none is open before the first call.
 */
export function manageServiceGroups(options: Omit<ServiceGroupOptions, 'name'>) {
  const { config, log, clock } = options;
  const open = new Map<string, ServiceGroup>();
  const ending = new Set<string>();
  const alarms = throttledLog(log, clock);
  const all = () => [...open.values()];
  const stateOf = (name: string) => groupDirectoriesOf(config, name).stateDirectory;
  let reviewing: Promise<void> | undefined;
  /** Ends a group. Set when the process is about to end. */
  let endGroup: ((group: ServiceGroup) => void) | undefined;

  async function reconcile(): Promise<void> {
    const wanted = wantedNames();
    if (wanted === undefined) return;
    const opened = new Map<string, ServiceGroup>();
    for (const name of new Set([...wanted, ...leftNames()])) {
      const group = open.has(name) || endGroup !== undefined ? undefined : await tryToOpen(name);
      if (group !== undefined) opened.set(name, group);
    }
    // M16: no group starts before it knows which services the others have adopted.
    for (const [name, group] of opened) {
      open.set(name, group);
      group.start();
      endGroup?.(group);
    }
    if (endGroup !== undefined) return;
    for (const [name, group] of open) {
      // M8: a group that ended in maintenance would leave its services running, and never hear of its end.
      if (group.core.maintenance) continue;
      if (!wanted.includes(name) && !ending.has(name)) void end(name, group);
    }
  }

  /** The groups in the services directory. Undefined if it cannot be read; then nothing changes. */
  function wantedNames(): readonly string[] | undefined {
    let names: readonly string[];
    try {
      names = readdirSync(config.runner.servicesDirectory, { withFileTypes: true })
        .filter((entry) => !entry.isFile())
        .flatMap(({ name }) => groupOfFolder(name) ?? [])
        .toSorted();
    } catch {
      return undefined;
    }
    const surplus = names.slice(GROUPS_MAX).join(', ');
    if (surplus !== '') {
      alarms.warn(`service groups beyond the limit of ${GROUPS_MAX} are ignored: ${surplus}`);
    }
    return names.slice(0, GROUPS_MAX);
  }

  /** The groups that an earlier process has left running. */
  function leftNames(): readonly string[] {
    return readdirSync(config.runner.stateDirectory)
      .flatMap((entry) => /^group\.(.+)$/.exec(entry)?.[1] ?? [])
      .filter((name) => existsSync(`${stateOf(name)}/record.json`));
  }

  async function tryToOpen(name: string): Promise<ServiceGroup | undefined> {
    try {
      await openStateDirectory(stateOf(name));
    } catch (error) {
      // This happens if /run is full. The next reading of the services directory tries again.
      alarms.warn(`group ${name} cannot start yet: ${messageOf(error)}`);
      return undefined;
    }
    return await openServiceGroup({ ...options, name, log: log.child({ group: name }) });
  }

  async function end(name: string, group: ServiceGroup): Promise<void> {
    ending.add(name);
    log.info(`the directory of group ${name} is gone: taking down its services`);
    group.stop();
    const { detached } = await group.ended;
    if (!detached) group.leave();
    if (!detached && config.runner.watchdog !== undefined) await sleep(WATCHDOG_NOTICE);
    open.delete(name);
    ending.delete(name);
    if (!detached) rmSync(stateOf(name), { recursive: true, force: true });
  }

  return {
    all,
    /** Starts the groups that are new in the services directory, and takes down those that are gone. */
    review(): Promise<void> {
      reviewing ??= reconcile().finally(() => {
        reviewing = undefined;
      });
      return reviewing;
    },
    /** Ends all groups with this function, including one that is just being opened. */
    endAll(how: (group: ServiceGroup) => void): void {
      endGroup = how;
      for (const group of all()) how(group);
    },
    /** Resolves when all groups have ended. */
    async ended(): Promise<void> {
      await reviewing?.catch(() => {});
      await Promise.all(all().map((group) => group.ended));
    },
  };
}
