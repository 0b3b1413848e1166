// Calls the admin API of a test cluster's electors. A dead or stopped elector never delays a test: if the last
// known leader does not answer soon, all living electors are asked at once. Only the leader's answer counts.
import { AdminService } from '@koi/gen/koi/admin/v1/admin_service_pb';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import { openChannel, openClient } from '@koi/lib/rpc/channel.fixture';
import { type GrpcDefinition, grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import type { DialTls } from '@koi/lib/tls/tls-dial';
import type { Channel, Client } from 'nice-grpc';

/** The admin API of one elector. */
export type AdminClient = Client<GrpcDefinition<typeof AdminService>>;

/** A leader answers within milliseconds. If one takes longer than this, it is probably being replaced. */
const ASK_MAX: Duration = 600;

/**
 * Tests ask twenty times a second. Asking all electors each time would make two of them relay every call to the
 * leader.
 */
const LEADER_MAX: Duration = 100;

/** Clients for all electors of a test cluster. */
export class TestAdmin {
  readonly #targets: ReadonlyMap<string, string>;
  readonly #channels = new Map<string, Channel>();
  readonly #clients = new Map<string, AdminClient>();
  #leader = '';

  /** `targets`: the address of each elector, by name. `tlsOf`: the TLS settings for each. */
  constructor(
    targets: ReadonlyMap<string, string>,
    tlsOf: (elector: string) => DialTls | undefined = () => undefined,
  ) {
    this.#targets = targets;
    for (const [name, target] of targets) {
      const channel = openChannel(target, { tls: tlsOf(name) });
      this.#channels.set(name, channel);
      this.#clients.set(name, openClient(grpcDefinition(AdminService), channel));
    }
  }

  /** The client for one elector. */
  of(elector: string): AdminClient {
    const client = this.#clients.get(elector);
    if (client === undefined) throw new Error(`there is no elector ${elector}`);
    return client;
  }

  /** The address of one elector. */
  address(elector: string): string {
    const target = this.#targets.get(elector);
    if (target === undefined) throw new Error(`there is no elector ${elector}`);
    return target;
  }

  /** The leader's view of the cluster. Undefined if none of these electors leads. */
  async cluster(electors: readonly string[]): Promise<Cluster | undefined> {
    if (electors.includes(this.#leader)) {
      const answer = await this.#ask(this.#leader, LEADER_MAX);
      if (answer?.cluster?.leader === this.#leader) return answer.cluster;
    }
    const answers = await Promise.all(electors.map((elector) => this.#ask(elector, ASK_MAX)));
    const cluster = answers
      .filter((answer) => answer !== undefined)
      .filter(({ elector, cluster }) => cluster?.leader === elector)
      .map(({ cluster }) => cluster)
      .filter((cluster) => cluster !== undefined)
      .toSorted((one, other) => Number(other.term - one.term))[0];
    this.#leader = cluster?.leader ?? '';
    return cluster;
  }

  /** Closes every channel. */
  close(): void {
    for (const channel of this.#channels.values()) channel.close();
  }

  async #ask(elector: string, patience: Duration) {
    try {
      return await this.of(elector).getCluster({}, { signal: AbortSignal.timeout(patience) });
    } catch {
      return undefined;
    }
  }
}
