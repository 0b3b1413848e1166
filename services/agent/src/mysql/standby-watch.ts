// Tracks how far a primary's standbys have got. The primary does not know that, so its agent asks their servers at each
// observation.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration, Instant } from '@koi/lib/base/time';
import { otherMembers } from '../core/facts/invocation.ts';
import type { Follower } from '../core/synchronous/facts/snapshot.ts';
import { synchronousStandbysFor } from '../core/synchronous/rules/synchronous-standbys.ts';
import { now, within } from '../io/waiting.ts';
import { hasLasted, type Lapse, nextLapse } from './core/confirmation-lapse.ts';
import {
  type Failures,
  findUnseenStandbys,
  type UnseenStandby,
  withFailure,
} from './core/unseen-standbys.ts';
import { binaryLogsOf, bytesAfter } from './server/data-facts.ts';
import type { MysqlInstance } from './server/instance.ts';
import { type Connection, isBinlogDump, type ServerStatus } from './server/questions.ts';
import { reservedUsers, synchronousStandbyUser } from './steps/accounts.ts';

/** The time for which an observation waits for a host that has answered before. */
const WAIT_MAX: Duration = 200;

/**
 * The shorter wait for a read replica, which may be far away. If its answer comes later, its lag seems greater by the
 * time between two observations.
 */
const REPLICA_WAIT_MAX: Duration = 20;

/** The age after which a standby's answer proves nothing. */
const AGE_MAX: Duration = 2_000;

/**
 * The number of unexecuted transactions from which a host does not join the hosts in sync: it would delay a failover.
 */
const BEHIND_MAX = 1_000n;

/** A host that could not confirm commits may try to join again after this time. */
const REJOIN_AFTER: Duration = 10_000;

interface Peer {
  asking?: Promise<void> | undefined;
  /** The host's last status. `purged`: the GTIDs that the primary's binary logs lacked before the query. */
  answer?:
    | { readonly serverStatus: ServerStatus; readonly at: Instant; readonly purged: string }
    | undefined;
  failures?: Failures | undefined;
  lapse?: Lapse | undefined;
}

export class StandbyWatch {
  readonly #instance: MysqlInstance;
  readonly #peers = new Map<string, Peer>();
  #highest = 0n;

  constructor(instance: MysqlInstance) {
    this.#instance = instance;
  }

  /** Asks every other host's server for its status, and waits briefly for the answers. */
  async refresh({ purged }: ServerStatus): Promise<void> {
    const { invocation } = this.#instance;
    const { readReplicas } = invocation;
    const names = otherMembers(invocation).map(({ name }) => name);
    for (const name of this.#peers.keys()) if (!names.includes(name)) this.#peers.delete(name);
    const expected = names.map((name) => {
      const peer = this.#peers.getOrInsert(name, {});
      peer.asking ??= this.#ask(name, peer, purged);
      if (peer.failures !== undefined) return undefined;
      return within(readReplicas.includes(name) ? REPLICA_WAIT_MAX : WAIT_MAX, peer.asking);
    });
    // A late answer counts at the next observation.
    await Promise.allSettled(expected);
  }

  async #ask(name: string, peer: Peer, purged: string): Promise<void> {
    let failures: Failures | undefined;
    const serverStatus = await this.#instance.peerStatus(name).catch((error) => {
      failures = withFailure(peer.failures, messageOf(error), now());
      return undefined;
    });
    Object.assign(peer, {
      asking: undefined,
      answer: serverStatus && { serverStatus, at: now(), purged },
      failures,
      lapse: nextLapse(peer.lapse, this.#confirmationOf(name, serverStatus), REJOIN_AFTER, now()),
    });
  }

  /** Returns whether a host that should confirm commits follows with its koi-HOST account. */
  #confirmationOf(host: string, serverStatus: ServerStatus | undefined) {
    const { invocation } = this.#instance;
    const { inSync } = invocation;
    const isWanted = inSync && synchronousStandbysFor(invocation, inSync).hosts.includes(host);
    if (!isWanted || serverStatus?.channel?.receives !== 'yes') return 'untried';
    return serverStatus.channel.user === synchronousStandbyUser(host) ? 'works' : 'fails';
  }

  /** The most transactions that any standby has been seen to have. */
  get highest(): bigint {
    return this.#highest;
  }

  /** The hosts that should confirm commits, and follow without doing so. */
  get lapsing(): readonly string[] {
    return [...this.#peers].flatMap(([host, { lapse }]) => (lapse ? [host] : []));
  }

  /** Returns the standbys that may follow the primary, but do not answer its agent. `connections`: the primary's. */
  unseen(connections: readonly Connection[]): readonly UnseenStandby[] {
    const { readReplicas } = this.#instance.invocation;
    const peers = [...this.#peers].map(([host, { answer, failures }]) => ({
      host,
      failures,
      isReadReplica: readReplicas.includes(host),
      isReceiving: answer?.serverStatus.channel?.receives === 'yes',
    }));
    const users = ['koi', ...reservedUsers(this.#instance.invocation)];
    const own = connections.filter((one) => isBinlogDump(one) && users.includes(one.user));
    return findUnseenStandbys(peers, own.length, now());
  }

  /** The accounts of connected hosts that lack transactions which no log has. MySQL checks that only at a login. */
  get usersWithGaps(): readonly string[] {
    const peers = [...this.#peers.values()].filter((peer) => this.#lacksPurgedTransactions(peer));
    return peers.flatMap(({ answer }) => answer?.serverStatus.channel?.user ?? []);
  }

  /** Returns the hosts that have got the error that the primary cannot send the rest of its present binary log. */
  stuckIn(own: ServerStatus): readonly string[] {
    const instance = this.#instance;
    return [...this.#peers].flatMap(([host, { answer }]) => {
      const channel = answer?.serverStatus.channel;
      if (channel?.receiveError?.number !== instance.dialect.lacksLog) return [];
      const present = binaryLogsOf(instance, own).at(-1);
      return present?.endsWith(`/${channel.readTo.file}`) ? [host] : [];
    });
  }

  /** Whether a connected standby lacks transactions that the primary's binary logs no longer have. */
  #lacksPurgedTransactions({ answer }: Peer): boolean {
    if (answer?.serverStatus.channel?.receives !== 'yes' || now() - answer.at > AGE_MAX)
      return false;
    const { received } = this.#instance.progressOfPeer(answer.serverStatus);
    return !this.#instance.contains(received, answer.purged);
  }

  /**
   * Returns the hosts that replicate from this primary, with their progress. `own`: the primary's status, read after
   * `refresh`. A host with any transaction that the primary lacks is no follower.
   */
  followersOf(own: ServerStatus): readonly Follower[] {
    const instance = this.#instance;
    const logs = binaryLogsOf(instance, own);
    const { members = [], next = [] } = instance.invocation.inSync ?? {};
    return [...this.#peers].flatMap(([host, { answer, lapse }]) => {
      const channel = answer?.serverStatus.channel;
      if (answer === undefined || channel === undefined || now() - answer.at > AGE_MAX) return [];
      const { executed, received } = instance.progressOfPeer(answer.serverStatus, own.logged);
      const [flushed, replayed] = [
        instance.positionOf(received).offset,
        instance.positionOf(executed).offset,
      ];
      if (flushed > this.#highest) this.#highest = flushed;
      // A host that joins the hosts in sync reconnects with another account.
      const isConnected =
        channel.receives === 'yes' || (channel.receives === 'connecting' && next.includes(host));
      const works =
        isConnected && channel.executeError === undefined && answer.serverStatus.isReadOnly;
      if (this.#lacksPurgedTransactions({ answer }) || hasLasted(lapse)) return [];
      if (!works || !instance.contains(own.logged, received, own.writer)) return [];
      const keepsUp =
        members.includes(host) || (channel.executes && flushed - replayed < BEHIND_MAX);
      const unflushed = bytesAfter(logs, channel.readTo);
      const bytes = {
        received: channel.readTo.offset,
        unflushed,
        unreplayed: flushed === replayed ? unflushed : bytesAfter(logs, channel.executedTo),
      };
      return [
        {
          host,
          flushed,
          replayed,
          isStreaming: channel.receives === 'yes' && keepsUp,
          isPaused: false,
          bytes,
        },
      ];
    });
  }
}
