// What the run must know of a database, and the conditions that all databases share.
import type { Begin } from '../site/condition-scene.ts';
import type { ServerAccess } from '../site/server-access.ts';
import type { TakeoverSite } from '../site/takeover-site.ts';

export interface TriedDatabase extends ServerAccess {
  readonly conditions: Readonly<Record<string, Begin>>;
}

/** A condition that an open session keeps up on each host. */
export function held(...statements: readonly string[]): Begin {
  return async (scene, hosts) => {
    for (const host of hosts) await scene.hold(host, ...statements);
  };
}

export function changed(statement: string, undo: string): Begin {
  return (scene, hosts) => scene.change(hosts, statement, undo);
}

export function filled(diskOf: (site: TakeoverSite, host: string) => string): Begin {
  return async (scene, hosts) => {
    for (const host of hosts) scene.atLift(scene.site.disks.fill(diskOf(scene.site, host)));
  };
}

export const FULL_DISKS = {
  'data-disk-full': filled((site, host) => site.pathOf(host, 'data')),
  'system-disk-full': filled((site, host) => site.pathOf(host)),
  'koi-disk-full': filled((site, host) => site.koiDiskOf(host)),
};
