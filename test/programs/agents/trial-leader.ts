// Plays the leader in tests of agents that replicate data. The scripts of each host report to it, and the production
// rules decide which hosts are in sync, which one may be promoted, and with which data.
import type { Action } from '@koi/lib/base/service-action';
import type { Duration, Instant } from '@koi/lib/base/time';
import type { InSyncSet, ReplicationReport } from '@koi/lib/protocol/in-sync-set';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import { Roster } from '../../../services/elector/src/core/choice/roster.ts';
import { SealRequest } from '../../../services/elector/src/core/choice/seal-request.ts';
import {
  acceptedLoss,
  awaitedSeals,
  setsAfterElection,
  setsAfterRelease,
} from '../../../services/elector/src/core/choice/sealed-data.ts';
import { optionsFor } from '../../../services/elector/src/core/elector-core.fixture.ts';
import {
  type Charter,
  foundingCharter,
  lackOfData,
} from '../../../services/elector/src/core/facts/charter.ts';
import { InSyncKeeper } from '../../../services/elector/src/core/mastership/in-sync-keeper.ts';
import { Replicas } from '../../../services/runner/src/core/service/replicas.ts';
import { parseReportTexts } from '../../../services/runner/src/io/reports/report-texts.ts';

const SERVICE = 'trial';

/** So long that a host counts as heard until the test removes it. */
const HEARTBEAT = 1_000_000_000;

/** Longer than the leader waits for seals, and then before it accepts a loss (D7). */
const SEARCH_LASTS: Duration = 60_000;

export class TrialLeader {
  #skipped: Duration = 0;
  #charter: Charter;
  readonly #options = optionsFor('leader', 1);
  readonly #roster = new Roster({ ...this.#options.times, heartbeat: HEARTBEAT });
  readonly #seal = new SealRequest(1);
  readonly #keeper: InSyncKeeper;
  readonly #replicas = new Map<string, Replicas>();
  #reports = 0;
  #keepsSets = true;

  constructor(hosts: readonly string[]) {
    this.#charter = { ...foundingCharter(), runners: hosts };
    for (const host of hosts) this.#replicas.set(host, new Replicas());
    const charter = () => this.#charter;
    const propose = (
      change: Partial<Charter>,
      _note: unknown,
      now: number,
      done?: (charter: Charter, now: number) => void,
    ) => {
      this.#change(change);
      done?.(this.#charter, now);
    };
    this.#keeper = new InSyncKeeper({
      roster: this.#roster,
      replication: {
        get draft() {
          return charter();
        },
        get committed() {
          return charter();
        },
      },
      timeline: { propose, note: () => {} },
      peers: { hearsMajority: () => true },
    });
  }

  /** The clock skips the waits of a search for a master, so that no test sleeps through them. */
  get #now(): Instant {
    return performance.now() + this.#skipped;
  }

  #change(part: Partial<Charter>): void {
    this.#charter = { ...this.#charter, ...part, revision: this.#charter.revision + 1 };
  }

  /** The hosts in sync; undefined if no service has reported any. */
  get set(): InSyncSet | undefined {
    return this.#charter.inSync[0];
  }

  /** What a host has last reported about its replication. */
  reportOf(host: string): ReplicationReport | undefined {
    return this.#roster.get(host)?.report?.services[0]?.replication;
  }

  /** The members that are about to be removed, or will be unless the master reports them soon. */
  get leaving(): readonly string[] {
    const { master } = this.#charter;
    if (master === undefined || this.set === undefined) return [];
    const { members, next } = this.set;
    const { replicas = [] } = this.reportOf(master) ?? {};
    const stays = (host: string) =>
      host === master || (replicas.includes(host) && (next.length === 0 || next.includes(host)));
    return members.filter((host) => !stays(host));
  }

  /** While this is false the leader has no in-sync sets, as when it has just opened a charter without any. */
  set keepsSets(keepsSets: boolean) {
    this.#keepsSets = keepsSets;
    if (!keepsSets) this.#change({ inSync: [] });
  }

  get isSealing(): boolean {
    return this.#seal.number !== undefined;
  }

  /** A script starts. `ended` then receives the text that it has written about its replicas. */
  begins(host: string, action: Action): void {
    const { epoch } = this.#charter;
    const orders = { inSync: [], environment: { epoch } };
    this.#replicas.get(host)?.begins({ name: SERVICE, promoted: false }, action, orders);
  }

  ended(host: string, words: string | undefined, data: string): void {
    const replicas = this.#replicas.get(host);
    replicas?.ended(SERVICE, parseReportTexts({ replication: words }).report.replication);
    const replication = replicas?.reportOf({ name: SERVICE, data });
    const { master, epoch } = this.#charter;
    const holds = host === master ? { epoch, promoted: true, state: 'master' as const } : {};
    const service = {
      ...({ name: SERVICE, priority: undefined, state: 'started', promotable: true } as const),
      action: '',
      processId: 0,
      failure: '',
      data,
      replication,
    };
    this.#reports += 1;
    const now = this.#now;
    this.#roster.connect(host, host, '', now);
    this.#roster.report(
      host,
      host,
      reportOf(this.#reports, { ...holds, services: [service] }),
      now,
    );
    if (this.#keepsSets) this.#keeper.review(now);
  }

  /** A host has died. */
  lose(host: string): void {
    this.#roster.disconnect(host, host, this.#now);
    this.#roster.forget(host);
    this.#replicas.set(host, new Replicas());
  }

  /** Starts the search for a new master. `isReleased` means that the last one has shut down cleanly. */
  seek(isReleased: boolean): void {
    const { master } = this.#charter;
    if (master !== undefined) {
      const holder = isReleased ? this.#roster.get(master) : undefined;
      const inSync = setsAfterRelease(holder, this.#charter, this.#seal.number);
      this.#change({ master: undefined, inSync });
    }
    const isWanted = this.set?.end === undefined;
    this.#seal.update(isWanted, this.#now);
    for (const replicas of this.#replicas.values()) replicas.ask(this.#seal.number ?? 0, []);
  }

  /** Makes a host master. Returns the reason if the rules do not allow that; undefined if they do. */
  elect(host: string, epoch: number): string | undefined {
    this.#skipped += SEARCH_LASTS;
    const given = {
      roster: this.#roster,
      options: this.#options,
      now: this.#now,
      seal: this.#seal,
    };
    const situation = { ...given, charter: this.#charter };
    const loss = acceptedLoss(situation, awaitedSeals(situation));
    if (loss?.subject === host) this.#change({ inSync: loss.inSync });
    const after = { ...given, charter: this.#charter };
    const objection = awaitedSeals(after)?.text ?? lackOfData(host, this.#charter);
    if (objection !== undefined) return objection;
    this.#change({ master: host, epoch, inSync: setsAfterElection(host, after) });
    this.#seal.update(false, this.#now);
    for (const replicas of this.#replicas.values()) replicas.ask(0, []);
    return undefined;
  }

  /** Ends the search without a promotion, so that the last master keeps the role. '' means that there was none. */
  goBack(master: string): void {
    this.#change({ master: master === '' ? undefined : master });
    this.#seal.update(false, this.#now);
    for (const replicas of this.#replicas.values()) replicas.ask(0, []);
  }
}
