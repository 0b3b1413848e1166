// Pins the processes of a cluster to the first two cores, to imitate hosts with and without an idle core.
import { execFileSync, spawnSync } from 'node:child_process';
import { cpus } from 'node:os';
import type { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { isPostgres } from '../idle-hosts.ts';
import { SERVER_HOSTS } from './managed-postgres.ts';

export interface Placement {
  readonly name: string;
  /** Returns the cores of a process, as a list for taskset. pgbench counts as a server that is not the primary's. */
  coresOf(process: { readonly isServer: boolean; readonly isOnPrimary: boolean }): string;
}

/** The primary's host has one core. The other hosts and pgbench share the second. */
export const ONE_CORE: Placement = {
  name: 'one core',
  coresOf: ({ isOnPrimary }) => (isOnPrimary ? '0' : '1'),
};

/** With one client, the servers and pgbench mostly take turns, so one of the two cores is usually idle. */
export const SPARE_CORE: Placement = { name: 'a spare core', coresOf: () => '0-1' };

/** The servers cannot move out of the manager's way. This shows whether the manager finds the idle core by itself. */
export const PINNED_SERVERS: Placement = {
  name: 'servers pinned',
  coresOf: ({ isServer }) => (isServer ? '0' : '0-1'),
};

/** The best case: the manager has a core to itself. */
export const PINNED_APART: Placement = {
  name: 'pinned apart',
  coresOf: ({ isServer }) => (isServer ? '0' : '1'),
};

/** Pins all hosts, and this process, from which pgbench inherits its cores. */
export function place(network: TestNetwork, primary: string, { coresOf }: Placement): void {
  pinSelf(coresOf({ isServer: true, isOnPrimary: false }));
  for (const host of SERVER_HOSTS) {
    for (const id of network.processesOf(host)) {
      const cores = coresOf({ isServer: isPostgres(id), isOnPrimary: host === primary });
      // This fails for a process that has just exited.
      spawnSync('taskset', ['-apc', cores, `${id}`]);
    }
  }
}

export function unpinSelf(): void {
  pinSelf(`0-${cpus().length - 1}`);
}

function pinSelf(cores: string): void {
  execFileSync('taskset', ['-apc', cores, `${process.pid}`]);
}
