// The faults of a database's primary that measurements compare, whichever database it is: how long no server confirms a
// row after each.
import type { Duration } from '@koi/lib/base/time';
import type { TestNetwork } from '../daemons/cluster/test-network.ts';
import type { Confirmation } from '../databases/common/confirmations.ts';
import type { Writer } from '../databases/common/writer.ts';
import type { FaultyServers } from './faulty-servers.ts';
import { median, type Result, worst } from './figure.ts';

/** The longest time to wait until a server accepts writes. */
const PATIENCE: Duration = 180_000;

export interface Scene {
  readonly network: TestNetwork;
  readonly servers: FaultyServers;
  readonly writer: Writer;
  readonly primary: string;
  readonly standby: string;
}

export interface Fault {
  readonly name: string;
  readonly what: string;
  /** koi's bounds for the median and for the worst value. */
  readonly bounds: readonly [Duration, Duration];
  /** Starts the fault. Returns a function that ends it. */
  begin(scene: Scene): Promise<() => void>;
}

const nothing = (): void => {};

export const FAULTS: readonly Fault[] = [
  {
    name: 'host-killed',
    what: "the primary's host is killed",
    bounds: [3_500, 5_000],
    async begin({ network, servers, primary }) {
      network.blackOut(primary);
      servers.killHost(primary);
      return () => {
        network.boot(primary);
        servers.startHost(primary);
      };
    },
  },
  {
    name: 'switchover',
    what: 'planned switchover',
    bounds: [800, 1_500],
    async begin({ servers, primary, standby }) {
      await servers.switchOver(primary, standby);
      return nothing;
    },
  },
  {
    name: 'server-killed',
    what: 'the server itself is killed',
    bounds: [1_500, Number.POSITIVE_INFINITY],
    async begin({ servers, primary }) {
      servers.killServer(primary);
      return nothing;
    },
  },
];

/**
 * Causes a fault. Returns the time from the last row confirmed before its effect to the first one after it. The fault
 * lasts until that row, and then until `beforeRepair` resolves.
 */
export async function playFault(
  fault: Fault,
  scene: Scene,
  beforeRepair?: () => Promise<unknown>,
): Promise<Duration> {
  const { writer, primary } = scene;
  const { confirmed } = writer;
  const at = performance.now();
  const end = await fault.begin(scene);
  const before = confirmed.findLast((one) => one.host === primary && one.at <= at)?.connection;
  // If the same server is restarted, the client has to open a new connection.
  const isOld = (one: Confirmation) => one.host === primary && one.connection === before;
  const next = await writer.untilRow((one) => !isOld(one), at, PATIENCE);
  const last = confirmed.findLast((one) => isOld(one) && one.at < next.at);
  await beforeRepair?.();
  end();
  return next.at - Math.max(at, last?.at ?? at);
}

export function resultsOf(
  { what, bounds }: Pick<Fault, 'what' | 'bounds'>,
  gaps: readonly Duration[],
): readonly Result[] {
  const remark = `${gaps.length} rounds`;
  return [
    { what: `${what}, no row is confirmed, median`, value: median(gaps), bound: bounds[0], remark },
    { what: `${what}, no row is confirmed, worst`, value: worst(gaps), bound: bounds[1], remark },
  ];
}
