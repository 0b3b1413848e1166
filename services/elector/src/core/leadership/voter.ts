// Grants terms to other electors, so that two of them never lead at once. It keeps what this elector has promised (P1
// to P3) and stored (C1, C3, C4): one grant per term, none to others while it is bound, and none before its record is
// on disk.
import { type Instant, LONG_AGO, latest } from '@koi/lib/base/time';
import { type Charter, newer, newestEpoch } from '../facts/charter.ts';
import type { ElectorRecord, Outputs } from '../facts/effect.ts';
import {
  covers,
  type GrantReach,
  grantReachOf,
  maxReach,
  residueUntilDown,
} from '../facts/lease-lengths.ts';
import type { RefusalReason } from '../facts/message.ts';
import type { ElectorOptions } from '../facts/options.ts';
import { DurableWrites } from './durable-writes.ts';
import { Binding } from './lease.ts';
import type { Peer, Peers } from './peers.ts';

/** P1: an elector whose list differs from its charter's by more than this grants nothing. */
export const LIST_DIFFERENCE_MAX = 1;

/** What the parts of an elector share. */
export interface ElectorDependencies {
  readonly options: ElectorOptions;
  readonly peers: Peers;
  readonly voter: Voter;
  readonly outputs: Outputs;
}

export class Voter {
  readonly disk: DurableWrites;
  readonly binding: Binding;
  #record: ElectorRecord;
  readonly #options: ElectorOptions;
  readonly #peers: Peers;
  /** P3: the elector named by the grant that was on disk at the start. */
  readonly #storedGrantee: string | undefined;
  readonly #abstainsUntil: Instant;
  /** How far the grants of this process reach, and the longest reach that may remain of earlier processes' grants. */
  readonly #own: GrantReach;
  readonly #found: GrantReach;
  readonly #startedAt: Instant;
  /** The highest term that anybody has reported. Our own claims must be above it (P6, P7). */
  #reportedTerm = 0;
  /** The numbers of the writes that contain the current grant and charter. 0 if they were on disk at the start. */
  #grantWrite = 0;
  #charterWrite = 0;

  constructor(
    options: ElectorOptions,
    peers: Peers,
    outputs: Outputs,
    record: ElectorRecord,
    now: Instant,
  ) {
    this.#options = options;
    this.#peers = peers;
    this.#record = record;
    this.disk = new DurableWrites(outputs, options.times.heartbeat);
    this.binding = new Binding(options.times);
    this.#storedGrantee = record.grantedTo;
    this.#startedAt = now;
    this.#own = grantReachOf(options.times);
    this.#found = maxReach(this.#own, record.reach ?? this.#own);
    this.#abstainsUntil = now + this.#found.binding;
  }

  get charter(): Charter | undefined {
    return this.#record.charter;
  }

  /** The highest term that this elector has granted, claimed or stored. Every message carries it. */
  get term(): number {
    return Math.max(this.#record.grantedTerm, this.#record.charter?.version.term ?? 0);
  }

  /** The last term that had a leader, as far as this elector's charter shows. */
  get lastLedTerm(): number {
    return this.#record.charter?.version.term ?? 0;
  }

  /** The highest term known, including those that others have reported (P4, P6). */
  get highestTerm(): number {
    return Math.max(this.term, this.#reportedTerm, this.#peers.highestTerm());
  }

  /** P7: records a reported term. This elector's own claims must be above it. */
  tell(term: number): void {
    this.#reportedTerm = Math.max(this.#reportedTerm, term);
  }

  /** Whether it has recently started, so that it grants only the elector named in its stored grant (P3). */
  abstains(towards: string, now: Instant): boolean {
    return now < this.#abstainsUntil && towards !== this.#storedGrantee;
  }

  /** P3: the residue that a grant of this term carries. */
  residue(term: number, now: Instant): number {
    return Math.max(this.#bindingResidue(term, now), this.#mastershipResidue(now));
  }

  #bindingResidue(term: number, now: Instant): number {
    return Math.max(this.binding.residue(term, now), this.#abstainsUntil - now, 0);
  }

  /**
   * Returns the residue for a master that may have a lease under earlier, longer times, or 0 if the times were not
   * longer. M2: a new leader adds Δ and demoteGrace to the residue, and then the drift. That wait must outlast the
   * lease.
   */
  #mastershipResidue(now: Instant): number {
    if (covers(this.#own, this.#found)) return 0;
    return residueUntilDown(this.#startedAt + this.#found.mastership - now, this.#options.times);
  }

  /** Why this elector would not grant a candidate a new term now. Undefined if it would. */
  objection(candidate: string, now: Instant): RefusalReason | undefined {
    if (candidate !== this.#options.name && !this.#agrees(candidate)) return 'digest';
    if (this.listDiffers()) return 'list';
    // C4: if others have a charter and we have none, our disk may have been replaced, and a grant forgotten.
    if (this.charter === undefined && this.#peers.hearsCharter(now)) return 'empty';
    const boundTo = this.binding.to(now);
    if (boundTo !== undefined && boundTo !== candidate) return 'bound';
    if (this.abstains(candidate, now)) return 'abstaining';
    return undefined;
  }

  #agrees(candidate: string): boolean {
    const peer = this.#peers.find(candidate);
    return peer?.listed !== undefined && this.#peers.agrees(peer);
  }

  /**
   * P1: whether our list differs by more than one elector from the one in our charter. P12: a newer charter that a
   * listed elector has shown counts at once, because electors that were given up may be a majority of their own list.
   */
  listDiffers(): boolean {
    const shown = this.#peers.listed().map(({ told }) => told?.charter);
    const written = newestOf([this.charter, ...shown])?.electors;
    if (written === undefined) return false;
    const own = this.#options.electors.map((elector) => elector.name);
    const added = own.filter((name) => !written.includes(name)).length;
    const removed = written.filter((name) => !own.includes(name)).length;
    return added + removed > LIST_DIFFERENCE_MAX;
  }

  /** For how much longer it abstains or is bound to another elector. Prospects and refusals report this. */
  occupiedFor(candidate: string, now: Instant): number {
    const bound = this.binding.to(now) === candidate ? LONG_AGO : this.binding.until;
    const abstains = this.abstains(candidate, now) ? this.#abstainsUntil : LONG_AGO;
    return Math.max(0, latest(bound, abstains) - now);
  }

  /**
   * Grants or renews a term, or returns why not. P3: it binds from this moment, even before it is on disk. `onDurable`
   * runs when the grant may be sent (P2). For a renewal that is immediately. It never runs if a newer grant has
   * replaced this one.
   */
  grant(
    to: string,
    term: number,
    now: Instant,
    onDurable: (now: Instant) => void,
  ): RefusalReason | undefined {
    const objection = this.objection(to, now);
    if (objection === 'digest') return objection;
    if (this.#exhausted(to, term)) return 'term';
    if (objection !== undefined) return objection;
    // P3: a renewal is written too if the record has only shorter bindings.
    if (term > this.#record.grantedTerm || !covers(this.#record.reach, this.#own)) {
      this.#grantWrite = this.#write({ grantedTerm: term, grantedTo: to }, now);
    }
    this.binding.bind(to, term, now);
    this.disk.whenDurable(`grant to ${to}`, this.#grantWrite, now, (then) => {
      if (this.#record.grantedTerm === term && this.#record.grantedTo === to) onDurable(then);
    });
    return undefined;
  }

  /**
   * Changes the record, and returns the number of its write. P3: the reach of earlier processes' grants stays in the
   * record as long as they may matter.
   */
  #write(change: Partial<ElectorRecord>, now: Instant): number {
    const reach = now < this.#startedAt + this.#found.mastership ? this.#found : this.#own;
    this.#record = { ...this.#record, ...change, reach };
    return this.disk.write(this.#record, now);
  }

  /** P2: whether this term can never be granted to that elector any more. */
  #exhausted(to: string, term: number): boolean {
    if (term < this.term) return true;
    return term === this.#record.grantedTerm && this.#record.grantedTo !== to;
  }

  /**
   * C1: stores a leader's version. `onDurable` runs when it may be acknowledged. Returns false if its term is outdated.
   */
  store(charter: Charter, from: string, now: Instant, onDurable: (now: Instant) => void): boolean {
    if (charter.version.term < this.term) return false;
    if (newer(charter.version, this.charter?.version)) {
      const raises = charter.version.term > this.#record.grantedTerm;
      const granted = raises ? { grantedTerm: charter.version.term, grantedTo: from } : {};
      this.#charterWrite = this.#write({ ...granted, charter }, now);
      if (raises) this.#grantWrite = this.#charterWrite;
    }
    this.disk.whenDurable(`charter of ${from}`, this.#charterWrite, now, onDurable);
    return true;
  }

  /**
   * C4: if this elector has no charter, adopts the newest one that the others have reported, and returns whether it
   * did. It then grants only higher terms. All others must have reported first, and each must have a charter, or none
   * of them ever had a master. This must wait until the abstention is over and no leader is heard: a leader sends its
   * charter itself, and refusing its term would only make it resign.
   */
  adopt(now: Instant): boolean {
    if (this.charter !== undefined || now < this.#abstainsUntil) return false;
    if (this.#peers.leader(now) !== undefined) return false;
    const told = this.#peers.listed().map((peer: Peer) => peer.told);
    const charters: Charter[] = [];
    let term = this.#record.grantedTerm;
    for (const holding of told) {
      if (holding === undefined) return false;
      if (holding.charter !== undefined) charters.push(holding.charter);
      term = Math.max(term, holding.term);
    }
    const newest = newestOf(charters);
    if (newest === undefined) return false;
    const founding = charters.every((charter) => newestEpoch(charter) === 0);
    if (charters.length < told.length && !founding) return false;
    const adopted = { grantedTerm: term, grantedTo: undefined, charter: newest };
    this.#charterWrite = this.#write(adopted, now);
    this.#grantWrite = this.#charterWrite;
    return true;
  }

  /** The moments at which this elector becomes free without any message. */
  deadlines(): readonly Instant[] {
    return [this.disk.retryAt, this.#abstainsUntil, this.binding.until];
  }
}

/** The newest of these charters. Undefined if there is none. */
export function newestOf(charters: readonly (Charter | undefined)[]): Charter | undefined {
  let newest: Charter | undefined;
  for (const charter of charters) {
    if (charter !== undefined && newer(charter.version, newest?.version)) newest = charter;
  }
  return newest;
}
