// Holds the state of one service: started or promoted, its running script, and whether it may be promoted. The tables
// in transition.ts define how the state changes. Priorities, leases and other services are not considered here.
import type { Instant } from '@koi/lib/base/time';
import type { ServiceState } from '@koi/lib/protocol/report';
import type { ScriptEnd, ScriptReport, TakenDown } from '../facts/input.ts';
import type { Doubt, Level, ServiceRecord } from '../facts/record.ts';
import type { Action, ServiceDefinition } from '../facts/service-definition.ts';
import { describeEnd, outcomeOf, type RunningScript, type ScriptResult } from './script-outcome.ts';
import { StatusSchedule } from './status-schedule.ts';
import { lowerLevel, RESTING, RUNS, STEPS, type Step, TRANSITIONS, UP } from './transition.ts';
import { PROVES_NOTHING, promotable, rowInDoubt, stepInDoubt } from './unproven-state.ts';

export class Service {
  definition: ServiceDefinition;
  state: ServiceState = 'stopped';
  /** Whether it is or may be promoted: from before promote starts until a script or a kill proves the opposite. */
  promoted = false;
  promotable = false;
  /** A sentence about its failure. Empty: it has not failed, or that is forgotten. */
  failure = '';
  running: RunningScript | undefined;
  /** Whether it has left the services directory. Then it is dropped as soon as it is down. */
  removed = false;
  readonly status = new StatusSchedule();
  /** How much data it has, by its last report. Empty: it does not report that. */
  data = '';
  /** What takes effect only after its restart, by its last status. */
  pendingRestart = '';
  /** Whether its `before-demote` has run since it was promoted. */
  isPrepared = false;
  /** The last master that its scripts were told about. */
  knownMaster: string | undefined;
  /** The state that it should reach. `aim` may be lower for the moment. */
  wanted: Level = 'stopped';
  #ceiling: Level = 'promoted';
  #begun = false;
  /**
   * Whether one of its scripts has confirmed its state since the daemon's start and the last maintenance. So a running
   * service is not started twice, and changes that were made by hand are noticed.
   */
  proven = false;
  #remaining: readonly Action[] = [];
  /** The epoch under which it was promoted. 0: its status has reported it as promoted. */
  #epoch = 0;
  /** Whether it is being killed. When that has succeeded, it is no longer promoted. */
  killing = false;
  #doubt: Doubt | undefined;

  /** `found`: its record from the previous process (M6). */
  constructor(definition: ServiceDefinition, found?: ServiceRecord) {
    this.definition = definition;
    if (found === undefined) return;
    const { ceiling, begun, remaining, epoch, doubt, running, ...seen } = found;
    Object.assign(this, seen);
    this.#ceiling = ceiling;
    this.#begun = begun;
    this.#remaining = remaining;
    this.#epoch = epoch;
    this.#doubt = doubt;
    if (running !== undefined) this.running = { ...running, processId: 0, cutting: false };
  }

  /** The record for the next process (M6). */
  get record(): ServiceRecord {
    const { definition, state, promoted, promotable, failure, removed, killing, running } = this;
    return {
      ...{ definition, state, promoted, promotable, failure, removed, killing },
      ceiling: this.#ceiling,
      begun: this.#begun,
      remaining: this.#remaining,
      epoch: this.#epoch,
      running: running && { run: running.run, action: running.action, since: running.since },
      ...(this.#doubt && { doubt: this.#doubt }),
      ...(this.knownMaster && { knownMaster: this.knownMaster }),
    };
  }

  get name(): string {
    return this.definition.name;
  }

  get up(): boolean {
    return UP.has(this.state);
  }

  /** Whether it is down, or as far down as its scripts can bring it. Other services do not wait for it then. */
  get down(): boolean {
    if (this.state === 'failing') return this.next === undefined && this.running === undefined;
    return (this.state === 'stopped' && !this.inDoubt) || this.state === 'failed';
  }

  /** M6: whether its state is unknown, because an earlier process may have left it in any state. */
  get inDoubt(): boolean {
    return this.#doubt !== undefined && this.#doubt !== 'promote';
  }

  /** M6: marks its state as unknown, because the record of an earlier process is lost. */
  suspect(): void {
    this.state = 'stopped';
    this.#ceiling = 'promoted';
    this.#doubt = 'status';
    this.#begun = true;
    this.promoted = promotable(this.definition);
  }

  /** M6: demotes it if its state is still unknown, because there is no more time for its status script. */
  hurry(): void {
    if (this.#doubt === 'status' && this.state === 'stopped') this.#doubt = 'demote';
  }

  /** Whether it is promoted or could be now. Only then its host is `standby`, and can be chosen as master. */
  get mayRise(): boolean {
    // M6: a promotion waits for the first status after the daemon's start, which may take long or be bad.
    const seen = this.proven || this.promoted;
    return this.up && this.promotable && seen && this.complaint === '';
  }

  /**
   * Why its scripts are unsafe: other users could change them. Then it stays as it is until it has to go down. If the
   * scripts have not been changed by then, they take it down. Otherwise it is killed, as after a failed stop.
   * Empty: its scripts are safe.
   */
  get objection(): string {
    return this.definition.objection ?? '';
  }

  /** Any problem with its scripts, even if they are run. Empty: none. */
  get complaint(): string {
    return this.objection || (this.definition.noWayDown ?? '');
  }

  get aim(): Level {
    return lowerLevel(this.wanted, this.#ceiling);
  }

  /** Sets the state that it should reach. `epoch` is the one under which it would be promoted. */
  want(level: Level, epoch: number): void {
    this.wanted = level;
    // It may have to go down first, as after an interrupted promote. Then this does not apply.
    if (this.aim === 'promoted') this.isPrepared = false;
    if (level !== 'promoted' || !this.promoted) return;
    // M3: a service that was promoted under an older epoch is demoted before it is promoted under a new one.
    if (this.#epoch === 0) this.#epoch = epoch;
    if (this.#epoch !== epoch) this.#ceiling = lowerLevel(this.#ceiling, 'started');
  }

  /** The script that has to run next, except for status. Undefined: none, even if other services do not matter. */
  get next(): Step | undefined {
    if (this.state === 'failing') {
      const action = this.#remaining[0];
      return action && { action, during: 'failing', reason: 'it failed' };
    }
    const doubt = this.state === 'stopped' ? this.#doubt : undefined;
    const step =
      doubt === undefined
        ? STEPS[this.state]?.[this.aim]
        : stepInDoubt(doubt, this.aim, this.definition);
    const rises = step?.action === 'start' || step?.action === 'promote';
    if (rises && this.objection !== '') return undefined;
    if (step?.action === 'promote' && this.complaint !== '') return undefined;
    return rises && !this.proven ? undefined : step;
  }

  /** M8: after maintenance, its state has to be confirmed by its status script. */
  doubt(): void {
    this.proven = false;
    this.status.due = true;
  }

  get wantsStatus(): boolean {
    if (this.objection !== '') return false;
    return this.status.due && RESTING.has(this.state) && this.next === undefined;
  }

  begin(step: Step, run: number, epoch: number, now: Instant): void {
    const { action } = step;
    this.running = { run, action, since: now, processId: 0, cutting: false };
    this.state = step.during;
    if (action === 'status') this.status.due = false;
    if (action === 'before-demote') this.isPrepared = true;
    if (action === 'start') {
      this.status.reset();
      this.#begun = true;
      this.promotable = false;
    }
    if (action === 'promote') {
      this.promoted = true;
      this.#epoch = epoch;
      // It follows no master now, so it has to be told about the next one, even if that is an earlier one.
      this.knownMaster = undefined;
    }
    if (this.state === 'failing') this.#remaining = this.#remaining.slice(1);
  }

  /** Takes in the end of its script. In maintenance, start, promote and status cannot fail (M8). */
  end(end: ScriptEnd, maintenance: boolean, reported: ScriptReport = {}): ScriptResult {
    const action = this.running?.action ?? 'status';
    const { state: before, promotable: wasPromotable, proven: wasProven } = this;
    let outcome = outcomeOf(action, end, reported);
    this.running = undefined;
    const text = describeEnd(action, end);
    const telling = !PROVES_NOTHING.has(action) && outcome !== 'cut-short' && outcome !== 'unknown';
    this.proven ||= !maintenance && telling;
    if (maintenance && outcome === 'failed') {
      if (action === 'status') outcome = 'cut-short';
      if (action === 'start' || action === 'promote') outcome = 'succeeded';
    }
    const removal = this.#endOfRemoved(action, outcome, text);
    if (removal !== undefined) return removal;
    const nothing = { text, reason: '', moved: false, failed: false, kill: false };
    if (action === 'before-demote') return nothing;
    if (action === 'master-changed' && outcome !== 'failed') return nothing;
    this.data = reported.data ?? this.data;
    if (action === 'status') this.pendingRestart = reported.pendingRestart ?? '';
    const asked = action === 'status' || action === 'master-changed';
    const isBad = asked && outcome === 'failed' && RUNS.has(before);
    if (isBad && !this.status.bad(this.definition.status)) {
      // If it was not seen running since maintenance, it could not be promoted again after a demotion.
      if (before === 'started' || !wasProven) this.promotable = false;
      // A result that does not count yet proves nothing either, so services that need this one do not start.
      this.proven = wasProven;
      return { ...nothing, reason: 'it is asked again before that counts', doubtful: true };
    }
    const isLast = action === 'stop' && (this.#remaining[0] !== 'stop' || outcome === 'succeeded');
    if (before === 'failing' && this.#remaining.length > 0 && !isLast) return nothing;
    const row = rowInDoubt(this.#doubt, before, outcome) ?? TRANSITIONS[before][outcome];
    if (row === undefined) return nothing;
    // If stop ran first, the failed script still has to run.
    this.state = this.#remaining.length > 0 && before === 'failing' ? before : row.next;
    this.promoted = row.promoted ?? this.promoted;
    this.promotable = row.promotable ?? this.promotable;
    if (action === 'status' && this.promotable) {
      const isProved = this.status.good(this.definition.status);
      // After a restart of koi-runner, the service keeps the good results from before.
      this.promotable = isProved || wasPromotable || before === 'promoted';
    }
    this.#begun = row.begun ?? this.#begun;
    this.#ceiling = row.ceiling ?? this.#ceiling;
    this.status.due = row.statusDue ?? this.status.due;
    const settled = row.promoted !== undefined || before === 'starting';
    const doubt = row.doubt ?? (settled ? 'none' : this.#doubt);
    this.#doubt = doubt === 'none' ? undefined : doubt;
    if (outcome === 'found-promoted') this.#epoch = before === 'promoted' ? this.#epoch : 0;
    const failed = row.next === 'failing';
    if (failed) this.#fail(text, row.remaining ?? []);
    const { reason, kill = false } = row;
    this.killing ||= kill;
    return { text, reason, moved: this.state !== before, failed, kill };
  }

  /** Takes in that the deadman has taken it down, while this process could not. */
  takenDown(outcome: TakenDown): void {
    // The deadman has ended the running script, or has waited for it without reporting the result.
    const stopping = this.running?.action === 'stop' && outcome === 'demoted';
    this.running = undefined;
    this.promoted = false;
    // A promoted service is now as after our own demote script. Otherwise nobody knows what our script had done.
    if (outcome === 'demoted' && this.state === 'promoted') this.status.due = true;
    else this.doubt();
    // A demoted service still runs. If its stop had failed, it still has to be killed.
    if (outcome !== 'demoted') this.killing = false;
    this.#ceiling = 'promoted';
    if (outcome !== 'demoted') this.#begun = false;
    if (outcome === 'killed') {
      this.state = 'failed';
      this.promotable = false;
      this.#remaining = [];
      this.failure = `${this.name} had to be killed by the deadman`;
    } else if (this.state === 'failing') {
      // It had failed before, and still runs.
      const left = this.#remaining.filter((action) => action !== 'stop' || this.#begun);
      this.#remaining = stopping ? ['stop', ...left] : left;
      if (this.#remaining.length === 0) this.state = 'failed';
    } else if (this.state !== 'failed') {
      this.state = outcome === 'demoted' ? 'started' : 'stopped';
    }
  }

  /** M4: notes that it is killed because it did not go down in time. True: it has failed because of that. */
  kill(text: string): boolean {
    this.killing = true;
    // A killed stop script may not have finished its work, so it runs again.
    const stops = this.state === 'failing' && this.running?.action === 'stop';
    if (stops) this.#remaining = ['stop', ...this.#remaining];
    if (this.state === 'failing' || this.state === 'failed') return false;
    this.state = 'failing';
    this.promotable = false;
    // Stop runs before failed, because a kill does not remove an IP address, for example, and that is urgent.
    this.#fail(text, ['stop', 'failed']);
    return true;
  }

  /** Takes in that none of its processes is left. */
  killed(): void {
    if (!this.killing) return;
    this.killing = false;
    // M2: an address or a mount has no process to kill, so the result of its stop script decides.
    // M6: if the record was lost, nobody knows which processes belonged to it.
    if (this.#stopAhead || (this.inDoubt && !this.removed)) return;
    this.promoted = false;
    // It was killed because it had left the services directory, not because it had failed. It may be back since.
    if (this.state !== 'failing' || this.failure !== '') return;
    this.state = 'stopped';
    this.#begun = false;
    this.#ceiling = 'promoted';
  }

  /** Whether a failing service still has to run its stop script, or is running it. */
  get #stopAhead(): boolean {
    if (this.state !== 'failing') return false;
    return this.#remaining.includes('stop') || this.running?.action === 'stop';
  }

  /** Whether a kill has not finished, or its end was not reported, so that it should be repeated. */
  get unfinishedKill(): boolean {
    return this.killing && this.running === undefined && this.state !== 'stopped' && this.down;
  }

  /** Forgets its failure, if all its scripts for that have run. */
  forget(): void {
    if (this.state !== 'failed') return;
    this.failure = '';
    this.status.due = true;
    // A service that could not be killed counts as promoted, so that it is demoted first.
    this.state = this.promoted ? 'promoted' : 'stopped';
    this.#ceiling = this.promoted ? 'started' : 'promoted';
    // The end of an earlier kill proves nothing about a later promotion.
    this.killing = false;
    if (this.inDoubt) this.suspect();
    else this.#doubt = undefined;
  }

  #fail(text: string, remaining: readonly Action[]): void {
    this.failure = text;
    this.#remaining = remaining.filter((action) => action !== 'stop' || this.#begun);
  }

  // Often the scripts of a removed service are gone too. So it is killed if they fail, and its runner does not count as
  // failed because of a service that it no longer has.
  #endOfRemoved(action: Action, outcome: string, text: string): ScriptResult | undefined {
    if (!this.removed || outcome !== 'failed' || this.failure !== '') return undefined;
    if (action === 'status' && this.state === 'stopped') return undefined;
    this.state = 'failing';
    this.#remaining = [];
    this.killing = true;
    const reason = 'it has left the services directory: its remaining processes are killed';
    return { text, reason, moved: true, failed: false, kill: true };
  }
}
