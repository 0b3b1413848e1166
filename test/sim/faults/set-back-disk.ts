// Sets a host's database back to a snapshot, as far as the protocol's assumptions allow that: the electors have heard
// how much it had (D9).
import type { Cluster } from '../cluster/cluster.ts';
import { DATABASE } from '../hosts/sim-database.ts';
import type { SimElector } from '../hosts/sim-elector.ts';
import type { SimStore } from '../hosts/sim-store.ts';
import { powerCut } from './process-faults.ts';
import type { Storm } from './storm.ts';

/** How many heartbeats the clients pause at most, until the electors have heard the last position. */
const PAUSE_HEARTBEATS = 15;

/** How many records a snapshot may lack. */
const LACKS_MAX = 200;

/** The clients pause. Then a host dies and loses its last records, and often the master's host dies, too. */
export function setBackDisk(storm: Storm): void {
  const { cluster, random } = storm;
  const { stores, sim, times } = cluster;
  const store = stores?.replaceable;
  if (stores === undefined || store === undefined) return;
  const until = sim.now + PAUSE_HEARTBEATS * times.heartbeat;
  stores.pauseClients(until);
  const look = () => {
    if (sim.now >= until || !stores.isReplaceable(store)) return;
    if (!isHeard(cluster, store)) {
      storm.later(times.heartbeat / 2, look);
      return;
    }
    stores.pauseClients(sim.now);
    const witnesses = cluster.electors.filter(({ alive }) => alive).map(({ process }) => process);
    const isNew = ({ alive, process }: SimElector) => alive && !witnesses.includes(process);
    const isForgotten = () => cluster.electors.filter(isNew).length > cluster.electors.length / 2;
    const host = cluster.hosts.find(({ name }) => name === store.host);
    powerCut(storm, host, random.between(0, times.masterLease));
    stores.setBack(store, random.whole(1, LACKS_MAX), isForgotten);
    if (random.chance(0.3)) return;
    const loseMaster = () => {
      const away = random.between(1, 4) * (times.masterLease + times.demoteGrace);
      powerCut(storm, cluster.master && cluster.hostOf(cluster.master), away);
    };
    storm.later(random.exponential(times.heartbeat), loseMaster);
  };
  look();
}

/** Whether every running elector has a report with all that this store has. */
function isHeard({ electors, stores }: Cluster, { name, memory }: SimStore): boolean {
  const durableAt = (elector: SimElector) =>
    elector
      .view()
      ?.runners.find((runner) => runner.name === name)
      ?.report?.services.find((service) => service.name === DATABASE)?.replication?.durable;
  const position = stores?.tree.positionOf(memory);
  return electors.every((elector) => !elector.alive || durableAt(elector) === position);
}
