// Decides what a host's watcher does when the command of a major upgrade has fallen silent. It is pure.
// docs/development/MAJOR-UPGRADE.md explains why the hosts need not agree.
import type { Duration } from '@koi/lib/base/time';
import {
  numberAndStageOf,
  type Upgrade,
  type UpgradeRequest,
  type UpgradeStep,
  type Watch,
} from '@koi/lib/services/major-upgrade';

/** How long the command may be silent before a watcher acts. Several pulses in a row must be missing. */
export const SILENCE_MAX: Duration = 15_000;

/**
 * Up to this length of the silence only the old primary is promoted, provided that the leader hears it. Its stage then
 * decides the version.
 */
export const CANDIDATE_MAX: Duration = SILENCE_MAX + 12_000;

/** The length of the silence after which a watcher gives up, since an administrator may be at work by then. */
export const WATCH_MAX: Duration = 300_000;

export interface WatchedGroup {
  readonly epoch: string;
  readonly manual: boolean;
  readonly master: string;
  /** The runners that the leader hears. */
  readonly heard: readonly string[];
}

/** What a watcher knows when it decides. */
export interface WatcherView {
  readonly host: string;
  readonly votes: boolean;
  /** How long the command has been silent: at least SILENCE_MAX. */
  readonly silentFor: Duration;
  readonly stored: Upgrade | undefined;
  /** The upgrade's number and stage after the last step that this watcher has completed. */
  readonly taken: string | undefined;
  /** Undefined: nobody leads, or this host does not vote and so cannot ask. */
  readonly group: WatchedGroup | undefined;
}

/** A watcher's next action. */
export type Duty =
  | { readonly kind: 'wait' | 'end' | 'elect' | 'promote' }
  | { readonly kind: 'step'; readonly request: Extract<UpgradeRequest, { upgrade: Upgrade }> };

const WAIT: Duty = { kind: 'wait' };
const END: Duty = { kind: 'end' };

function stepTo(stage: Upgrade['stage'], step: UpgradeStep, own: Upgrade): Duty {
  return {
    kind: 'step',
    request: { step, upgrade: { ...own, stage }, expected: numberAndStageOf(own) },
  };
}

/**
 * Returns undefined while the group is still in the manual mode that the command has begun. Otherwise the watcher ends,
 * or waits if it votes and nobody leads.
 */
function unlessPaused(watch: Watch, { group, votes }: WatcherView): Duty | undefined {
  if (group === undefined) return votes ? WAIT : END;
  return group.manual && group.epoch === watch.epoch ? undefined : END;
}

/** Decides in a forward upgrade: first this host's own step, then a promotion or an election. */
function inUpgrade(watch: Watch, view: WatcherView, own: Upgrade | undefined): Duty {
  const { host, silentFor, taken, group } = view;
  if (own !== undefined && numberAndStageOf(own) !== taken) {
    if (own.stage === 'begun' || own.stage === 'released')
      return stepTo('released', 'release', own);
    if (own.stage === 'open' && own.inSync.includes(host) && host !== own.wayBack)
      return stepTo('open', 'open', own);
  }
  if (own?.stage === 'upgraded' || own?.stage === 'gone-back') return END;
  const awaitsCandidate = silentFor < CANDIDATE_MAX && group?.heard.includes(watch.candidate);
  return unlessPaused(watch, view) ?? { kind: awaitsCandidate ? 'promote' : 'elect' };
}

/**
 * Decides in a rollback that loses writes. As the command does, the host with the old data stores `returning` before it
 * accepts the loss. So nobody accepts a second one.
 */
function onTheWayBack(watch: Watch, view: WatcherView, own: Upgrade | undefined): Duty {
  const isDue = own?.stage === 'going-back' || own?.stage === 'returning';
  if (own === undefined || !isDue || view.host !== watch.candidate) return END;
  const idle = unlessPaused(watch, view) ?? (view.group?.master === '' ? undefined : WAIT);
  if (idle !== undefined) return idle;
  if (own.stage === 'returning') return { kind: 'promote' };
  return numberAndStageOf(own) === view.taken
    ? stepTo('returning', 'note', own)
    : stepTo('going-back', 'undo', own);
}

/**
 * Decides what a watcher does next while the upgrade command is silent: wait, end, take a step on its own host, promote
 * the candidate, or let the leader elect.
 */
export function dutyOf(watch: Watch, view: WatcherView): Duty {
  if (view.silentFor > WATCH_MAX) return END;
  const own = view.stored?.number === watch.number ? view.stored : undefined;
  return (watch.acceptsLoss ? onTheWayBack : inUpgrade)(watch, view, own);
}
