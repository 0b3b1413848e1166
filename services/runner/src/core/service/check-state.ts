// Holds what is known of one service's `status.master` and `status.standby`, and reports it as health checks.
// application-checks.ts runs them, and decides what follows from a failure.
import type { CheckedRole, StatusRule } from '@koi/lib/base/service-action';
import { type Instant, LONG_AGO, NEVER } from '@koi/lib/base/time';
import { APPLICATION_CHECKS } from '@koi/lib/protocol/report';
import { CHECKS_MAX, type Check, type Readings } from '@koi/lib/protocol/service-health';
import type { CheckRecord, CheckStage } from '../facts/record.ts';

export class CheckState {
  stage: CheckStage = 'starting';
  /** The role to which the results belong. Undefined: the service has no check in its present state. */
  role: CheckedRole | undefined;
  /** Why the check fails. Empty: it passes. Undefined: it has no result yet. */
  problem: string | undefined;
  /** Why `status.master` has failed here, unless it has passed since, or the host counts as repaired. Empty: none. */
  pastFailure = '';
  /** The time of that failure, and the digest of the host's packages and paths in the first survey after it. */
  failedAt: Instant = LONG_AGO;
  installation: string | undefined;
  /** Since when the check has been failing without any other explanation. */
  failingSince: Instant = NEVER;
  /** The number of failures in a row. */
  failures = 0;
  /** The number of all results, and the time of the last one. */
  results = 0;
  triedAt: Instant | undefined;
  dueAt: Instant = LONG_AGO;
  /** `decides`: its failure would count, since nothing else explains it. */
  running: { readonly run: number; readonly since: Instant; decides: boolean } | undefined;
  /** Whether the last result is a failure that counts. */
  hasFailed = false;
  /** Whether the last result says that the application is unavailable only for the moment. */
  isTemporary = false;
  /** Since when the application may be starting. Undefined: it has passed since. */
  startingSince: Instant | undefined;
  /** When statuses were ordered, which may explain the failures. */
  suspectedAt: Instant = NEVER;
  /** When the service's last status script began, if it was good. */
  goodStatusAt: Instant = LONG_AGO;
  /** When the promotion began that waits for the check. Undefined: its time is not measured. */
  promotingSince: Instant | undefined;
  /** Whether a start has taken too long since the last pass. The next switchover then allows it the full time. */
  hasOverrun = false;

  /** `found`: the record of the previous process (M6). */
  constructor(found?: CheckRecord) {
    Object.assign(this, found);
  }

  get record(): CheckRecord {
    const { stage, role, problem, pastFailure, installation, hasOverrun } = this;
    const record = { stage, role, problem, pastFailure };
    return { ...record, ...(installation && { installation }), ...(hasOverrun && { hasOverrun }) };
  }

  /** K2, M19: remembers a problem for the time when this host is a standby again. */
  rememberFailure(now: Instant, problem = this.problem ?? ''): void {
    this.pastFailure = problem;
    this.failedAt = now;
    this.installation = undefined;
  }

  forgetFailure(): void {
    this.pastFailure = '';
    this.installation = undefined;
  }

  /** Forgets the results, because the role or the check has changed. */
  reset(role?: CheckedRole): void {
    this.role = role;
    this.problem = undefined;
    this.failures = 0;
    this.failingSince = NEVER;
    this.triedAt = undefined;
    this.dueAt = LONG_AGO;
    this.excuse(undefined);
  }

  /** Lets no failure so far count. `since`: when a start began that explains them. */
  excuse(since: Instant | undefined): void {
    this.startingSince = since;
    this.suspectedAt = NEVER;
    this.hasFailed = false;
    if (this.running) this.running.decides = false;
  }

  /** Lets a service that was promoted without koi wait for its first pass, too. */
  onStartByHand(): void {
    this.stage = 'starting';
    this.promotingSince = undefined;
  }

  /** Notes the end of a status script that began at `since`. The check follows it, unless it is repeated anyway. */
  onStatus(isGood: boolean, since: Instant, { fall = 1 }: StatusRule): void {
    this.goodStatusAt = isGood ? since : LONG_AGO;
    if (isGood && this.failures < fall) this.dueAt = LONG_AGO;
  }

  /** Returns the service's readings with the last result and its age, and with at most `share` checks. */
  addTo(readings: Omit<Readings, 'service'>, share: number, now: Instant): typeof readings {
    const { role, problem, triedAt } = this;
    if (role === undefined || triedAt === undefined) return readings;
    const result = problem === '' ? 'passed' : 'failed';
    const own: Check = { name: APPLICATION_CHECKS[role], result, text: '', age: now - triedAt };
    return { ...readings, checks: [own, ...readings.checks].slice(0, Math.min(share, CHECKS_MAX)) };
  }

  /** Returns the checks that have not passed, for the report. */
  notPassed(isStandby: boolean): readonly Check[] {
    const { role, problem, stage, pastFailure } = this;
    const checks: Check[] = [];
    if (role !== undefined && problem !== '') {
      const isAwaited = problem === undefined || (role === 'master' && stage === 'starting');
      checks.push({ ...failed(role, problem ?? ''), ...(isAwaited && { untried: true }) });
    }
    if (isStandby && pastFailure !== '' && role !== 'master') {
      const text = `it failed while this host was master: ${pastFailure}. Repair it, then run \`koi-admin recover\``;
      checks.push(failed('master', text));
    }
    return checks;
  }
}

function failed(role: CheckedRole, text: string): Check {
  return { name: APPLICATION_CHECKS[role], result: 'failed', text, prevents: 'serving' };
}
