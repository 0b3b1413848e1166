// K2, K3: decides when the checks `status.master` and `status.standby` run, and when their failure is the service's.
// They run next to the scripts, so no script waits for one. Reporting a failure does no harm, and is done early. Acting
// on it ends a running application, and so waits until nothing else explains it.

import type { CheckedRole } from '@koi/lib/base/service-action';
import { type Duration, earliest, type Instant, LONG_AGO, NEVER } from '@koi/lib/base/time';
import type { Member } from '@koi/lib/protocol/bulletin';
import type { PromotionTime } from '@koi/lib/protocol/report';
import { CHECKS_MAX } from '@koi/lib/protocol/service-health';
import type { Effect, Say } from '../facts/effect.ts';
import type { CheckResult, OtherDatabases, PastFailure, Surveyed } from '../facts/input.ts';
import { checkTimesOf, isTimeoutSet, type RunnerOptions, timeoutOf } from '../facts/options.ts';
import type { ServiceFailure } from './failure-recovery.ts';
import type { Orders } from './permission.ts';
import { shortWaitOf } from './promotion-times.ts';
import { withLastLine } from './script-outcome.ts';
import type { Service } from './service.ts';
import type { Supervision } from './supervision.ts';
import { isApplication } from './user-services.ts';

/** The limits of the pause before a master's failing check is repeated. During a start, it grows by a step. */
const RETRY_MIN: Duration = 100;
const RETRY_STEP: Duration = 20;
const RETRY_MAX: Duration = 1_000;

/** A failure of `status.master` is remembered once it has lasted this long, even if the application may be starting. */
const REMEMBERED_AFTER: Duration = 2_000;

type Supervised = Pick<Supervision, 'services' | 'containment'>;

export class ApplicationChecks {
  /** When the next check is due. */
  deadline: Instant = NEVER;
  /** From the last assignment. Empty unless this host is taking over in a planned switchover. */
  plannedTimes: readonly PromotionTime[] = [];
  readonly #supervision: Supervised;
  readonly #options: RunnerOptions;
  readonly #emit: (effect: Effect) => void;
  readonly #say: Say;
  /** The number of the last check. */
  #run = 0;
  /** Whether checks may run: not in maintenance, and not before the first leader is heard. */
  #mayRun = false;
  #otherDatabases: OtherDatabases | undefined;

  constructor(supervision: Supervised, options: RunnerOptions, emit: (effect: Effect) => void) {
    this.#supervision = supervision;
    this.#options = options;
    this.#emit = emit;
    this.#say = (level, text) => emit({ kind: 'log', level, text });
  }

  /** Starts the checks that are due, and ends those whose service has left its role. */
  schedule({ scripts, leaving }: Orders, now: Instant): void {
    const hasPaused = !this.#mayRun;
    this.#mayRun = scripts === 'all' && !leaving;
    this.deadline = NEVER;
    for (const service of this.#supervision.services) {
      const { check, state, aim } = service;
      const role = checkedRoleOf(service);
      // Without a check, running steadily as master is the proof of a repair.
      if (role === undefined && service.isServing && service.restarts.failure === '')
        check.forgetFailure();
      const mayRun = this.#mayRun && role !== undefined && state === aim;
      if (role !== check.role || !mayRun) this.#cancel(service);
      if (role !== check.role) check.reset(role);
      if (!mayRun) continue;
      if (role === 'master') this.#findExcuse(service, hasPaused, now);
      if (check.running !== undefined) continue;
      if (now >= check.dueAt) this.#begin(service, role, now);
      else this.deadline = earliest(this.deadline, check.dueAt);
    }
  }

  /** Gives a service the time of a start while something that it may need is away. */
  #findExcuse(service: Service, hasPaused: boolean, now: Instant): void {
    const { check } = service;
    const isStarting = (one: Service) => !one.isServing && !one.removed;
    if (hasPaused || this.#lacksFoundation(service)) check.excuse(now);
    else if (this.#supervision.services.some(isStarting)) allowStart(service, now);
  }

  /**
   * Handles a service's request for its status, with which agents announce a restart by hand. The checks of its
   * neighbours may go through it, as that of a web server does.
   */
  onStatusWanted(name: string, now: Instant): void {
    const { services } = this.#supervision;
    if (!services.some((one) => one.name === name && isApplication(one))) return;
    for (const service of services) if (service.check.role === 'master') allowStart(service, now);
  }

  /** Handles a change in the databases of other groups. Applications get the time of a start to connect again. */
  onOtherDatabases(databases: OtherDatabases | undefined, now: Instant): void {
    this.#otherDatabases = databases;
    if (databases === undefined) return;
    for (const service of this.#supervision.services)
      if (service.check.role === 'master') allowStart(service, now);
  }

  /** Whether something is away that this service may need, in its own group or in another one. */
  #lacksFoundation(service: Service): boolean {
    return this.#otherDatabases?.areAway === true || this.#foundationsOf(service).some(isAway);
  }

  /** Returns the databases, addresses and proxies that are not promoted later than this service. */
  #foundationsOf(service: Service): readonly Service[] {
    const { priority = NEVER } = service.definition;
    return this.#supervision.services
      .filter((one) => one !== service && !isApplication(one) && one.counts && !one.isContained)
      .filter((one) => (one.definition.priority ?? 0) <= priority);
  }

  #begin(service: Service, role: CheckedRole, now: Instant): void {
    const { check, definition, name } = service;
    const target = service.statusRule[role];
    if (target === undefined) return;
    const decides = [service, ...this.#foundationsOf(service)].every(
      (one) => one.check.goodStatusAt >= check.suspectedAt,
    );
    this.#run += 1;
    check.running = { run: this.#run, since: now, decides };
    const { timeout } = checkTimesOf(definition, this.#options);
    this.#emit({ kind: 'check', run: this.#run, service: name, check: target, timeout });
  }

  #cancel({ check }: Service): void {
    if (check.running !== undefined) this.#emit({ kind: 'cancel-check', run: check.running.run });
    check.running = undefined;
    check.hasFailed = false;
  }

  /** Applies the result of a check. Returns the service and the time of its promotion, if that has ended now. */
  onEnded(run: number, { problem, isTemporary = false }: CheckResult, now: Instant) {
    const service = this.#supervision.services.find(({ check }) => check.running?.run === run);
    if (service?.check.running === undefined) return undefined;
    const { check, statusRule } = service;
    const { since, decides } = service.check.running;
    check.running = undefined;
    // Usually the next status script starts the check. This time is for one that rests or hangs.
    check.dueAt = now + (statusRule.every ?? this.#options.statusInterval) + RETRY_MAX;
    check.isTemporary = isTemporary;
    // An application gives this answer while it updates itself, and stopping it would leave the update half done.
    if (isTemporary && check.role === 'master') allowStart(service, now);
    if (check.role === 'standby') this.#show(service, problem, now);
    else if (problem === '') return this.#onPassed(service, since, now);
    else this.#onFailed(service, problem, decides, now);
    if (check.role === 'master') this.#rememberFailure(service, since, now);
    return undefined;
  }

  #onPassed(service: Service, since: Instant, now: Instant) {
    const { check, restarts } = service;
    const { stage, promotingSince, startingSince = LONG_AGO } = check;
    this.#show(service, '', now);
    check.stage = 'in-force';
    check.failures = 0;
    check.hasOverrun = false;
    check.failingSince = NEVER;
    check.forgetFailure();
    // An answer from before a restart does not end the time for it.
    check.excuse(since < startingSince ? startingSince : undefined);
    if (stage !== 'starting') return undefined;
    service.probation?.startAnew(now);
    // The wait for a repair says nothing about the next takeover.
    if (promotingSince === undefined || restarts.failure !== '') return undefined;
    return { service, took: now - promotingSince };
  }

  #onFailed(service: Service, problem: string, decides: boolean, now: Instant): void {
    const { check } = service;
    const { fall = 1 } = service.statusRule;
    const hasPassed = check.problem === '';
    check.failures += 1;
    // One more attempt after the last of `fall` gets over a reload.
    if (!hasPassed || check.failures > fall) this.#show(service, problem, now);
    else
      this.#say(
        'info',
        `${service.name}: status.master: ${problem}: checking again before this counts as a failure`,
      );
    if (hasPassed && check.failures < fall) return;
    const waited = now - (check.startingSince ?? LONG_AGO);
    const pause = check.stage === 'starting' ? RETRY_MIN + check.failures * RETRY_STEP : RETRY_MAX;
    check.dueAt = now + Math.min(pause, RETRY_MAX);
    check.hasFailed = decides;
    const isEarly = waited < this.#startTimeOf(service);
    if (isEarly || check.stage === 'new' || check.suspectedAt !== NEVER) return;
    check.suspectedAt = now;
    for (const one of [service, ...this.#foundationsOf(service)]) one.status.due = true;
  }

  /** Returns how long a service may take to start, until its check passes. It is never below a set timeout. */
  #startTimeOf(service: Service): Duration {
    const { definition } = service;
    const { start } = checkTimesOf(definition, this.#options);
    const short = shortWaitOf(service, this.plannedTimes) ?? start;
    const isSet = isTimeoutSet('promote', definition, this.#options);
    const least = isSet ? timeoutOf('promote', definition, this.#options) : 0;
    return Math.min(start, Math.max(short, least));
  }

  /**
   * K2: remembers a failure of the master's check, unless something else explains it. An administrator may move the
   * role away long before the service would fail, and then this host must not look like a good standby.
   */
  #rememberFailure(service: Service, since: Instant, now: Instant): void {
    const { check } = service;
    const isExplained = check.isTemporary || this.#lacksFoundation(service);
    check.failingSince = isExplained ? NEVER : Math.min(check.failingSince, since);
    if (check.problem && now - check.failingSince >= REMEMBERED_AFTER) check.rememberFailure(now);
  }

  /** M19: remembers any failure of an application just after a switchover, as if it were one of its check. */
  onFailedTrial({ service: name, text, output }: ServiceFailure, now: Instant): void {
    const service = this.#supervision.services.find((one) => one.name === name);
    if (service?.wanted !== 'promoted' || service.hasData || service.probation) return;
    service.check.rememberFailure(now, service.check.problem || withLastLine(text, output));
  }

  /**
   * The failures to remember across a reboot. Without `same`, koi could not notice a repair, so a reboot counts as one.
   */
  get lastingFailures(): readonly PastFailure[] {
    const { services } = this.#supervision;
    // The files of units are always surveyed, but most repairs change something else.
    const named = services.flatMap(({ definition: { same } }) =>
      same ? [...same.packages, ...same.paths] : [],
    );
    if (named.length === 0) return [];
    return services.flatMap((service) => {
      const { name, check, restarts } = service;
      const outage = {
        problem: restarts.failure,
        isOutage: true,
        installation: restarts.installation,
      };
      const failures = [
        ...(check.pastFailure
          ? [{ problem: check.pastFailure, installation: check.installation }]
          : []),
        ...(hasLastingOutage(service) ? [outage] : []),
      ];
      return failures.map(({ installation, ...rest }) => ({
        service: name,
        ...rest,
        ...(installation && { installation }),
      }));
    });
  }

  /** Restores the failures that were recorded before the host's boot. */
  recall(failures: readonly PastFailure[], now: Instant): void {
    for (const { service, problem, isOutage, installation } of failures) {
      const found = this.#supervision.services.find(({ name }) => name === service);
      if (isOutage && found?.isOptional) {
        found.restarts.fail(problem, true, this.#options.recovery.reset, now);
        found.restarts.installation = installation;
      } else if (!isOutage && found !== undefined) {
        found.check.pastFailure = problem;
        found.check.installation = installation;
      }
    }
  }

  /** K2, F4: treats a change in this host's packages or paths as the repair of a remembered failure. */
  onSurveyed({ begunAt, scope, digest }: Surveyed): void {
    const installation = `${scope}.${digest}`;
    const hasChanged = (failure: Pick<Service['restarts'], 'failedAt' | 'installation'>) => {
      // The change that has caused the failure may show only in the first survey after it.
      if (failure.installation === undefined && begunAt < (failure.failedAt ?? LONG_AGO))
        return false;
      // Comparing more or fewer files repairs nothing.
      if (!failure.installation?.startsWith(`${scope}.`)) failure.installation = installation;
      return failure.installation !== installation;
    };
    for (const service of this.#supervision.services) {
      const { check, restarts, name } = service;
      const isCheckRepaired = check.pastFailure !== '' && hasChanged(check);
      // A master proves a repair by running the service.
      const isOutageRepaired =
        hasLastingOutage(service) && hasChanged(restarts) && service.isPastFailure;
      if (!isCheckRepaired && !isOutageRepaired) continue;
      this.#say(
        'info',
        `${name} is considered repaired, because this host's packages or paths have changed`,
      );
      service.assumeRepaired();
    }
  }

  /** Puts a result into the reports, and logs a change between passing and failing. */
  #show({ check, name }: Service, problem: string, now: Instant): void {
    const subject = `${name}: status.${check.role}`;
    const isAwaited = check.role === 'master' && check.stage === 'starting';
    if (problem === '' && check.problem !== '') this.#say('info', `${subject} passes`);
    else if (problem !== '' && !check.problem)
      this.#say(
        isAwaited ? 'info' : 'warn',
        `${subject} ${isAwaited ? 'is pending' : 'fails'}: ${problem}`,
      );
    check.problem = problem;
    check.triedAt = now;
    check.results += 1;
  }

  /**
   * Fails the services whose check has failed for good, and returns their failures. If that would fail the host, and no
   * standby would do better, the service continues instead: stopping everything repairs no bad deployment.
   */
  takeFailures(members: readonly Member[], now: Instant): readonly ServiceFailure[] {
    const { services, containment } = this.#supervision;
    const failures: ServiceFailure[] = [];
    for (const service of services) {
      const { check, state, running, name } = service;
      if (!check.hasFailed || state !== 'promoted' || running !== undefined) continue;
      check.hasFailed = false;
      if (this.#lacksFoundation(service)) continue;
      // A database on another host may have failed, although this host has not learned of that yet.
      if (now < check.suspectedAt + (this.#otherDatabases?.noticeTime ?? 0)) continue;
      const advice = adviceOn(check);
      check.hasOverrun ||= check.stage === 'starting';
      check.stage = 'in-force';
      const failsHost = !containment.wouldContain(service, now);
      if (failsHost && !members.some((member) => this.#wouldDoBetter(member))) continue;
      if (failsHost) check.rememberFailure(now);
      const text = `status.master: ${check.problem}${advice}`;
      service.state = 'failing';
      service.promotable = false;
      service.fail(text, ['failed', 'stop']);
      this.#say(
        'error',
        `${name} has failed: ${text}; running its failed script, then its stop script`,
      );
      failures.push({ service: name, action: 'status', text });
    }
    return failures;
  }

  /** Whether the leader knows no fault of this standby in any essential service whose check fails here. */
  #wouldDoBetter({ healthyStandby, healthyIn = [] }: Member): boolean {
    const failing = this.#supervision.services.filter(
      (one) => one.check.problem && !one.isOptional,
    );
    return healthyStandby === true || failing.every(({ name }) => healthyIn.includes(name));
  }
}

/** F4: whether a service has failed as master, so that only running as master again would clear the failure. */
function hasLastingOutage({ restarts, isOptional }: Service): boolean {
  return isOptional && restarts.hasFailedAsMaster && restarts.failure !== '';
}

/** Returns what to do if the application only needed more time, in parentheses. Empty if nothing suggests that. */
function adviceOn({ stage, isTemporary }: Service['check']): string {
  if (stage === 'starting') return ' (if it needs longer to start, raise promote.timeout)';
  return isTemporary ? ' (for a longer update, raise promote.timeout or turn on maintenance)' : '';
}

/** Returns the role whose check applies to a service now, if it has one. */
function checkedRoleOf({ state, wanted, statusRule, objection }: Service): CheckedRole | undefined {
  if (objection !== '') return undefined;
  if (state === 'promoted') return statusRule.master && 'master';
  return state === 'started' && wanted === 'started' ? statusRule.standby && 'standby' : undefined;
}

/** Gives a service the time of a start. Only a pass renews it, so a neighbour that keeps restarting hides nothing. */
function allowStart({ check }: Service, now: Instant): void {
  if (check.startingSince === undefined) check.excuse(now);
}

/** Whether a database, address or proxy does not serve clients now. */
export function isAway({ state, health }: Service): boolean {
  const failed = health
    .notPassed(CHECKS_MAX)
    .filter((one) => one.result === 'failed' && !one.untried);
  return state !== 'promoted' || failed.some(({ prevents }) => prevents === 'serving');
}
