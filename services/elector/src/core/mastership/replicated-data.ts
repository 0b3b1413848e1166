// The leader's care for services that replicate their data: which hosts are in sync, and when services have to seal.
import type { Duration, Instant } from '@koi/lib/base/time';
import { SealRequest } from '../choice/seal-request.ts';
import { isReplicating } from '../choice/sealed-data.ts';
import { UnchangedData } from '../choice/unchanged-data.ts';
import type { MastershipDependencies } from '../timeline/timeline-writer.ts';
import { CatchUpWatch } from './catch-up-watch.ts';
import { InSyncKeeper } from './in-sync-keeper.ts';

/** How long services may take to seal without holding up a failover. */
const SEALED_WITHIN: Duration = 1_000;

export class ReplicatedData {
  readonly seal: SealRequest;
  readonly unchanged = new UnchangedData();
  readonly #dependencies: MastershipDependencies;
  readonly #keeper: InSyncKeeper;
  readonly #catchUp: CatchUpWatch;
  #isReplicating = false;

  constructor(dependencies: MastershipDependencies) {
    this.#dependencies = dependencies;
    this.seal = new SealRequest(dependencies.replication.term);
    this.#keeper = new InSyncKeeper(dependencies);
    this.#catchUp = new CatchUpWatch(dependencies);
  }

  /** Opens or ends the request to seal, and tracks the hosts' data. Call this before choosing a master. */
  update(now: Instant): void {
    this.seal.update(this.#needsSeals(now), now);
    this.unchanged.update(this.#dependencies.roster, this.seal.number, now);
  }

  /**
   * D3: whether services must seal now. A silent master may come back, and services that seal stop following it, so
   * they are asked as late as possible.
   */
  #needsSeals(now: Instant): boolean {
    const { options, roster, replication, assumedLease } = this.#dependencies;
    const { draft } = replication;
    this.#isReplicating = isReplicating({ charter: draft, roster, options, now });
    if (draft.maintenance || !this.#isReplicating) return false;
    if (draft.master === undefined) return true;
    const isHeard = roster.heard(roster.get(draft.master), now);
    return !isHeard && now >= assumedLease.countedOutAt - SEALED_WITHIN;
  }

  /** Changes the sets by what the master has reported. */
  review(now: Instant): void {
    this.#keeper.review(now);
    this.#catchUp.review(now);
  }

  deadlines(): readonly Instant[] {
    if (!this.#isReplicating) return [];
    const silentAt = this.#dependencies.assumedLease.countedOutAt - SEALED_WITHIN;
    return [silentAt, this.seal.answersDueAt];
  }
}
