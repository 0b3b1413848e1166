// A hypervisor pauses a whole host with its database, for any time and in any role. The clock counts the pause or
// stands still, and the server may wake before koi.
import type { SimHost } from '../hosts/sim-host.ts';
import { isolate } from './clock-faults.ts';
import { crashHost, killRunner, powerCut } from './process-faults.ts';
import type { Storm } from './storm.ts';

/** Most pauses outlast a failover: they take up to so many times the lease and its grace. */
const FAILOVERS_MOST = 4;

/** How often, and for how many leases, a pause looks for a change that it can interrupt. */
const LOOKS_EVERY = 5;
const WAITS_LEASES = 5;

export function haltHost(storm: Storm): void {
  halt(storm, storm.host());
}

/** Promotions and changes of the hosts in sync are short, so a pause would hardly ever hit one by chance. */
export function haltInChange(storm: Storm): void {
  const { sim, hosts, servers, times } = storm.cluster;
  const until = sim.now + WAITS_LEASES * times.masterLease;
  const isChanging = ({ runner }: SimHost) => {
    if (runner?.scripts.promoted !== true) return false;
    const isProposed = runner.core?.ownLease.bulletin?.inSync.some(({ next }) => next.length > 0);
    return isProposed || servers?.named(runner.goesBy)?.server.state !== 'primary';
  };
  const look = () => {
    const host = hosts.find((one) => !one.suspended && isChanging(one));
    if (host !== undefined) storm.later(storm.random.exponential(20), () => halt(storm, host));
    else if (sim.now < until) storm.later(LOOKS_EVERY, look);
  };
  crashHost(storm);
  look();
}

function halt(storm: Storm, host: SimHost | undefined): void {
  if (host === undefined || !host.up || host.suspended) return;
  const { random, cluster } = storm;
  const { masterLease, demoteGrace } = cluster.times;
  const failover = masterLease + demoteGrace;
  const lasts = random.chance(0.25) ? storm.lasts() : failover * random.between(1, FAILOVERS_MOST);
  const isCounted = random.chance(0.4);
  const koiLate = random.oneOf(0, 0, failover * random.between(0, 2));
  // Without the network, the woken host believes in its lease to the end.
  const networkLate = random.oneOf(0, 0, koiLate + failover * random.between(0, 1));
  const clock = isCounted ? 'counts that' : 'stands still';
  const late = `koi wakes ${Math.round(koiLate)} ms later, the network ${Math.round(networkLate)}`;
  storm.say(`${host.name} is halted for ${Math.round(lasts)} ms, and its clock ${clock}; ${late}`);
  const { life } = host;
  storm.until(lasts + networkLate, isolate(storm, host));
  host.halt(isCounted, storm.felt);
  cluster.halted += 1;
  storm.until(lasts, () => host.life === life && host.servers.end());
  storm.until(lasts + koiLate, () => host.life === life && host.wake());
  if (random.chance(0.3)) forgetLeader(storm, host, lasts + koiLate);
}

/** Another runner starts anew at about the time at which the host wakes. It may hear a woken leader first. */
function forgetLeader(storm: Storm, halted: SimHost, wakesAfter: number): void {
  const { random, cluster } = storm;
  const down = random.between(0, cluster.times.heartbeat);
  const other = random.pick(cluster.hosts.filter((host) => host !== halted));
  storm.later(wakesAfter - down, () => {
    if (random.chance(0.5)) powerCut(storm, other, down);
    else killRunner(storm);
  });
}
