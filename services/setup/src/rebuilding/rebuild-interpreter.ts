// Takes the steps of `rebuild-standby`. Each step that changes the standby first looks at the cluster again, since a
// failover may have happened while the administrator was reading the plan.
import type { Duration } from '@koi/lib/base/time';
import { RebuildAnswer, type RebuildStep } from '@koi/lib/services/standby-rebuild';
import { refused } from '@koi/lib/terminal/command-failure';
import { act } from '../hosts/host-interpreter.ts';
import { answerTo, orderLine, type Request, requestLine } from '../hosts/host-request.ts';
import type { Executor } from '../hosts/host-work.ts';
import { type Interpreter, type Outcome, outcomeOf, waitOutcome } from '../hosts/setup-steps.ts';
import type { Host } from '../hosts/shell-host.ts';
import type { Order } from '../own-host/admin-orders.ts';
import {
  isLastStandby,
  obstacleIn,
  type StandbyView,
  viewOf,
  whyNotRebuilt,
  whyStillInUse,
} from './standby-view.ts';

/** The wait for a copy has no limit while the standby reports progress. It ends after this time without any. */
const IDLE_MAX: Duration = 600_000;

export interface RebuildWork {
  readonly kind: 'stop' | 'discard' | 'recover' | 'start' | 'await-copy';
}

/** What the administrator has confirmed. */
export interface Rebuild {
  /** The host on which koi-admin runs. */
  readonly via: Host;
  readonly standby: Host;
  /** The standby as it was when the plan was made. */
  readonly planned: StandbyView;
  readonly found: RebuildAnswer;
}

/** Returns the request for a host's step. Only the step that changes data takes the host's lock. */
export function rebuildRequest(host: Host, body: RebuildStep): Request {
  return { host, command: ['rebuild-standby-step'], body, locks: body.step === 'discard' };
}

/** Returns what has made the confirmed plan invalid, or undefined if it still holds. */
function changeSince(planned: StandbyView, view: StandbyView): string | undefined {
  const obstacle = obstacleIn(view);
  if (obstacle !== undefined) return obstacle.message;
  if (view.group.epoch !== planned.group.epoch)
    return 'the master has changed since the plan was made';
  return isLastStandby(view) && !isLastStandby(planned)
    ? 'no other standby is in sync any more, so the rebuild would be riskier than the plan said'
    : undefined;
}

export class RebuildInterpreter implements Interpreter<RebuildWork> {
  readonly clock: Executor['clock'];
  readonly #executor: Executor;
  readonly #rebuild: Rebuild;
  /** How long the wait for the copy had lasted when the standby last reported progress. */
  #busyAt: Duration = 0;

  constructor(executor: Executor, rebuild: Rebuild) {
    this.clock = executor.clock;
    this.#executor = executor;
    this.#rebuild = rebuild;
  }

  commandOf({ kind }: RebuildWork): string | undefined {
    if (kind === 'await-copy') return undefined;
    if (kind === 'discard') return requestLine(this.#request('discard'));
    return orderLine(this.#rebuild.via, this.#order(kind));
  }

  async attempt({ kind }: RebuildWork, waited: Duration): Promise<Outcome> {
    if (kind === 'start' || kind === 'recover') return await this.#give(kind);
    const { via, standby, planned } = this.#rebuild;
    const view = viewOf(await this.#executor.cluster(via), standby.name, planned.service.name);
    if (kind === 'await-copy') return await this.#awaitCopy(view, waited);
    if (view === undefined) return waitOutcome(this.#unknown);
    await this.#requireAsPlanned(view, kind === 'discard');
    if (kind === 'stop') return await this.#give('stop');
    const use = whyStillInUse(view);
    if (use !== undefined) return waitOutcome(use);
    return outcomeOf(await this.#executor.request(this.#request('discard')));
  }

  get #unknown(): string {
    return `nobody leads, or the leader has no report from ${this.#rebuild.standby.name}`;
  }

  #request(step: 'discard' | 'review'): Request {
    const { standby, planned, found } = this.#rebuild;
    const service = planned.service.name;
    return rebuildRequest(standby, { step, service, acceptsOwnWrites: found.hasOwnWrites });
  }

  #order(kind: 'stop' | 'recover' | 'start'): Order {
    const { name } = this.#rebuild.standby;
    const { group } = this.#rebuild.planned.group;
    if (kind === 'recover') return { kind, name, group };
    const scope = { name, group, ungrouped: group === '' };
    return kind === 'stop'
      ? { kind: 'stop-services', returnsAtOnce: true, ...scope }
      : { kind: 'start-services', ...scope };
  }

  #give(kind: 'stop' | 'recover' | 'start'): Promise<Outcome> {
    return act(this.#executor, { ...this.#order(kind), host: this.#rebuild.via });
  }

  /**
   * Throws if the plan no longer holds. A standby that this run has stopped is started first, since the cluster may
   * need its data now.
   */
  async #requireAsPlanned(view: StandbyView, hasOrderedStop: boolean): Promise<void> {
    const { standby, planned } = this.#rebuild;
    const change = changeSince(planned, view);
    if (change === undefined) return;
    const isStopped = hasOrderedStop || view.runner.stopped;
    const isStarted =
      hasOrderedStop && !planned.runner.stopped && (await this.#give('start')).kind === 'done';
    const order = ['koi-admin', 'start', standby.name, ...planned.group.option].join(' ');
    throw refused(
      change,
      `this run has not changed the data on ${standby.name}`,
      ...(isStarted ? [`${standby.name} was started again`] : []),
      ...(isStopped && !isStarted ? [`${standby.name} is stopped: \`${order}\` starts it`] : []),
      'when the other hosts are healthy, run the same command again',
    );
  }

  async #awaitCopy(view: StandbyView | undefined, waited: Duration): Promise<Outcome> {
    const { name } = this.#rebuild.standby;
    let missing = view === undefined ? this.#unknown : whyNotRebuilt(view);
    if (missing === undefined) {
      const review = await answerTo(this.#executor, this.#request('review'), RebuildAnswer);
      const notes = review.saved.map(
        (path) => `${path} has data from before a copy: remove it when you no longer need it`,
      );
      // Redis may restart with old data or none, and the standby could not step in.
      if (review.keepsOldData && view?.group.epoch !== this.#rebuild.planned.group.epoch)
        notes.unshift(
          'the primary has restarted or changed during the rebuild, and may have lost data: ' +
            'check it before you remove the old files',
        );
      // The leader's view may be from before the mark. Redis has no mark, and its copy may be empty.
      if (!review.isDiscarded || review.keepsOldData)
        return { kind: 'done', notes: [`${name} is replicating again`, ...notes] };
      missing = `the copy has not replaced the data on ${name} yet`;
    }
    if (view?.service.progress !== undefined) this.#busyAt = waited;
    if (waited - this.#busyAt < IDLE_MAX) return waitOutcome(missing);
    throw refused(
      `the rebuild has made no progress for ${IDLE_MAX / 60_000} minutes: ${missing}`,
      `koi keeps trying: run \`koi-admin why ${name}\` to look for the cause`,
      'to start another copy, run the same command again',
    );
  }
}
