// Decides what a host's watcher does when the command of a major upgrade has fallen silent. It is pure.
// docs/development/MAJOR-UPGRADE.md explains why the hosts need not agree.
import type { Duration } from '@koi/lib/base/time';
import {
  standingOf,
  type Upgrade,
  type UpgradeRequest,
  type UpgradeStep,
  type Watch,
} from '@koi/lib/services/major-upgrade';

/** Several pulses in a row must be missing. */
export const SILENCE_MAX: Duration = 15_000;

/** Until then only the old primary is promoted, so its stage decides the version. */
export const CANDIDATE_MAX: Duration = SILENCE_MAX + 12_000;

/** Later an administrator may be at work. */
export const WATCH_MAX: Duration = 300_000;

export interface WatchedGroup {
  readonly epoch: string;
  readonly manual: boolean;
  readonly master: string;
  /** The runners that the leader hears. */
  readonly heard: readonly string[];
}

export interface WatcherView {
  readonly host: string;
  readonly votes: boolean;
  /** At least SILENCE_MAX. */
  readonly silentFor: Duration;
  readonly stored: Upgrade | undefined;
  /** The standing of the last step that this watcher has completed. */
  readonly taken: string | undefined;
  /** Undefined: nobody leads, or this host does not vote and so cannot ask. */
  readonly group: WatchedGroup | undefined;
}

export type Duty =
  | { readonly kind: 'wait' | 'end' | 'elect' | 'promote' }
  | { readonly kind: 'step'; readonly request: Extract<UpgradeRequest, { upgrade: Upgrade }> };

const WAIT: Duty = { kind: 'wait' };
const END: Duty = { kind: 'end' };

function stepTo(stage: Upgrade['stage'], step: UpgradeStep, own: Upgrade): Duty {
  return { kind: 'step', request: { step, upgrade: { ...own, stage }, expected: standingOf(own) } };
}

/** Undefined while the database waits for the end of the manual mode that the command has begun. */
function unlessPaused(watch: Watch, { group, votes }: WatcherView): Duty | undefined {
  if (group === undefined) return votes ? WAIT : END;
  return group.manual && group.epoch === watch.epoch ? undefined : END;
}

function inUpgrade(watch: Watch, view: WatcherView, own: Upgrade | undefined): Duty {
  const { host, silentFor, taken, group } = view;
  if (own !== undefined && standingOf(own) !== taken) {
    if (own.stage === 'begun' || own.stage === 'released')
      return stepTo('released', 'release', own);
    if (own.stage === 'open' && own.inSync.includes(host) && host !== own.wayBack)
      return stepTo('open', 'open', own);
  }
  if (own?.stage === 'upgraded' || own?.stage === 'gone-back') return END;
  const isPatient = silentFor < CANDIDATE_MAX && group?.heard.includes(watch.candidate);
  return unlessPaused(watch, view) ?? { kind: isPatient ? 'promote' : 'elect' };
}

/** As the command does, the way back stores `returning` before it accepts the loss. So nobody accepts a second one. */
function onTheWayBack(watch: Watch, view: WatcherView, own: Upgrade | undefined): Duty {
  const isDue = own?.stage === 'going-back' || own?.stage === 'returning';
  if (own === undefined || !isDue || view.host !== watch.candidate) return END;
  const idle = unlessPaused(watch, view) ?? (view.group?.master === '' ? undefined : WAIT);
  if (idle !== undefined) return idle;
  if (own.stage === 'returning') return { kind: 'promote' };
  return standingOf(own) === view.taken
    ? stepTo('returning', 'note', own)
    : stepTo('going-back', 'undo', own);
}

export function dutyOf(watch: Watch, view: WatcherView): Duty {
  if (view.silentFor > WATCH_MAX) return END;
  const own = view.stored?.number === watch.number ? view.stored : undefined;
  return (watch.acceptsLoss ? onTheWayBack : inUpgrade)(watch, view, own);
}
