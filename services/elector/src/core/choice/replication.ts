// Replicates the charter from the leader to all electors. New versions are sent at once and repeated with each
// heartbeat, and are committed when a majority has them on disk (C1, C2).
import type { Instant } from '@koi/lib/base/time';
import type { Charter, Version } from '../facts/charter.ts';
import { majority, type Peer } from '../leadership/peers.ts';
import type { ElectorDependencies } from '../leadership/voter.ts';

/** The number of versions that may wait for their commit. Further orders are refused until some are committed. */
export const PROPOSALS_MAX = 64;

interface Proposal {
  readonly charter: Charter;
  readonly onCommit: (charter: Charter, now: Instant) => void;
}

/** The charter for the modules that decide: the whole one, or the view of one group of services (group-charter.ts). */
export interface CharterBook {
  readonly term: number;
  /** Whether too many versions wait for their commit. */
  readonly full: boolean;
  /** The newest version written by this leader, committed or not. */
  readonly draft: Charter;
  /** The newest committed version; undefined until C2's commit. */
  readonly committed: Charter | undefined;
  /** The whole timeline of the draft. The events of all groups share one count. */
  readonly events: Charter['decisions'];
  /**
   * Writes the next version. `onCommit` runs when a majority has it on disk, or never if the leadership ends
   * first.
   */
  propose(
    change: Partial<Charter>,
    now: Instant,
    onCommit: (charter: Charter, now: Instant) => void,
  ): void;
}

/** The charter of one leader during one term. */
export class Replication implements CharterBook {
  readonly term: number;
  readonly #dependencies: ElectorDependencies;
  /** The newest index of this term that each elector has on disk. */
  readonly #acknowledged = new Map<string, number>();
  #proposals: Proposal[] = [];
  #closed = false;
  /** The newest version that this leader has written, committed or not. */
  draft: Charter;
  /** The newest committed version; undefined until C2's commit. */
  committed: Charter | undefined;

  constructor(term: number, inherited: Charter, dependencies: ElectorDependencies) {
    this.term = term;
    this.#dependencies = dependencies;
    this.draft = { ...inherited, version: { term, index: 0 } };
  }

  get events(): Charter['decisions'] {
    return this.draft.decisions;
  }

  get full(): boolean {
    return this.#proposals.length >= PROPOSALS_MAX;
  }

  /** Drops the pending proposals at the end of the leadership. Their orders are answered elsewhere, or not at all. */
  close(): void {
    this.#closed = true;
    this.#proposals = [];
  }

  propose(
    change: Partial<Charter>,
    now: Instant,
    onCommit: (charter: Charter, now: Instant) => void,
  ): void {
    const charter: Charter = {
      ...this.draft,
      ...change,
      version: { term: this.term, index: this.draft.version.index + 1 },
      revision: this.draft.revision + 1,
      electors: this.#dependencies.options.electors.map((elector) => elector.name),
    };
    this.draft = charter;
    this.#proposals.push({ charter, onCommit });
    for (const peer of this.#dependencies.peers.values()) {
      if (this.#reaches(peer, now))
        this.#dependencies.outputs.send(peer.name, { kind: 'store', charter });
    }
    this.#dependencies.voter.store(charter, this.#dependencies.options.name, now, (then) => {
      this.acknowledge(this.#dependencies.options.name, charter.version, then);
    });
  }

  /** With each heartbeat, sends the newest version to the electors that have not acknowledged it. */
  repeat(now: Instant): void {
    for (const peer of this.#dependencies.peers.values()) {
      if (!this.#reaches(peer, now)) continue;
      if ((this.#acknowledged.get(peer.name) ?? 0) < this.draft.version.index) {
        this.#dependencies.outputs.send(peer.name, { kind: 'store', charter: this.draft });
      }
    }
  }

  /**
   * Whether a message can be sent to an elector. P1: one that is not in our list can be reached only over the stream
   * that it opened.
   */
  #reaches(peer: Peer, now: Instant): boolean {
    return (
      peer.connected || (peer.listed === undefined && this.#dependencies.peers.heard(peer, now))
    );
  }

  /**
   * Records that an elector has stored a version, and commits all versions that a majority has. C1: only
   * acknowledgements of this leader's term count. A later index acknowledges the earlier ones.
   */
  acknowledge(elector: string, version: Version, now: Instant): void {
    if (this.#closed || version.term !== this.term) return;
    const index = Math.max(version.index, this.#acknowledged.get(elector) ?? 0);
    this.#acknowledged.set(elector, index);
    const committed = this.#majorityIndex();
    while (
      this.#proposals[0] !== undefined &&
      this.#proposals[0].charter.version.index <= committed
    ) {
      const proposal = this.#proposals.shift();
      if (proposal === undefined) break;
      this.committed = proposal.charter;
      proposal.onCommit(proposal.charter, now);
    }
  }

  /**
   * C4: records the version that an elector reports when a stream opens. If its disk was replaced or is older, its
   * earlier acknowledgements no longer count, and it gets the newest version again.
   */
  introduced(elector: string, held: Version | undefined): void {
    const index = held?.term === this.term ? held.index : 0;
    if (index >= (this.#acknowledged.get(elector) ?? 0)) return;
    this.#acknowledged.set(elector, index);
  }

  /** The newest index that a majority of the configured electors has on disk. */
  #majorityIndex(): number {
    const indexes = this.#dependencies.options.electors
      .map((elector) => this.#acknowledged.get(elector.name) ?? 0)
      .sort((a, b) => b - a);
    return indexes[majority(this.#dependencies.options) - 1] ?? 0;
  }
}
