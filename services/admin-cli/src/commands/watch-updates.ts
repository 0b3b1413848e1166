// Follows the cluster for `koi-admin watch`, and describes what has changed with each update.
import { create } from '@bufbuild/protobuf';
import type { WatchClusterResponse } from '@koi/gen/koi/admin/v1/admin_service_pb';
import { type Cluster, VerdictSchema, VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { verdictIn } from '@koi/lib/protocol/shown-verdict';
import { line, type Page, renderLine, span } from '@koi/lib/terminal/page';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { clusterStream, watchReconnecting } from '../electors/reconnecting-stream.ts';
import { failoverObstacles, groupPrefix, groupsOf } from '../render/cluster-page.ts';
import { roleSpan, runnerStateSpan, serviceStateSpan } from '../render/format.ts';
import { verdictLines } from '../render/verdict-lines.ts';

export interface WatchView {
  /** The last state that an elector sent; undefined: none yet. */
  readonly state: WatchClusterResponse | undefined;
  /** A problem with the connection to the electors; empty: none. */
  readonly trouble: string;
  /** A line for each change, oldest first. */
  readonly history: Page;
}

/**
 * Watches the cluster until `signal` is aborted. Calls `show` at each update or connection problem, with the latest
 * state and a line for each change since the last call.
 */
export async function followCluster(
  session: CommandRun,
  signal: AbortSignal,
  show: (view: WatchView) => void,
) {
  let state: WatchClusterResponse | undefined;
  let before: Cluster | undefined;
  const update = (trouble: string) => {
    if (trouble !== '' && state?.cluster) state = { ...state, cluster: outdated(state.cluster) };
    const changes = [trouble, ...differences(before, state?.cluster)].filter(Boolean);
    before = state?.cluster ?? before;
    const time = span(new Date(session.terminal.wall()).toISOString().slice(11, 19), 'quiet');
    show({ state, trouble, history: changes.map((text) => line(time, ` ${text}`)) });
  };
  for await (state of watchReconnecting(session, clusterStream, signal, { onNotice: update })) {
    update('');
  }
}

/**
 * Returns the cluster with all verdicts set to UNKNOWN. This is for the last view of an elector that no longer answers,
 * whose verdicts say nothing about the present.
 */
function outdated(cluster: Cluster): Cluster {
  const reason = 'this view is out of date';
  const verdict = create(VerdictSchema, { state: VerdictState.UNKNOWN, reason });
  const groups = cluster.groups.map((group) => ({ ...group, verdict }));
  return { ...cluster, verdict, ungroupedVerdict: verdict, groups };
}

/** The facts that are shown at the start. */
const ESSENTIAL = /^(leader|master|(group \S+: )?verdict)$/;

/** A line for each fact that has changed, the most important first. */
function differences(before: Cluster | undefined, now: Cluster | undefined): string[] {
  if (now === undefined) return [];
  const facts = factsOf(now);
  const describe = (what: string) => {
    const fact = facts.get(what);
    // A verdict is a whole line already.
    return fact !== undefined && /(^|: )verdict$/.test(what)
      ? fact
      : `${what}: ${fact ?? 'removed'}`;
  };
  if (before === undefined)
    return [...facts.keys()].filter((what) => ESSENTIAL.test(what)).map(describe);
  const old = factsOf(before);
  const all = new Set([...facts.keys(), ...old.keys()]);
  const changed = [...all].filter((what) => facts.get(what) !== old.get(what));
  return changed.map(describe);
}

/** The facts whose changes are shown. Ages are left out, because they would change all the time. */
function factsOf(cluster: Cluster): ReadonlyMap<string, string> {
  const { leader, term, maintenance, electors } = cluster;
  const facts = new Map([
    ['leader', leader === '' ? 'nobody' : `${leader} (term ${term})`],
    ['maintenance', maintenance ? 'on' : 'off'],
  ]);
  for (const { name: group, view } of groupsOf(cluster)) {
    const prefix = groupPrefix(group);
    const { master, epoch, manual, runners } = view;
    const verdict = verdictLines(
      verdictIn(cluster, group),
      failoverObstacles({ ...view, groups: [] }),
    );
    facts.set(`${prefix}master`, master === '' ? 'nobody' : `${master} (epoch ${epoch})`);
    facts.set(
      `${prefix}verdict`,
      prefix + verdict.map((one) => renderLine(one, false).trim()).join('; '),
    );
    facts.set(`${prefix}manual mode`, manual ? 'on' : 'off');
    for (const { name, state, stopped, services } of runners) {
      const order = stopped ? ', stopped by an administrator' : '';
      facts.set(`${prefix}runner ${name}`, `${runnerStateSpan(state).text}${order}`);
      for (const service of services) {
        const failure = service.failure === '' ? '' : ` (${service.failure})`;
        const text = `${serviceStateSpan(service.state).text}${failure}`;
        facts.set(`${prefix}service ${service.name} of ${name}`, text);
      }
    }
  }
  for (const elector of electors) {
    const { name, heard, charter, problem } = elector;
    const notes = [roleSpan(elector).text, heard && !charter ? 'no charter' : '', problem];
    facts.set(`elector ${name}`, notes.filter(Boolean).join(', '));
  }
  return facts;
}
