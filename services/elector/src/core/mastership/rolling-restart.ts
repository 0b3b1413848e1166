// Carries out a rolling restart, with the same changes of the charter as `promote`, `stop` and `start`. Its state is in
// the charter, and each step can be taken twice, so the next leader continues it.

import { type Duration, type Instant, NEVER } from '@koi/lib/base/time';
import * as plan from '../choice/restart-rules.ts';
import { hostToReturnTo, isOnTrial, undoneSwitchoverReason } from '../choice/switchover-trial.ts';
import type { Restart } from '../facts/charter.ts';
import { abandonedSwitchoverReason } from '../timeline/failovers.ts';
import type { EventNote } from '../timeline/timeline-writer.ts';
import type { Mastership } from './mastership.ts';

/** How long the report of a restarted service may take to show what is still pending. */
const REPORTED_AFTER: Duration = 3_000;

export interface RestartedGroups {
  readonly main: Mastership;
  readonly all: readonly Mastership[];
}

export class RollingRestart {
  readonly #groups: RestartedGroups;
  #reviewAt: Instant = NEVER;

  constructor(groups: RestartedGroups) {
    this.#groups = groups;
  }

  get deadline(): Instant {
    return this.#reviewAt;
  }

  /** The restart that runs, committed or not. */
  get running(): Restart | undefined {
    const { restart } = this.#groups.main.replication.draft;
    return restart?.step === 'over' ? undefined : restart;
  }

  /** Returns the rules' input for one group, or for all if `group` is undefined. */
  scopeOf(group: string | undefined, now: Instant): plan.Scope {
    return this.#mastershipsOf(group).map(({ selection }) => selection.ruleInput(now));
  }

  #mastershipsOf(group: string | undefined): readonly Mastership[] {
    return this.#groups.all.filter((one) => group === undefined || one.group === group);
  }

  /** Takes the next step if the last one is committed and done. */
  decide(now: Instant): void {
    const { replication } = this.#groups.main;
    const restart = this.running;
    if (restart === undefined || replication.committed?.restart !== restart) return;
    if (replication.draft.maintenance || replication.full) return;
    const whole = this.scopeOf(restart.group, now);
    const [host] = restart.left;
    if (host === undefined) this.#review(restart, whole, now);
    else this.#advance(restart, host, whole, now);
  }

  /** Ends a restart early, and starts the host that it has stopped. The caller commits the result. */
  end(restart: Restart, failure: string, now: Instant): Restart {
    if (restart.step === 'stop') this.#setStopped(restart, false, now);
    this.#reviewAt = NEVER;
    return { ...restart, step: 'over', failure };
  }

  #advance(restart: Restart, host: string, whole: plan.Scope, now: Instant): void {
    const own = whole.filter(({ charter }) => charter.runners.includes(host));
    const failure =
      own.length === 0
        ? `${host} is no longer a known runner`
        : own.map((one) => plan.failureOf(host, one)).find(Boolean);
    const isStopped = own.some(({ charter }) => charter.stopped.includes(host));
    const skipped = plan.reasonToSkip(host, own);
    if (failure !== undefined) this.#fail(restart, failure, now);
    else if (skipped !== undefined) this.#skip(restart, skipped, now);
    else if (whole.some(({ charter }) => charter.manual))
      this.#fail(restart, 'another command has demoted the master', now);
    else if (restart.step === 'begin' || restart.step === 'switchover')
      this.#takeDown(restart, host, whole, now);
    else if (restart.step === 'start' && isStopped)
      this.#fail(restart, `another command has stopped ${host}`, now);
    else if (restart.step === 'stop') this.#startWhenDown(restart, host, own, now);
    else this.#goOnWhenReady(restart, host, own, now);
  }

  #skip(restart: Restart, why: string, now: Instant): void {
    if (restart.step === 'stop') this.#setStopped(restart, false, now);
    const left = restart.left.slice(1);
    const step = left.length > 0 ? 'begin' : 'review';
    const text = `${why}: the rolling restart continues without it`;
    this.#store({ ...restart, step, left, synced: [] }, text, now);
  }

  /** Stops a host, or first starts a switchover if it is master. Ends the restart if there is an objection. */
  #takeDown(restart: Restart, host: string, scope: plan.Scope, now: Instant): void {
    // M19: the last master is needed until the new one has proved itself.
    if (!scope.every(plan.isSettled) || scope.some(({ charter }) => isOnTrial(charter))) return;
    const isMaster = scope.some(({ charter }) => charter.master === host);
    const isBack = isMaster && restart.step === 'switchover';
    const objection = isBack ? describeStay(host, scope) : plan.objectionToRestart([host], scope);
    const outage = scope.map((input) => plan.outageOfSuccessor(host, input)).find(Boolean);
    if (objection !== undefined) {
      this.#fail(restart, objection, now);
    } else if (outage !== undefined) {
      this.#fail(restart, outage, now);
    } else if (isMaster) {
      if (scope.some((input) => plan.awaitsFitSuccessor(host, input))) return;
      this.#handOver(restart, host, now);
      this.#store({ ...restart, step: 'switchover' }, undefined, now);
    } else {
      // Store the step first: a host that is stopped without the stored step would stay stopped.
      this.#store(
        { ...restart, step: 'stop', synced: plan.servicesInSyncOn(host, scope) },
        undefined,
        now,
      );
      this.#setStopped(restart, true, now);
    }
  }

  #handOver({ group, done }: Restart, host: string, now: Instant): void {
    for (const { replication, selection, timeline } of this.#mastershipsOf(group)) {
      const input = selection.ruleInput(now);
      const target = replication.draft.master === host ? plan.successorOf(input, done) : undefined;
      if (target === undefined) continue;
      const text = `the rolling restart requested ${target} as master`;
      const wish = { target, forced: false, returnTo: hostToReturnTo(input) };
      timeline.propose(wish, { subject: target, rule: 'promote', text }, now);
    }
  }

  #startWhenDown(restart: Restart, host: string, scope: plan.Scope, now: Instant): void {
    const isDown = scope.every((input) => plan.isDown(host, input));
    this.#setStopped(restart, !isDown, now);
    if (isDown) this.#store({ ...restart, step: 'start' }, undefined, now);
  }

  #goOnWhenReady(restart: Restart, host: string, scope: plan.Scope, now: Instant): void {
    const synced = plan.servicesInSyncOn(host, scope);
    if (!scope.every((input) => plan.isReady(host, input))) return;
    if (!restart.synced.every((service) => synced.includes(service))) return;
    const left = restart.left.slice(1);
    const step = left.length > 0 ? 'begin' : 'review';
    this.#store(
      { ...restart, step, left, done: [...restart.done, host], synced: [] },
      undefined,
      now,
    );
  }

  /**
   * Completes the restart, or starts a second round for the standbys that still need one. PostgreSQL's standbys can
   * lower some settings only after their primary has.
   */
  #review(restart: Restart, scope: plan.Scope, now: Instant): void {
    const left = restart.reviews
      ? restart.done.filter((host) => plan.isStandbyPendingRestart(host, scope))
      : [];
    if (left.length > 0 && this.#reviewAt === NEVER) this.#reviewAt = now + REPORTED_AFTER;
    if (left.length > 0 && now < this.#reviewAt) return;
    this.#reviewAt = NEVER;
    if (left.length > 0)
      this.#store({ ...restart, step: 'begin', left, reviews: false }, undefined, now);
    else this.#store({ ...restart, step: 'over' }, 'the rolling restart is complete', now);
  }

  #setStopped({ group, left: [host = ''] }: Restart, stops: boolean, now: Instant): void {
    for (const { replication, timeline } of this.#mastershipsOf(group)) {
      const { runners, stopped } = replication.draft;
      if (!runners.includes(host) || stopped.includes(host) === stops) continue;
      const changed = stops ? [...stopped, host].sort() : stopped.filter((name) => name !== host);
      const rule = stops ? 'stop' : 'start';
      timeline.propose(
        { stopped: changed },
        { subject: host, rule, text: `the rolling restart ${rule}s ${host}` },
        now,
      );
    }
  }

  #fail(restart: Restart, failure: string, now: Instant): void {
    this.#store(
      this.end(restart, failure, now),
      `the rolling restart was aborted: ${failure}`,
      now,
    );
  }

  #store(restart: Restart, text: string | undefined, now: Instant): void {
    const note: EventNote | undefined =
      text === undefined ? undefined : { subject: '', rule: 'restart', text };
    this.#groups.main.timeline.propose({ restart }, note, now);
  }
}

/** Returns why a host is still master after its switchover. */
function describeStay(host: string, scope: plan.Scope): string {
  const [cause] = scope
    .filter(({ charter }) => charter.master === host)
    .flatMap(
      ({ charter }) =>
        abandonedSwitchoverReason(charter.decisions) ??
        undoneSwitchoverReason(charter.decisions) ??
        [],
    );
  return `no other host has taken over from ${host}${cause === undefined ? '' : `: ${cause}`}`;
}
