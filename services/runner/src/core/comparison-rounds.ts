// K6: decides when this host surveys the packages and paths that services name in `same`, when it exchanges manifests
// with the electors, and what it may claim from the last results.
import { type Duration, type Instant, LONG_AGO } from '@koi/lib/base/time';
import { type Check, COMPARISON_CHECK, SAME_CHECKS } from '@koi/lib/protocol/service-health';
import type { ComparisonChecks } from './facts/input.ts';
import { AWAITED_COMPARISON } from './service/comparison.ts';

/** A change on the master reaches a standby's checks after one survey and one exchange. */
const SURVEY_EVERY: Duration = 30_000;
const EXCHANGE_EVERY: Duration = 10_000;

/** A standby that lacks the manifest of a new master, or for a new service, asks this often for this long. */
const EAGER_EVERY: Duration = 300;
const EAGER_FOR: Duration = 10_000;

/** For how long a standby's first comparison is awaited, and after how long a result is out of date. */
const AWAITED_FOR: Duration = 60_000;
const CURRENT_FOR: Duration = 90_000;

/** A check of a comparison. `cause` is its text without the remedy, and is absent in the records of 0.4.0. */
export type ComparedCheck = Check & { readonly cause?: string | undefined };

/** What is known of one service. */
export interface ComparisonFindings {
  /** The checks that need no other host. */
  readonly own: readonly Check[];
  /** The checks against a master's manifest. Undefined: this host has had none since it was master. */
  readonly compared: readonly ComparedCheck[] | undefined;
  /** Whether the service has no key `same`. A master with koi 0.3.0 then sends no manifest. */
  readonly hasOnlyUnits?: boolean;
  /** Why the last survey has failed. Empty: it has not. */
  readonly problem: string;
  /** When the service got the key `same`, or this koi-runner first saw it. */
  readonly addedAt: Instant;
  /** When the last completed survey began. Until there is one, it equals `addedAt`. */
  readonly surveyedAt: Instant;
  /** When an elector last had the manifest of the present master. */
  readonly fetchedAt: Instant;
}

/** The master from which this host took over, and the result of this host's last comparison with it. */
export interface Predecessor {
  readonly host: string;
  readonly compared: readonly ComparedCheck[];
}

export class ComparisonRounds {
  readonly #host: string;
  #master: string | undefined;
  #masterSince: Instant = LONG_AGO;
  #surveyAt: Instant = LONG_AGO;
  #exchangeAt: Instant = LONG_AGO;

  constructor(host: string) {
    this.#host = host;
  }

  get surveyAt(): Instant {
    return this.#surveyAt;
  }

  get exchangeAt(): Instant {
    return this.#exchangeAt;
  }

  get master(): string | undefined {
    return this.#master;
  }

  get isMaster(): boolean {
    return this.#master === this.#host;
  }

  /** The host with which this one compares itself. Undefined: it is master, or nobody is. */
  get model(): string | undefined {
    return this.isMaster ? undefined : this.#master;
  }

  noteMaster(master: string | undefined, now: Instant): void {
    if (master === this.#master) return;
    const wasMaster = this.isMaster;
    this.#master = master;
    this.#masterSince = now;
    // A new master skips the survey, to leave the CPU to the failover. A former master needs one to notice a repair
    // (K2).
    if (wasMaster) this.surveyNow();
    this.exchangeNow();
  }

  surveyNow(): void {
    this.#surveyAt = LONG_AGO;
  }

  exchangeNow(): void {
    this.#exchangeAt = LONG_AGO;
  }

  /** Whether a survey is due. If so, the next one is planned. */
  beginsSurvey(now: Instant): boolean {
    if (now < this.#surveyAt) return false;
    this.#surveyAt = now + SURVEY_EVERY;
    return true;
  }

  /** Whether an exchange with the electors is due. If so, the next one is planned. */
  beginsExchange(now: Instant): boolean {
    if (now < this.#exchangeAt) return false;
    this.#exchangeAt = now + EXCHANGE_EVERY;
    return true;
  }

  /** Plans an early exchange if the last one has not brought all manifests that are awaited. */
  noteExchange(all: readonly ComparisonFindings[], now: Instant): void {
    const isAwaited = ({ fetchedAt, addedAt }: ComparisonFindings) => {
      const since = Math.max(this.#masterSince, addedAt);
      return fetchedAt < since && now < since + EAGER_FOR;
    };
    if (this.model !== undefined && all.some(isAwaited))
      this.#exchangeAt = Math.min(this.#exchangeAt, now + EAGER_EVERY);
  }

  /** Returns the checks that a service reports in each role. `predecessor` is absent if this host has changed since. */
  checksOf(
    findings: ComparisonFindings,
    now: Instant,
    predecessor?: Predecessor,
  ): ComparisonChecks {
    const { own, compared, surveyedAt } = findings;
    const doubt = this.#doubtAbout(findings, now);
    const doubts =
      doubt === '' ? [] : [{ name: COMPARISON_CHECK, result: 'warning', text: doubt } as const];
    const mayCome =
      !findings.hasOnlyUnits || now - Math.max(findings.addedAt, this.#masterSince) <= EAGER_FOR;
    const isAwaited = this.model !== undefined && doubt === '' && mayCome;
    const standby = compared ?? (isAwaited ? [AWAITED_COMPARISON] : own);
    return {
      master: [...own.map((one) => asWarning(inheritedFor(one, predecessor) ?? one)), ...doubts],
      standby: [...standby, ...doubts],
      surveyedAt,
      ...(predecessor && { differsFromPredecessor: true }),
      ...(predecessor?.compared.some(castsDoubt) && { unlikeHost: predecessor.host }),
    };
  }

  /** Returns why the findings may not describe the present, or '' if they do. */
  #doubtAbout(findings: ComparisonFindings, now: Instant): string {
    const { problem, compared, addedAt, surveyedAt, fetchedAt } = findings;
    if (problem !== '') return `koi cannot compare its packages and paths: ${problem}`;
    if (now - surveyedAt > CURRENT_FOR)
      return 'koi has not been able to read its packages and paths for 90 s: a file system may be slow or hung';
    const patience = compared === undefined ? AWAITED_FOR : CURRENT_FOR;
    if (
      this.model === undefined ||
      findings.hasOnlyUnits ||
      now - Math.max(addedAt, fetchedAt, this.#masterSince) <= patience
    )
      return '';
    return (
      `koi cannot compare its packages and paths with the master ${this.model}, ` +
      'which has not sent a list of them. The master needs the same `same` setting, ' +
      'and both the master and an elector must run this release of koi'
    );
  }
}

/** Whether this result of a standby means that its files may be the wrong ones once it has taken over. */
function castsDoubt({ name, result }: Check): boolean {
  return result === 'failed' || (result === 'warning' && name === SAME_CHECKS.files);
}

/**
 * Returns the check that this host failed as a standby, for it to report as master. While its predecessor is down, no
 * other host would report the difference.
 */
function inheritedFor(own: Check, predecessor: Predecessor | undefined): Check | undefined {
  const failed = predecessor?.compared.find(
    ({ name, result }) => name === own.name && result === 'failed',
  );
  if (failed === undefined || own.result !== 'passed') return undefined;
  const text =
    `this host has taken over from ${predecessor?.host} although it failed this check. ` +
    'Correct that here, and do not copy its files until then. If it is intended, run `koi-admin recover`' +
    // The standby's remedy was to copy the master's files, and this host is the master now.
    (failed.cause ? `. As a standby it reported: ${failed.cause}` : '');
  return { ...failed, text };
}

/** Turns a failed check into a warning: a master that serves its clients has not failed, whatever it lacks. */
function asWarning({ name, result, text }: Check): Check {
  return { name, result: result === 'failed' ? 'warning' : result, text };
}
