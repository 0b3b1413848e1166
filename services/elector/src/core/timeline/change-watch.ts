// Records in the timeline what happens to runners (their states with the causes, failures, finished promotions and
// released epochs), to electors, and what the leader waits for. No decision depends on it.
import { type Duration, describeDuration, type Instant, NEVER } from '@koi/lib/base/time';
import {
  type FailureReport,
  isComplete,
  isLeftBehind,
  type Report,
} from '@koi/lib/protocol/report';
import { describeState } from '../choice/eligibility.ts';
import type { RosterEntry } from '../choice/roster.ts';
import type { Charter } from '../facts/charter.ts';
import {
  isCheckFailureRecorded,
  recordedCount,
  recordedElector,
  recordedEpoch,
  recordedStage,
} from '../facts/last-recorded.ts';
import {
  CHANGE,
  type ChangeRule,
  type EventRule,
  ruleNamed,
  type WaitRule,
} from '../facts/rule-names.ts';
import type { ElectorView, Waiting } from '../facts/view.ts';
import { CheckWatch } from './check-watch.ts';
import { isChoice } from './failovers.ts';
import { isRestartedAfter, RestartWatch } from './restart-watch.ts';
import { type EventNote, type MastershipDependencies, shorten } from './timeline-writer.ts';

/** Waits that need no event, because an administrator's decision has recorded them already. */
const ALREADY_RECORDED_WAITS: readonly WaitRule[] = ['maintenance', 'manual'];

/** What was last recorded about a runner. */
interface RecordedRunner {
  readonly name: string;
  stage: EventRule | undefined;
  /** Whether its newest failure was recorded, so that the state `failed` needs no event of its own. */
  failed: boolean;
  /** The last report whose failures are recorded. Undefined until it has reported to this leader. */
  report: Report | undefined;
  /** The last epoch whose promotion is recorded. */
  promoted: number;
  /** The last epoch whose release is recorded. */
  released: number;
  readonly checks: CheckWatch;
  readonly restarts: RestartWatch;
}

/** The state of an elector as last recorded. */
interface RecordedElector {
  heard: boolean;
  problem: string;
  /** When its problem changed to one that is not recorded yet. */
  since: Instant;
  /** Since when this leader has not heard it. */
  silentSince: Instant;
}

interface OpenWait {
  readonly waiting: Waiting;
  readonly since: Instant;
  written: boolean;
}

export class ChangeWatch {
  readonly #dependencies: MastershipDependencies;
  readonly #runners = new Map<string, RecordedRunner>();
  readonly #electors = new Map<string, RecordedElector>();
  #open: OpenWait | undefined;

  constructor(dependencies: MastershipDependencies) {
    this.#dependencies = dependencies;
  }

  /** The newest version of the charter, committed or not. */
  get #charter(): Charter {
    return this.#dependencies.replication.draft;
  }

  /**
   * Records the changes of all runners and electors. Runs before any decision, so that the timeline has a change before
   * its consequence.
   */
  update(now: Instant): void {
    const charter = this.#charter;
    for (const name of this.#runners.keys()) {
      if (!charter.runners.includes(name)) this.#runners.delete(name);
    }
    for (const name of charter.runners) this.#recordRunner(name, charter, now);
    for (const view of this.#dependencies.electors(now)) this.#recordElector(view, now);
  }

  /** Starts tracking a runner from what the timeline last recorded about it. */
  #begin(name: string, { decisions: events, epoch }: Charter): RecordedRunner {
    const stage = recordedStage(events, name)?.stage;
    const promoted = recordedEpoch(events, name, [CHANGE.promoted, CHANGE.master]);
    const told: RecordedRunner = {
      name,
      stage,
      failed: false,
      report: undefined,
      // If the timeline knows nothing about a runner, the time of its promotion is lost, so it is not recorded again.
      promoted: stage === undefined ? epoch : promoted,
      released: recordedEpoch(events, name, [CHANGE.demoted]),
      checks: new CheckWatch(name, isCheckFailureRecorded(events, name)),
      restarts: new RestartWatch(name),
    };
    this.#runners.set(name, told);
    return told;
  }

  #recordRunner(name: string, charter: Charter, now: Instant): void {
    const told = this.#runners.get(name) ?? this.#begin(name, charter);
    const entry = this.#dependencies.roster.get(name);
    if (entry?.report !== undefined) {
      if (entry.report !== told.report) this.#recordFailures(told, entry.report, now);
      this.#recordRelease(told, entry.report, now);
    }
    this.#recordChecks(told, entry, now);
    const stage = this.#stageOf(told, entry, now);
    if (stage === undefined) return;
    const holds = name === charter.master && entry?.report?.epoch === charter.epoch;
    const promotes = stage === CHANGE.master && holds;
    const isPromoted = promotes && told.promoted !== charter.epoch;
    if (stage === told.stage && !isPromoted) return;
    told.stage = stage;
    if (stage === CHANGE.failed && told.failed) return;
    told.failed = false;
    if (isPromoted) told.promoted = charter.epoch;
    const text = isPromoted
      ? this.#describePromotion(name, now)
      : this.#describeStage(name, stage, promotes, now);
    const rule = isPromoted ? CHANGE.promoted : stage;
    const isSilent = stage === CHANGE.notHeard && entry?.report !== undefined;
    const silence = isSilent && { silence: Math.round(now - entry.heardAt) };
    this.#dependencies.timeline.note({ subject: name, rule, text, ...silence }, now);
  }

  /** A host that is silent for a shorter time has only been busy, and would fill the timeline. */
  get #silenceMin(): Duration {
    return this.#dependencies.options.times.masterLease;
  }

  /** The runner's state. Undefined while it is changing or not known yet. */
  #stageOf(
    told: RecordedRunner,
    entry: RosterEntry | undefined,
    now: Instant,
  ): ChangeRule | undefined {
    const { roster, startedAt } = this.#dependencies;
    if (!roster.heard(entry, now)) {
      // After a leader's start, runners get some time to report before they are recorded as silent.
      if (entry?.report === undefined)
        return now >= startedAt + roster.heardFor ? CHANGE.notHeard : undefined;
      // The master's silence may begin a failover. That of another host is news only if it lasts, and so is that of a
      // master that is still being promoted, since no event would record its return.
      const { master, epoch } = this.#charter;
      const isNews =
        (entry.name === master && told.promoted === epoch) ||
        now - entry.heardAt >= this.#silenceMin;
      return isNews ? CHANGE.notHeard : undefined;
    }
    const { state, services } = entry.report;
    // The runner has no answer from a leader yet. That lasts only for a moment.
    if (state === 'disconnected') return undefined;
    if (state !== 'master') return state;
    return isComplete(services) ? CHANGE.master : undefined;
  }

  #recordFailures(told: RecordedRunner, report: Report, now: Instant): void {
    const { failures, services } = report;
    const { name } = told;
    const known = told.report?.failures;
    told.report = report;
    const fresh =
      known === undefined
        ? this.#unrecorded(name, failures, now)
        : failures.slice(failures.findLastIndex((each) => isSameFailure(each, known.at(-1))) + 1);
    for (const note of told.restarts.update(report, fresh))
      this.#dependencies.timeline.note(note, now);
    for (const failure of fresh) {
      // Its failed check is recorded. The rule `failed` would say that the host has failed.
      if (services.some((one) => one.name === failure.service && one.onProbation)) continue;
      if (isRestartedAfter(failure, report)) {
        // The text stays that of a failure: by it the next leader, of any release, knows that this one is recorded.
        const note = { ...failureNote(name, failure), rule: CHANGE.serviceRestarted };
        this.#dependencies.timeline.note(note, now);
        continue;
      }
      const silence = Math.max(0, Math.round(this.#dependencies.wallOffset() + now - failure.at));
      const since = failure.lostLease && { silence };
      this.#dependencies.timeline.note({ ...failureNote(name, failure), ...since }, now);
      if (failure.service !== '' && told.stage !== CHANGE.failed) told.failed = true;
      // If it stays master, that is recorded again. Otherwise its next change would count from this failure.
      if (failure.service !== '' && told.stage === CHANGE.master) told.stage = undefined;
    }
  }

  /** The failures that a new leader must record. */
  #unrecorded(name: string, failures: readonly FailureReport[], now: Instant) {
    const texts = failures.map((failure) => shorten(failureNote(name, failure).text));
    const unknown = failures.slice(recordedCount(this.#charter.decisions, name, texts));
    const wall = this.#dependencies.wallOffset() + now;
    return unknown.filter(({ at }) => wall - at <= FAILURE_AGE_MAX);
  }

  #recordChecks({ checks }: RecordedRunner, entry: RosterEntry | undefined, now: Instant): void {
    const { roster, timeline } = this.#dependencies;
    const note = checks.update(roster.heard(entry, now) ? entry.report : undefined, now);
    if (note !== undefined) timeline.note(note, now);
  }

  #recordRelease(told: RecordedRunner, report: Report, now: Instant): void {
    const { name } = told;
    const { master, epoch } = this.#charter;
    if (name !== master || report.released < epoch || told.released === epoch) return;
    told.released = epoch;
    const text = `${name} has released epoch ${epoch}: none of its services is promoted any more`;
    this.#dependencies.timeline.note({ subject: name, rule: CHANGE.demoted, text }, now);
  }

  #describePromotion(name: string, now: Instant): string {
    const { epoch, decisions } = this.#charter;
    const decision = decisions.findLast((event) => isChoice(event) && event.epoch === epoch);
    const text = `${name} is master (epoch ${epoch})`;
    if (decision === undefined) return text;
    const took = Math.max(0, this.#dependencies.wallOffset() + now - decision.at);
    const left = this.#dependencies.roster.get(name)?.report?.services.filter(isLeftBehind) ?? [];
    const except = left.length === 0 ? '' : ` except ${left.map((one) => one.name).join(', ')}`;
    return `${text}: all services${except} were promoted ${describeDuration(took)} after the decision`;
  }

  #describeStage(name: string, stage: ChangeRule, holds: boolean, now: Instant): string {
    const entry = this.#dependencies.roster.get(name);
    const report = entry?.report;
    if (stage === CHANGE.notHeard) {
      if (entry === undefined || report === undefined) {
        return `${name} has not responded since ${this.#dependencies.options.name} became leader`;
      }
      const stream = entry.connected ? '' : ': its connection was lost';
      return `${name} has not responded for ${describeDuration(now - entry.heardAt)}${stream}`;
    }
    if (stage === CHANGE.master) {
      return holds
        ? `${name} is master (epoch ${report?.epoch})`
        : `${name} reports that it is master in epoch ${report?.epoch}, which is over`;
    }
    if (report === undefined) return `${name} is ${stage}`;
    if (report.services.some(({ suspended }) => suspended))
      return `${name} has suspended its primary`;
    if (stage === CHANGE.live) return `${name} cannot take over: ${describeState(report)}`;
    return `${name} is ${stage === CHANGE.failed ? describeState(report) : stage}`;
  }

  /** Records whether an elector is heard, and its problem. */
  #recordElector({ name, heard, problem }: ElectorView, now: Instant): void {
    const { timeline } = this.#dependencies;
    const { decisions } = this.#charter;
    const told = this.#electors.getOrInsertComputed(name, () => ({
      ...recordedElector(decisions, name),
      since: NEVER,
      silentSince: NEVER,
    }));
    // After a leader's start, electors get this time to report. A problem that lasts no longer is not recorded.
    const { heardFor } = this.#dependencies.roster;
    told.silentSince = heard ? NEVER : Math.min(told.silentSince, now);
    const isGone = now >= told.silentSince + Math.max(heardFor, this.#silenceMin - heardFor);
    if (heard !== told.heard && (heard || isGone)) {
      told.heard = heard;
      const rule = heard ? CHANGE.electorHeard : CHANGE.electorNotHeard;
      const text = `elector ${name} is ${heard ? 'responding again' : 'no longer responding'}`;
      timeline.note({ subject: name, rule, text }, now);
    }
    const text = problem === '' ? '' : `elector ${name}: ${problem}`;
    if (!heard || text === told.problem) {
      told.since = NEVER;
      return;
    }
    told.since = Math.min(told.since, now);
    if (now < told.since + heardFor) return;
    told.problem = text;
    told.since = NEVER;
    const rule = text === '' ? CHANGE.electorWell : CHANGE.electorProblem;
    const sentence = text === '' ? `elector ${name} can vote again` : text;
    timeline.note({ subject: name, rule, text: sentence }, now);
  }

  /**
   * Records what the leader waits for, if that takes long. The same rule with another text is the same wait, because
   * texts contain ages.
   */
  recordWait(waiting: Waiting | undefined, now: Instant): void {
    if (waiting?.rule !== this.#open?.waiting.rule) {
      this.endWait(now);
      if (waiting === undefined) return;
      this.#open = { waiting, since: now, written: false };
    }
    const open = this.#open;
    if (open === undefined || waiting === undefined || open.written) return;
    if (
      ALREADY_RECORDED_WAITS.includes(waiting.rule) ||
      now < open.since + this.#dependencies.roster.heardFor
    )
      return;
    open.written = true;
    this.#dependencies.timeline.note(
      { subject: '', rule: CHANGE.waiting, text: waiting.text },
      now,
    );
  }

  /** Ends the current wait, and records its length if its start was recorded. */
  endWait(now: Instant): void {
    const open = this.#open;
    this.#open = undefined;
    if (open?.written !== true) return;
    const text = `waited ${describeDuration(now - open.since)}: ${open.waiting.text}`;
    this.#dependencies.timeline.note({ subject: '', rule: CHANGE.waited, text }, now);
  }
}

/**
 * If a runner reports a failure to a new leader, and the timeline does not have it, it is recorded only if it is at
 * most this old by the wall clocks. Older ones may have been recorded and forgotten.
 */
const FAILURE_AGE_MAX: Duration = 60_000;

/** Whether two reports describe the same failure. Its output does not count, because later reports leave that out. */
function isSameFailure(a: FailureReport, b: FailureReport | undefined): boolean {
  return a.at === b?.at && a.service === b.service && a.action === b.action && a.text === b.text;
}

function failureNote(runner: string, failure: FailureReport): EventNote {
  const { service, action, text, lostLease } = failure;
  if (service !== '') {
    return { subject: runner, rule: CHANGE.failed, text: `${service} on ${runner}: ${text}` };
  }
  // Not a failure of a service, but a lost lease or another report of the runner.
  if (lostLease !== undefined) {
    return {
      subject: runner,
      rule: CHANGE.leaseLost,
      text: `${runner} lost its lease: ${text}`,
      lostLease,
    };
  }
  return {
    subject: runner,
    rule: ruleNamed<typeof CHANGE.unsafeScripts>(action),
    text: `${runner}: ${text}`,
  };
}
