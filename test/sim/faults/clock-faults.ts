// Simulates three faults of a host's clock: its rate changes, it continues while the host is suspended (P10), or the
// hypervisor stops the host together with its clocks.

import type { SimHost } from '../hosts/sim-host.ts';
import { drawRate } from '../plan/plan.ts';
import { pauseOf } from './process-faults.ts';
import type { Storm } from './storm.ts';

/** Changes the rate of a host's clock, within the bound that drift allows for. */
export function changeRate(storm: Storm): void {
  const host = storm.host();
  if (host === undefined) return;
  const rate = drawRate(storm.random);
  if (rate === host.clock.rate) return;
  storm.say(`the clock of ${host.name} runs at ${rate.toFixed(4)}`);
  storm.felt();
  host.clock.changeRate(rate);
}

/** Suspends a host. Even its kernel answers nothing, so other hosts cannot learn that a stream is unknown there. */
export function suspendHost(storm: Storm): void {
  const host = storm.host();
  if (host === undefined || !host.up || host.suspended) return;
  const delay = pauseOf(storm, host);
  storm.say(`${host.name} is suspended for ${Math.round(delay)} ms`);
  const mend = isolate(storm, host);
  host.suspend(storm.felt);
  storm.until(delay, () => {
    mend();
    host.resume();
  });
}

/** Cuts a host off from all others, in both directions. */
export function isolate({ cluster, felt }: Storm, host: SimHost): () => void {
  const { hosts, network } = cluster;
  const mends = hosts
    .filter((other) => other !== host)
    .flatMap(({ name }) => [
      network.cut(host.name, name, felt),
      network.cut(name, host.name, felt),
    ]);
  return () => {
    for (const mend of mends) mend();
  };
}

/** A freeze lasts up to this many times longer than other faults. */
const FROZEN_MOST = 5;

/**
 * A hypervisor stops a host together with its clocks. The protocol tolerates that only if the host holds no lease and
 * none is on its way. So the fault strikes only hosts without a lease, and breaks their streams, with everything that
 * the host has not read yet.
 */
export function freezeHost(storm: Storm): void {
  const { cluster, random, felt } = storm;
  const host = random.pick(cluster.hosts.filter(hasNoLease));
  if (host === undefined) return;
  const lasts = storm.lasts() * random.between(1, FROZEN_MOST);
  storm.say(`${host.name} is frozen for ${Math.round(lasts)} ms`);
  for (const connection of cluster.connections) {
    const { client, server } = connection;
    connection.snap(client.station === host, server.station === host);
  }
  const mend = isolate(storm, host);
  host.freeze(felt);
  felt();
  cluster.frozen += 1;
  storm.until(lasts, () => {
    mend();
    host.thaw();
  });
}

function hasNoLease({ up, suspended, elector, runners, clock }: SimHost): boolean {
  if (!up || suspended) return false;
  const votes = elector?.alive === true;
  if (votes && (elector.leader === undefined || elector.leader === elector.name)) return false;
  return runners.every(({ deadman, scripts }) => {
    const { end, maintenance } = deadman.leased;
    return !scripts.promoted && !maintenance && end <= clock.now();
  });
}
