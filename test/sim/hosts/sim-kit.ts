// The objects that all parts of a simulated cluster share, such as the simulation, the network and the plan, and the
// observers that receive their events.

import type { ServerCluster } from '../database/server-cluster.ts';
import type { MirrorPair } from '../mirror/mirror-pair.ts';
import type { AnyConnection, Station } from '../network/connection.ts';
import type { FlowControl } from '../network/flow-control.ts';
import type { Network } from '../network/network.ts';
import type { Codec } from '../network/packet.ts';
import type { PoolerCluster } from '../pgbouncer/pooler-cluster.ts';
import type { Plan } from '../plan/plan.ts';
import type { RedisCluster } from '../redis/redis-cluster.ts';
import type { Random } from '../simulation/random.ts';
import type { SimProcess } from '../simulation/sim-process.ts';
import type { Simulation } from '../simulation/simulation.ts';
import type { ElectorEvents, RunnerEvents } from './daemon-events.ts';
import type { ElectorServer } from './elector-server.ts';

export interface SimKit {
  readonly plan: Plan;
  readonly sim: Simulation;
  readonly network: Network;
  readonly codec: Codec;
  /** Absent if no service replicates its data. */
  readonly servers?: ServerCluster | undefined;
  readonly secondServers?: ServerCluster | undefined;
  readonly redis?: RedisCluster | undefined;
  readonly poolers?: PoolerCluster | undefined;
  readonly mirror?: MirrorPair | undefined;
  readonly flow: FlowControl;
  readonly draw: (name: string) => Random;
  readonly keep: (connection: AnyConnection) => void;
  readonly processEnded: (process: SimProcess) => void;
}

export interface ElectorKit<Elector> extends SimKit {
  readonly observer: ElectorEvents<Elector>;
  readonly electorNamed: (name: string) => Elector;
}

/** An elector as seen by a daemon that dials it. `server` is undefined while the elector is down. */
export interface DialledElector {
  readonly host: Station;
  readonly server: ElectorServer | undefined;
}

export interface RunnerKit<Runner> extends SimKit {
  readonly observer: RunnerEvents<Runner>;
  readonly electorNamed: (name: string) => DialledElector;
}
