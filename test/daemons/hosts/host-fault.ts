// Lists the faults that can happen to one of several hosts: how each starts and ends, and how the cluster must react.
import type { TestCluster } from '../cluster/test-cluster.ts';
import type { TestNetwork } from '../cluster/test-network.ts';

/** The host with the fault: that of the master, that of the leader, or one that is both. */
export const victims = ['master', 'leader', 'both'] as const;
export type Victim = (typeof victims)[number];

/** The cluster and the hosts of a fault. */
export interface FaultScene {
  readonly network: TestNetwork;
  readonly cluster: TestCluster;
  /** The host with the fault. */
  readonly host: string;
  /**
   * The other host, for a fault between two hosts. It is the leader's if the fault only affects the master's
   * host.
   */
  readonly partner: string;
}

/**
 * The expected result. `failover`: exactly one, to another host. `nothing`: no script except status runs on the
 * master's host. `bounded`: either of the two, but never a long time without a master.
 */
export type Outcome = 'failover' | 'nothing' | 'bounded';

/** One fault. */
export interface HostFault {
  readonly name: string;
  /** Starts the fault. The returned function ends it. */
  begin(scene: FaultScene): () => void;
  readonly outcome: Readonly<Record<Victim, Outcome>>;
}

/** A lost host of the master is replaced. If only the leader's host is lost, the master does not notice. */
const hostLost = { master: 'failover', leader: 'nothing', both: 'failover' } as const;
const harmless = { master: 'nothing', leader: 'nothing', both: 'nothing' } as const;
const byChance = { master: 'bounded', leader: 'bounded', both: 'bounded' } as const;

/** The seconds without and with a carrier. */
const flap = { down: 0.5, up: 0.5 } as const;

export const hostFaults: readonly HostFault[] = [
  {
    name: 'host-killed',
    begin({ network, cluster, host }) {
      // The cable comes first, because a host without power cannot close its connections.
      network.unplug(host);
      cluster.host(host).kill();
      network.blackOut(host);
      return () => {
        network.boot(host);
        cluster.host(host).start();
      };
    },
    outcome: hostLost,
  },
  {
    name: 'cable-pulled',
    begin({ network, host }) {
      network.setCarrier(host, false);
      return () => network.setCarrier(host, true);
    },
    outcome: hostLost,
  },
  {
    name: 'silent-cut',
    begin({ network, host }) {
      network.unplug(host);
      return () => network.plug(host);
    },
    outcome: hostLost,
  },
  {
    name: 'deaf',
    begin({ network, host }) {
      network.drop(undefined, host);
      return () => network.passAll();
    },
    outcome: hostLost,
  },
  {
    name: 'mute',
    begin({ network, host }) {
      network.drop(host, undefined);
      return () => network.passAll();
    },
    outcome: hostLost,
  },
  {
    name: 'cut-between-two',
    begin({ network, host, partner }) {
      network.dropBetween(host, partner);
      return () => network.passAll();
    },
    outcome: harmless,
  },
  { name: 'loss-10', begin: (scene) => lose(scene, 10), outcome: harmless },
  { name: 'loss-30', begin: (scene) => lose(scene, 30), outcome: byChance },
  {
    name: 'flapping-link',
    begin({ network, host }) {
      const [down, up] = [false, true].map((present) => network.carrierCommand(host, present));
      const [pull, plug] = [down?.join(' '), up?.join(' ')];
      const loop = `while ${pull}; sleep ${flap.down}; ${plug}; do sleep ${flap.up}; done`;
      const flapping = network.startInSwitch('sh', '-c', loop);
      return () => {
        flapping.kill('SIGKILL');
        network.setCarrier(host, true);
      };
    },
    outcome: byChance,
  },
  {
    name: 'runner-stopped',
    begin: (scene) => stop(scene, ['runner']),
    outcome: hostLost,
  },
  {
    name: 'elector-stopped',
    begin: (scene) => stop(scene, ['elector']),
    outcome: harmless,
  },
  {
    name: 'both-stopped',
    begin: (scene) => stop(scene, ['elector', 'runner']),
    outcome: hostLost,
  },
];

function lose({ network, host }: FaultScene, percent: number): () => void {
  network.lose(host, percent);
  return () => network.passAll();
}

function stop(
  { cluster, host }: FaultScene,
  daemons: readonly ('elector' | 'runner')[],
): () => void {
  for (const daemon of daemons) cluster.host(host).signal(daemon, 'SIGSTOP');
  return () => {
    for (const daemon of daemons) cluster.host(host).signal(daemon, 'SIGCONT');
  };
}
