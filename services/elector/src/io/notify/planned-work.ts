// Follows planned work in one group of services until the group is protected again. An order ends long before its
// effects do: a rebooted host still has to start, catch up and try its checks. A failure is never part of the work.
import type { Duration } from '@koi/lib/base/time';
import type { Check } from '@koi/lib/protocol/service-health';
import type { Decision } from '../../core/facts/charter.ts';
import { recordedStage } from '../../core/facts/last-recorded.ts';
import { CHANGE, type EventRule } from '../../core/facts/rule-names.ts';
import type { ClusterView, RunnerView } from '../../core/facts/view.ts';

/** The events that start planned work. */
const STARTS: readonly EventRule[] = [
  'promote',
  'elect',
  'start',
  'restart',
  'maintenance',
  CHANGE.stopped,
];

/** The events that end planned work. */
const ENDS: readonly EventRule[] = [
  'counted-out',
  CHANGE.failed,
  CHANGE.leaseLost,
  CHANGE.protected,
];

/** The checks that a healthy standby may fail for long, while it loads its data or catches up. */
const CATCHING_UP = ['accepts-clients', 'has-failover-slots', 'keeps-up', 'replays'];

export class PlannedWork {
  #isUnderWay = false;
  #protectedFor: Duration = 0;
  /** The hosts that had shut down at the last sample. They excuse no later trouble. */
  #shutDown: readonly string[] = [];
  /** The number of the last event that was read. */
  #read = 0;
  /** The services that each host has reported last. */
  readonly #services = new Map<string, readonly string[]>();

  /** Whether planned work explains all that is amiss in this view. `events`: those of its group. */
  sample(
    view: ClusterView,
    events: readonly Decision[],
    elapsed: Duration,
    after: Duration,
  ): boolean {
    const {
      reasons: [mainReason],
      runners,
      master,
      target,
    } = view;
    this.#protectedFor = mainReason === undefined ? this.#protectedFor + elapsed : 0;
    if (this.#protectedFor > after) this.#isUnderWay = false;
    this.#readEvents(events);
    const isAdding = this.#noteServices(runners);
    const shutDown = runners.filter(hasShutDown).map(({ name }) => name);
    const isShuttingDown = shutDown.some((name) => !this.#shutDown.includes(name));
    this.#shutDown = shutDown;
    if (isAdding || isShuttingDown || mainReason?.planned) this.#start();
    return this.#isUnderWay && (master ?? target) !== undefined && !hasFailure(view);
  }

  #start(): void {
    this.#isUnderWay = true;
    this.#protectedFor = 0;
  }

  /**
   * Starts or ends the work according to new events. A rebooted elector may lead before its host is ready, and knows of
   * the work only from the timeline.
   */
  #readEvents(events: readonly Decision[]): void {
    for (const [index, { number, rule, subject }] of events.entries()) {
      if (number <= this.#read) continue;
      this.#read = number;
      const isLost =
        rule === CHANGE.notHeard &&
        !this.#shutDown.includes(subject) &&
        recordedStage(events.slice(0, index), subject)?.stage !== CHANGE.stopped;
      if (STARTS.includes(rule)) this.#start();
      else if (isLost || ENDS.includes(rule)) this.#isUnderWay = false;
    }
  }

  /** Returns whether a host has got a further service. */
  #noteServices(runners: readonly RunnerView[]): boolean {
    let isAdding = false;
    for (const { name, report } of runners) {
      const names = report?.services.map((service) => service.name) ?? [];
      if (names.length === 0) continue;
      const known = this.#services.get(name) ?? names;
      isAdding ||= names.some((service) => !known.includes(service));
      this.#services.set(name, names);
    }
    return isAdding;
  }
}

function hasShutDown({ report }: RunnerView): boolean {
  return report?.state === 'stopped';
}

function hasFailure({ runners, electors }: ClusterView): boolean {
  const away = runners.filter(hasShutDown).map(({ name }) => name);
  return (
    runners.some((one) => !away.includes(one.name) && hasFailed(one)) ||
    electors.some(({ name, heard, problem }) => !away.includes(name) && (!heard || problem !== ''))
  );
}

function hasFailed({ state, report }: RunnerView): boolean {
  if (report === undefined || state === 'disconnected' || state === 'failed') return true;
  if (report.declined !== undefined) return true;
  return report.services.some(({ failure, promotable, checks = [] }) => {
    const isStarting = state !== 'master' && !promotable;
    return failure !== '' || checks.some((check) => isFault(check, isStarting));
  });
}

/** Whether a check shows a trouble that waiting does not cure. `isStarting`: it is from a standby that is not ready. */
function isFault({ name, result, untried }: Check, isStarting: boolean): boolean {
  if (untried || result === 'passed') return false;
  if (!isStarting) return result === 'failed';
  // A failed login to the primary is only a warning, but such a standby never catches up.
  return name === 'logs-in-to-peers' || (result === 'failed' && !CATCHING_UP.includes(name));
}
