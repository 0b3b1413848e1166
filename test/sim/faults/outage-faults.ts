// The switch forwards nothing, usually for longer than a lease. Its ports come back one after the other, and may fail
// again at once. koi-runner on the master may die before its lease ends, or while its primary is suspended.
import { cutFor } from './network-faults.ts';
import { killRunner } from './process-faults.ts';
import type { Storm } from './storm.ts';

/** Outages take up to so many times the lease and its grace. */
const FAILOVERS_MOST = 4;

export function outage(storm: Storm): void {
  const { random, cluster } = storm;
  const { heartbeat, masterLease, demoteGrace } = cluster.times;
  const failover = masterLease + demoteGrace;
  const lasts = failover * random.between(0.3, FAILOVERS_MOST);
  cutAll(storm, lasts, random.oneOf(0, heartbeat, 2 * failover));
  if (random.chance(0.3)) storm.later(random.between(0, lasts), () => killRunner(storm));
  if (random.chance(0.3))
    storm.later(lasts + random.between(0, 3 * heartbeat), () => cutAll(storm, lasts, 0));
}

function cutAll(storm: Storm, lasts: number, spread: number): void {
  const { hosts } = storm.cluster;
  for (const host of hosts) {
    const others = hosts.filter((other) => other !== host);
    const directions = others.flatMap((other) => [[host, other] as const, [other, host] as const]);
    const time = lasts + storm.random.between(0, spread);
    cutFor(storm, directions, `the port of ${host.name} forwards nothing`, time);
  }
}
