// Says for each topic that people hear of how a group of services stands at this moment.
import { isComplete } from '@koi/lib/protocol/report';
import { type Impact, MEANINGS } from '@koi/lib/protocol/verdict-impact';
import {
  awaitedAnswer,
  checksAgainst,
  containedOutages,
  describeFailedChecks,
  failedChecks,
} from '../../core/choice/failed-checks.ts';
import type { ClusterView, RunnerView } from '../../core/facts/view.ts';
import { verdictOf } from '../../core/views/verdict.ts';

export interface TopicState {
  /** With `unknown`, the state that was last reported remains. */
  readonly state: 'good' | 'planned' | 'bad' | 'unknown';
  /** The message, if this state lasts. */
  readonly text: string;
  /** For a lack of protection: what it means for the users. */
  readonly impact?: Impact;
  /** For an outage: its cause and remedy, which the text has too. */
  readonly outage?: string;
}

function withRemedy(cause: string, remedy: string | undefined): string {
  return remedy === undefined ? cause : `${cause}. Remedy: ${remedy}`;
}

function outageState(isMeant: boolean, outage: string): TopicState {
  return { state: isMeant ? 'planned' : 'bad', text: `down: ${outage}`, outage };
}

function isPlanned({ reasons, restart, runners }: ClusterView): boolean {
  if (runners.some((one) => one.state === 'live' && restartsService(one))) return true;
  return reasons[0]?.planned === true || (restart !== undefined && restart.step !== 'over');
}

function masterOf({ runners, master }: ClusterView) {
  return runners.find(({ name, state }) => name === master && state === 'master');
}

/** F7: whether a host restarts a service on an administrator's order. */
function restartsService({ state, report }: RunnerView): boolean {
  return state !== 'disconnected' && report?.services.some(({ restarting }) => restarting) === true;
}

/** F4: whether the standbys only fail in the services that are down on the master, too. That is one piece of news. */
function isBlockedByOutage(view: ClusterView): boolean {
  const down = containedOutages(masterOf(view)?.report).map(({ service }) => service);
  const isShared = (host: string | undefined) => {
    const { report = { services: [] } } = view.runners.find(({ name }) => name === host) ?? {};
    return (
      containedOutages(report).length > 0 &&
      failedChecks(report).every(({ service }) => down.includes(service))
    );
  };
  const { reasons } = view;
  return (
    reasons.length > 0 &&
    reasons.every(({ code, host }) => code === 'check-failed' && isShared(host))
  );
}

/**
 * Returns whether a group is protected by an automatic failover now (`good`), with the text for a notification.
 * `isNew`: the group has never been protected.
 */
export function protectionStateOf(view: ClusterView, isNew: boolean): TopicState {
  const {
    reasons: [main],
    successor = 'another host',
    master,
    runners,
  } = view;
  if (isBlockedByOutage(view)) return { state: 'unknown', text: '' };
  if (main !== undefined) {
    const { impact, cause, remedy } = main;
    const text = `no longer protected: ${MEANINGS[impact]}. Cause: ${withRemedy(cause, remedy)}`;
    return { state: isPlanned(view) ? 'planned' : 'bad', text, impact };
  }
  const holder = runners.find(({ name }) => name === master);
  // The standby may be about to take over, and then has none of its own.
  if (holder?.state === 'disconnected') return { state: 'unknown', text: '' };
  // That would sound like an all-clear.
  if (!isNew && outageStateOf(view).state === 'bad') return { state: 'unknown', text: '' };
  // A cluster without services is READY, too, but there is nothing to protect yet.
  const services = holder?.report?.services ?? [];
  if (isNew && services.length === 0) return { state: 'bad', text: '' };
  return {
    state: 'good',
    text: `protected${isNew ? '' : ' again'}: ${successor} can take over from ${master}`,
  };
}

/**
 * Returns whether a group's services are up (`good`), down (`bad`) or down on purpose (`planned`), with the text for a
 * notification. In maintenance the state may be `unknown`.
 */
export function outageStateOf(view: ClusterView): TopicState {
  const { maintenance, manual, master, waiting, runners } = view;
  const { state, reason, remedy } = verdictOf(view);
  if (state === 'down') return outageState(maintenance, withRemedy(reason, remedy));
  // No script runs, so koi sees nothing.
  if (maintenance) return { state: 'unknown', text: '' };
  const holder = masterOf(view);
  if (holder?.report !== undefined && isComplete(holder.report.services))
    return { state: 'good', text: `up again: ${holder.name} is serving as master` };
  const isMeant = manual || (runners.length > 0 && runners.every(({ stopped }) => stopped));
  const cause =
    master === undefined
      ? 'nobody is master'
      : `the master ${master} is not running its services${awaitedAnswer(holder?.report)}`;
  const isRestart = holder !== undefined && restartsService(holder);
  const outage = `${cause}${waiting && `. koi is waiting: ${waiting}`}`;
  const isAwaited = awaitedAnswer(holder?.report) !== '';
  return outageState(isMeant || isRestart, withRemedy(outage, isAwaited ? remedy : undefined));
}

/**
 * Returns whether a group's archive for backups works (`good`) or lacks data (`bad`), with the text for a notification.
 * The state is `unknown` in maintenance, or with neither a master nor a fault. All heard hosts count, since an old
 * primary may still have files to archive.
 */
export function archiveStateOf(view: ClusterView): TopicState {
  const [fault] = view.runners.flatMap(({ name, state, report }) =>
    state === 'disconnected'
      ? []
      : (describeFailedChecks(name, checksAgainst('restore', report)) ?? []),
  );
  if (view.maintenance || (fault === undefined && masterOf(view) === undefined))
    return { state: 'unknown', text: '' };
  if (fault === undefined) return { state: 'good', text: 'the archive is working again' };
  return { state: 'bad', text: `backups are missing data: ${fault}` };
}
