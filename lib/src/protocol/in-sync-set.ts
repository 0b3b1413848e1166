// The hosts that together have every confirmed commit of a service that replicates its data (rules D1 to D5). The
// leader keeps this set in the charter, and the service on the master makes its commits wait for it.

/** Whether commits wait for replicas. `available`: if no replica is left, the primary continues alone. */
export const COMMIT_POLICIES = ['available', 'strict', 'off'] as const;
export type CommitPolicy = (typeof COMMIT_POLICIES)[number];

/** A position in a service's data (service-data.ts), and a host that has everything up to it. */
export interface DataPoint {
  readonly data: string;
  readonly host: string;
}

/** D15: the format of an incarnation, the text that identifies one run of a server's process. */
export const INCARNATION_PATTERN = /^[A-Za-z0-9.-]{1,128}$/;

export interface UnprovenStandby {
  readonly host: string;
  /** The incarnation of its server before the maintenance, if known. */
  readonly incarnation: string | undefined;
}

/** D15: the standbys whose data somebody may have replaced during maintenance. */
export interface Unproven {
  /** The master at the start of the maintenance. It has every commit that they may have lost. */
  readonly primary: string;
  readonly standbys: readonly UnprovenStandby[];
}

export interface InSyncSet {
  readonly service: string;
  /** Rises with each change. */
  readonly number: number;
  /** D1: each confirmed commit is on the disks of a majority of them. */
  readonly members: readonly string[];
  /**
   * D2: the hosts proposed to replace them; until then commits wait for majorities of both. Empty: there is no
   * proposal.
   */
  readonly next: readonly string[];
  readonly commits: CommitPolicy;
  /** D4: the record that the present master needs before it accepts writes; undefined: none. D7: 0 after a loss. */
  readonly needed: DataPoint | undefined;
  /** D5: the last record of a primary that has shut down in order. It counts for the next election alone. */
  readonly end: DataPoint | undefined;
  /** D15: the members that have not been seen to catch up since maintenance. Absent: there are none. */
  readonly unproven?: Unproven | undefined;
}

/** D10: what a read replica does. Only one that is `serving` gets readers from load balancers. */
export const READ_REPLICA_STATES = ['unready', 'serving', 'delayed', 'paused'] as const;
export type ReadReplicaState = (typeof READ_REPLICA_STATES)[number];

/** What a service that replicates its data reports. */
export interface ReplicationReport {
  /** D3: the request to seal that `position` answers; 0: none. Without a position, the service has not sealed. */
  readonly sealed: number;
  /** D2: the number of the set for which this primary's commits are proved to wait; 0: none. */
  readonly inForce: number;
  /** Undefined: it is not a primary, or has not reported yet. */
  readonly commits: CommitPolicy | undefined;
  /**
   * On a primary, the hosts that keep up with it. On a sealed standby, the list of hosts that its service has stored,
   * which counts while the charter has no set.
   */
  readonly replicas: readonly string[];
  /** D5: the epoch whose primary has shut down in order here, with its last record at `position`; 0: none. */
  readonly ended: number;
  /** The last record on its disk (service-data.ts); empty unless it is sealed or has shut down in order. */
  readonly position: string;
  /** By its last status, it follows the present master or is it, and has all data up to here on disk. */
  readonly durable?: string | undefined;
  /** D9: the epoch of that master. */
  readonly durableEpoch?: number | undefined;
  /** D15: identifies the server's process at the last status. It changes with each start of the server. */
  readonly incarnation?: string | undefined;
  /** D7: its settings accept that this host becomes master without commits that only others have. */
  readonly acceptsLoss: boolean;
  /** D10: its settings make this host a read replica. Absent: they do not. */
  readonly readReplica?: ReadReplicaState | undefined;
  /** D16: this primary has every confirmed commit, has lost all its standbys, and its writes wait. Absent: no. */
  readonly stalled?: boolean | undefined;
}

/** How many services may have a set. */
export const IN_SYNC_SETS_MAX = 32;

/** D16: whether this host is the only member of the set, and no other hosts are proposed. */
export function isAloneIn({ members, next }: InSyncSet, host: string): boolean {
  return members.length === 1 && members[0] === host && next.length === 0;
}

/**
 * Returns the words for what a failure may lose, for messages: "confirmed commits", or "writes" under the policy `off`,
 * with which replicas confirm nothing.
 */
export function describeLosable({ commits }: InSyncSet): string {
  return commits === 'off' ? 'writes' : 'confirmed commits';
}

/**
 * D4: returns how many members have to seal (stop following the old primary, and report their position) before a master
 * is chosen: then one of them has every confirmed commit. It is 1 if commits do not wait for replicas.
 */
export function sealsNeeded({ members, commits }: InSyncSet): number {
  return commits === 'off' ? 1 : members.length - Math.floor(members.length / 2);
}
