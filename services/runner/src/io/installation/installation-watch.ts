// K6: carries out the decisions of `ComparisonRounds` for one group of services, and gives the core the results.
import { hash } from 'node:crypto';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { type Clock, type Instant, LONG_AGO, NEVER } from '@koi/lib/base/time';
import type { Survey } from '@koi/lib/installation/survey';
import type { FolderEntry } from '@koi/lib/services/service-place';
import {
  type ComparisonFindings,
  ComparisonRounds,
  type Predecessor,
} from '../../core/comparison-rounds.ts';
import type { ComparisonChecks, Input } from '../../core/facts/input.ts';
import { runSurveys } from './compare-program.ts';
import type { ManifestExchange } from './manifest-exchange.ts';
import type { MasterManifest, SurveyOrder, SurveyResult } from './survey-order.ts';

interface WatchedService {
  readonly name: string;
  readonly subject: Pick<SurveyOrder, 'same' | 'differs'>;
  findings: ComparisonFindings;
  survey?: Survey | undefined;
  packaged?: SurveyOrder['packaged'];
  inherited?: SurveyOrder['inherited'];
  /** The latest manifest from a master, and the manifest on which the current findings are based. */
  master?: MasterManifest | undefined;
  comparedWith?: MasterManifest | undefined;
  /** Set on a master that differed from its predecessor when it took over. `digest` is its own digest at that time. */
  unlike?: (Predecessor & { readonly digest: string | undefined }) | undefined;
  /** What the core was last told. */
  told?: ComparisonChecks | undefined;
}

/** K7: what a host remembers across boots if it has taken over although it differed from the master. */
export interface PastDifference extends Predecessor {
  readonly service: string;
  /** The host's own digest at that time, and the unit files of the master that its survey included. */
  readonly digest: string;
  readonly inherited?: SurveyOrder['inherited'];
}

export interface WatchOptions {
  readonly host: string;
  /** The `differences` of the previous koi-runner. */
  readonly pastDifferences: readonly PastDifference[];
  /** Returns the host's services in all groups. */
  readonly neighbours: () => readonly FolderEntry[];
  readonly exchange: ManifestExchange;
  readonly clock: Clock;
  readonly feed: (input: Input) => void;
  readonly onFault: (error: unknown) => void;
}

export class InstallationWatch {
  readonly #options: WatchOptions;
  readonly #rounds: ComparisonRounds;
  readonly #ending = new AbortController();
  #services: readonly WatchedService[] = [];
  /** The differences of the previous koi-runner, until the services directory is read. */
  #pastDifferences: readonly PastDifference[];
  #isSurveying = false;
  #isExchanging = false;
  #cancelTimer = () => {};

  constructor(options: WatchOptions) {
    this.#options = options;
    this.#rounds = new ComparisonRounds(options.host);
    this.#pastDifferences = options.pastDifferences;
  }

  /** The differences that the next koi-runner has to know. */
  get differences(): readonly PastDifference[] {
    const present = this.#services.flatMap((one) => {
      const { host, compared, digest } = predecessorOf(one) ?? {};
      if (!host || !compared || !digest) return [];
      return { service: one.name, host, compared, digest, inherited: one.inherited };
    });
    return [...this.#pastDifferences, ...present];
  }

  /** Accepts this host's files as the right ones, after `koi-admin recover`. */
  forgetDifferences(): void {
    this.#pastDifferences = [];
    for (const service of this.#services) service.unlike = undefined;
    this.#rounds.exchangeNow();
  }

  /** Picks the services that have the key `same` or units. `differs`: this host's `runner.differs`. */
  place(entries: readonly FolderEntry[], differs: readonly string[]): void {
    this.#services = entries.flatMap(({ name, same }) => {
      if (same === undefined) return [];
      const subject = { same, differs };
      const known = this.#services.find((one) => one.name === name);
      // The core may have admitted the service only now (M16).
      if (known !== undefined) known.told = undefined;
      if (known !== undefined && deepEqual(known.subject, subject)) return known;
      this.#rounds.surveyNow();
      this.#rounds.exchangeNow();
      const addedAt = this.#options.clock.now();
      const times = { addedAt, surveyedAt: addedAt, fetchedAt: LONG_AGO };
      const findings = known?.findings ?? { own: [], compared: undefined, problem: '', ...times };
      const hasOnlyUnits = same.packages.length + same.paths.length === 0;
      const past = this.#pastDifferences.find(({ service }) => service === name);
      const earlier = known ?? { unlike: past, inherited: past?.inherited };
      return { ...earlier, name, subject, findings: { ...findings, hasOnlyUnits } };
    });
    this.#pastDifferences = [];
  }

  /** Makes the next round due at once, because an administrator has just changed something. */
  hurry(): void {
    this.#rounds.surveyNow();
    this.#rounds.exchangeNow();
  }

  /** Notes the master that the leader has last named. */
  noteMaster(master: string | undefined): void {
    if (master === this.#rounds.master) return;
    this.#rounds.noteMaster(master, this.#options.clock.now());
    this.advance();
  }

  /** Begins the work that is due, tells the core what has changed, and sets the timer. */
  advance(): void {
    const { clock, onFault } = this.#options;
    const rounds = this.#rounds;
    const now = clock.now();
    this.#cancelTimer();
    if (this.#services.length === 0 || this.#ending.signal.aborted) return;
    if (rounds.isMaster)
      for (const service of this.#services) forgetMaster(service, this.#options.host);
    if (!this.#isSurveying && rounds.beginsSurvey(now)) this.#survey(now).catch(onFault);
    if (!this.#isExchanging && rounds.beginsExchange(now)) this.#exchange().catch(onFault);
    const dueAt = Math.min(
      this.#isSurveying ? NEVER : rounds.surveyAt,
      this.#isExchanging ? NEVER : rounds.exchangeAt,
    );
    if (dueAt !== NEVER) this.#cancelTimer = clock.at(dueAt, () => this.advance());
    for (const service of this.#services) this.#tell(service, now);
  }

  close(): void {
    this.#cancelTimer();
    this.#ending.abort();
    this.#options.exchange.close();
  }

  #tell(service: WatchedService, now: Instant): void {
    const checks = this.#rounds.checksOf(service.findings, now, predecessorOf(service));
    if (deepEqual(checks, service.told)) return;
    service.told = checks;
    this.#options.feed({ kind: 'compared', service: service.name, checks });
  }

  async #survey(begunAt: Instant): Promise<void> {
    this.#isSurveying = true;
    const services = this.#services;
    const neighbours = this.#options.neighbours();
    const orders = services.map((one) => ({
      service: one.name,
      ...one.subject,
      neighbours,
      earlier: one.survey,
      packaged: one.packaged,
      // After a takeover, the survey must still cover the unit files that this host lacked as a standby.
      inherited: predecessorOf(one) && one.inherited,
      master: one.master,
      hasChecks: one.master === one.comparedWith,
    }));
    const results = await runSurveys(orders, this.#ending.signal);
    this.#isSurveying = false;
    if (this.#ending.signal.aborted) return;
    for (const [index, service] of services.entries()) {
      const result = results[index];
      if (result !== undefined) this.#apply(service, result, orders[index]?.master, begunAt);
    }
    const digests = services.map(({ survey }) => survey?.digest);
    const scope = digestOf(services.map(({ name, subject }) => [name, subject]));
    if (!digests.includes(undefined))
      this.#options.feed({ kind: 'surveyed', begunAt, scope, digest: digestOf(digests) });
    this.advance();
  }

  #apply(
    service: WatchedService,
    result: SurveyResult,
    master: MasterManifest | undefined,
    surveyedAt: Instant,
  ): void {
    const problem = result.kind === 'failed' ? result.problem : '';
    service.findings = { ...service.findings, problem, surveyedAt };
    if (result.kind === 'unchanged') return;
    const {
      survey,
      packaged,
      inherited,
      own = [],
      compared,
    } = result.kind === 'surveyed' ? result : {};
    if (this.#rounds.isMaster && survey?.digest !== service.survey?.digest)
      this.#rounds.exchangeNow();
    service.survey = survey;
    service.packaged = packaged;
    service.inherited = inherited;
    service.comparedWith = master;
    service.findings = { ...service.findings, own, compared };
  }

  async #exchange(): Promise<void> {
    this.#isExchanging = true;
    const { isMaster, model } = this.#rounds;
    const { host, exchange, clock } = this.#options;
    for (const service of this.#services) {
      const { name, survey, master } = service;
      if (isMaster && survey !== undefined) {
        const { digest, manifest } = survey;
        const unlikeHost = service.unlike?.digest === digest ? service.unlike.host : '';
        await exchange.offer(name, { host, digest, manifest, unlikeHost });
      }
      if (model === undefined) continue;
      const known = [survey, master].filter((one) => one !== undefined);
      const fetched = await exchange.fetch(model, name, known);
      if (fetched === undefined || this.#rounds.model !== model) continue;
      service.findings = { ...service.findings, fetchedAt: clock.now() };
      const keys = ['host', 'digest', 'unlikeHost'] as const;
      if (keys.every((key) => fetched[key] === master?.[key])) continue;
      service.master = fetched;
      this.#rounds.surveyNow();
    }
    // `advance` must have returned before it is called again.
    await Promise.resolve();
    this.#isExchanging = false;
    this.#rounds.noteExchange(
      this.#services.map(({ findings }) => findings),
      clock.now(),
    );
    this.advance();
  }
}

function digestOf(value: unknown): string {
  return hash('sha256', JSON.stringify(value));
}

/** Returns the master from which this host differed when it took over, unless its own files have changed since. */
function predecessorOf({ unlike, survey }: WatchedService): WatchedService['unlike'] {
  return survey === undefined || unlike?.digest === survey.digest ? unlike : undefined;
}

/**
 * Discards the comparison of a host that has become master. If the host differed from its predecessor, that is
 * remembered, so that people are warned before they copy its files to other hosts. A predecessor that had itself taken
 * over from this host with other files is no standard: giving the role back is the remedy for that.
 */
function forgetMaster(service: WatchedService, host: string): void {
  const { findings, comparedWith, survey } = service;
  service.master = undefined;
  if (findings.compared === undefined) return;
  const differs = findings.compared.some(({ result }) => result !== 'passed');
  service.unlike =
    differs && comparedWith && comparedWith.unlikeHost !== host
      ? { host: comparedWith.host, compared: findings.compared, digest: survey?.digest }
      : undefined;
  service.findings = { ...findings, compared: undefined };
}
