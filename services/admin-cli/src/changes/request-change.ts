// Asks the cluster for a change, prints the revision that contains it, and can wait until it is complete.
import { AdminService } from '@koi/gen/koi/admin/v1/admin_service_pb';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import { formatDuration } from '@koi/lib/config/config-duration';
import { EXIT, Failure, refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import { type LiveLine, liveLine } from '@koi/lib/terminal/live-line';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { askCluster, askElector } from '../electors/ask-elector.ts';
import { clusterStream, watchReconnecting } from '../electors/reconnecting-stream.ts';
import { clusterOf, groupPrefix } from '../render/cluster-page.ts';
import { formatAge, formatLowerBound } from '../render/format.ts';
import { print } from '../render/print.ts';
import { TIMEOUT_MAX } from '../terminal/option-values.ts';
import {
  activityOf,
  type ClusterChange,
  type Danger,
  NO_ACTIVITY,
  requireServices,
} from './change-goal.ts';
import { describeDiscardedVolumes } from './discarded-volumes.ts';

/** How long to wait for a change, unless --timeout is given. Scripts can take minutes. */
const FOLLOW_MAX: Duration = 600_000;

/** How long to wait for the record of a failover after the failover has ended. */
const RECORD_MAX: Duration = 8_000;

/** The options of the commands that change the cluster. */
export interface ChangeOptions {
  readonly acceptLoss?: boolean;
  readonly force?: boolean;
  /** The group of services; empty: the default of the API call. */
  readonly group?: string;
  readonly ungrouped?: boolean;
  /** The fingerprint of a host's key. */
  readonly key?: string;
  /** Whether to wait until the change is complete. By default, if a person waits for the result. */
  readonly wait?: boolean;
  readonly yes?: boolean;
}

/**
 * Requests a change, and prints the revision once a majority of the electors has it on disk. Without `yes`, the user
 * must first confirm a dangerous change. If it waits, it shows the progress and the result. Throws a `Failure` if the
 * change is refused, fails or takes too long.
 */
export async function requestChange(
  session: CommandRun,
  change: ClusterChange,
  { group = '', wait, yes = false }: ChangeOptions = {},
): Promise<undefined> {
  const { terminal, options } = session;
  const { call, goal, danger, arrival } = change;
  if (danger !== undefined && !yes) await confirm(session, danger, group);
  const title = `${groupPrefix(group)}${change.title}`;
  let fate = 'may still take effect: check with `koi-admin get-cluster`';
  const stop = new AbortController();
  const { signal } = stop;
  terminal.onInterrupt(() => {
    // The terminal has printed ^C in the current line.
    terminal.err('\n');
    stop.abort(new Failure(EXIT.INTERRUPTED, `interrupted: ${title} ${fate}`));
  });
  const followed = wait ?? (terminal.watched && options.output !== 'json');
  const seen = followed && goal ? (await askCluster(session, signal)).cluster : undefined;
  let unsure = false;
  const onUnsure = () => {
    unsure = true;
  };
  const request = { ...change.request, group } as typeof change.request;
  const response = await askElector(session, call, request, { signal, onUnsure });
  const revision = `(revision ${response.revision})`;
  const held = 'held' in response && response.held && !unsure ? ': no change needed' : '';
  const choice = 'text' in response ? [response.text] : [];
  print(session, AdminService.method[call].output, response, [
    `${title}${held} ${revision}`,
    ...choice,
  ]);
  if (goal === undefined || seen === undefined) return;

  fate = `${revision} continues in the background: run \`koi-admin watch\` to follow it`;
  const { timeout = change.isOpenEnded ? TIMEOUT_MAX : FOLLOW_MAX } = options;
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), timeout);
  const bounded = AbortSignal.any([signal, late.signal]);
  change.onAnswer?.(response);
  const checkArrival = () => {
    const failure = arrival?.failure();
    if (failure !== undefined) stop.abort(failure);
  };
  const arrivalTimer = arrival && setTimeout(checkArrival, arrival.within);
  const changedGroup = 'group' in response ? response.group : group;
  const before = clusterOf(seen, changedGroup);
  const live = liveLine(session);
  let end: Cluster | undefined;
  let stage: string | undefined;
  let hasIdled = false;
  const onRefused = ({ message, hints }: Failure) =>
    stop.abort(refused(message, ...hints, `${title} ${fate}`));
  const watching = { onNotice: live.show, wasHeard: true, onRefused };
  try {
    for await (const { cluster } of watchReconnecting(session, clusterStream, bounded, watching)) {
      // This elector does not have the change yet, so it cannot show its progress.
      if (cluster === undefined || cluster.revision < response.revision) continue;
      const now = clusterOf(cluster, changedGroup);
      const result = goal(now, before);
      if (result !== undefined) {
        live.finish(result);
        end = now;
        break;
      }
      const reached = change.stageOf?.(now);
      if (reached !== undefined && reached !== stage) {
        live.finish(reached);
        // The limit is for each stage, so that it need not depend on the number of hosts.
        timer.refresh();
      }
      stage = reached;
      const activity = activityOf(now);
      // A terminal redraws its line. In any other output the idle line would follow each step, so it is printed only
      // once.
      if (activity !== NO_ACTIVITY || terminal.watched || !hasIdled) live.show(activity);
      hasIdled ||= activity === NO_ACTIVITY;
    }
    signal.throwIfAborted();
    if (end === undefined) {
      throw refused(
        `${title} did not complete within ${formatDuration(timeout)}`,
        'it continues in the background: run `koi-admin watch` to follow it, or use --timeout to wait longer',
      );
    }
    const hasNewMaster = end.epoch !== before.epoch && end.master !== '';
    if (hasNewMaster) await showGap(session, end.epoch, live, bounded);
    if (change.servingHost) requireServices(end, change.servingHost(end));
  } finally {
    clearTimeout(timer);
    clearTimeout(arrivalTimer);
    live.clear();
  }
}

/** Shows the risks of a change, and throws unless the user confirms it by typing. */
async function confirm(session: CommandRun, danger: Danger, group: string): Promise<void> {
  const { word, needs, advice, showsData = false } = danger;
  const data =
    showsData && session.terminal.ask !== undefined ? await dataPositions(session, group) : [];
  await confirmByTyping(session, { word, needs, risks: [advice, ...data] });
}

/** Returns lines that show which data each host last reported, and which hosts have reported none. */
async function dataPositions(session: CommandRun, group: string): Promise<readonly string[]> {
  const { cluster } = await askElector(session, 'getCluster', {});
  if (cluster === undefined) return [];
  const own = clusterOf(cluster, group);
  const { runners } = own;
  const positions = runners.flatMap(({ name, services, reportAge }) => {
    const heard = reportAge === undefined ? '' : `, reported ${formatAge(reportAge)} ago`;
    return services
      .filter(({ data }) => data !== '')
      .map((service) => `  ${service.name} on ${name}: ${service.data}${heard}`);
  });
  const unknown = runners
    .filter(({ services }) => services.every(({ data }) => data === ''))
    .map(
      ({ name }) => `  ${name} has not reported its data to the current leader, and may have more`,
    );
  return [...positions, ...unknown, ...describeDiscardedVolumes(own)];
}

/** Prints how long there was no master before an epoch, if the cluster records that in time. */
async function showGap(session: CommandRun, epoch: bigint, live: LiveLine, ended: AbortSignal) {
  const signal = AbortSignal.any([ended, AbortSignal.timeout(RECORD_MAX)]);
  const events = watchReconnecting(
    session,
    (client, call) => client.watchEvents({}, call),
    signal,
    { wasHeard: true },
  );
  for await (const _ of events) {
    // While the leader changes no elector may be able to answer. The new leader sends another event.
    const asked = await askElector(session, 'listEvents', {}, { signal }).catch(() => undefined);
    const gap = asked?.failovers.find((failover) => failover.epoch === epoch)?.gap;
    if (gap !== undefined) return live.finish(`there was no master for ${formatLowerBound(gap)}`);
    live.show('waiting for the cluster to record how long there was no master');
  }
}
