// `koi-admin get-cluster`, also called `status` and `tree`: shows the cluster. With --check it prints one line, with an
// exit code for monitoring.

import {
  GetClusterResponseSchema,
  type GetNodeResponse,
} from '@koi/gen/koi/admin/v1/admin_service_pb';
import { type Cluster, type Elector, VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { CheckResult, type Service } from '@koi/gen/koi/cluster/v1/service_pb';
import { isExcluded } from '@koi/lib/protocol/exclusion';
import { newWarnings } from '@koi/lib/protocol/outage-warning';
import { SYNC_CHECK } from '@koi/lib/protocol/service-health';
import { wholeVerdictIn } from '@koi/lib/protocol/shown-verdict';
import { isWide, printPage } from '@koi/lib/terminal/answer';
import {
  asClause,
  EXIT,
  type ExitCode,
  Failure,
  misused,
  unreachable,
} from '@koi/lib/terminal/command-failure';
import { line, type Page, section, span } from '@koi/lib/terminal/page';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { LOST_FOR_GOOD } from '../electors/api-failure.ts';
import { askCluster, showAnswer } from '../electors/ask-elector.ts';
import { clusterPage, failoverObstacles, groupsOf } from '../render/cluster-page.ts';
import { electorRow, runnerRow } from '../render/host-rows.ts';
import { print } from '../render/print.ts';
import { blockedParts, takeoverClause } from '../render/verdict-lines.ts';

/** Shows the cluster, or the named node. With --check it prints one line, and returns an exit code for monitoring. */
export const run: Run<{ check?: boolean; page?: boolean }> = async (session, [name], options) => {
  const { check = false, page = false } = options;
  if (name === undefined)
    return await (check && !page ? checkCluster(session) : getCluster(session, check));
  if (check) throw misused('--check applies to the whole cluster: leave out the node');
  return await showAnswer(session, 'getNode', { name }, nodePage);
};

/** Shows the whole cluster. Exit code 3: there is no leader. With `check`, the exit code is that of the verdict. */
async function getCluster(session: CommandRun, check: boolean): Promise<ExitCode> {
  const response = await askCluster(session);
  const { cluster, elector } = response;
  requireMember(cluster, elector);
  const page = cluster === undefined ? [] : clusterPage(cluster, elector, isWide(session));
  print(session, GetClusterResponseSchema, response, page);
  if (cluster !== undefined && cluster.leader !== '')
    return check ? checkLineOf(cluster).exit : EXIT.DONE;
  throw unreachable('nobody leads', ...leaderlessHints(cluster?.electors ?? [], elector));
}

/** P14: throws if the `asked` elector has been removed. It hears no leader, and what it knows is out of date. */
function requireMember(cluster: Cluster | undefined, asked: string): void {
  if (cluster?.leader === '' && isExcluded(cluster.exclusions, asked))
    throw unreachable(
      `${asked} has been removed from the cluster`,
      `ask another host, or run \`koi-setup add-host ${asked} --vote\` there to admit it again`,
    );
}

/** Returns advice for a cluster without a leader, depending on which electors the `asked` one hears. */
function leaderlessHints(electors: readonly Elector[], asked: string): readonly string[] {
  const silent = electors.filter(({ heard }) => !heard).map(({ name }) => name);
  if (silent.length > 0 && silent.length * 2 >= electors.length) {
    const remedy =
      'start koi-elector there. If it is already running, check the network and the load on the hosts';
    return [`${asked} gets no response from ${silent.join(', ')}: ${remedy}`, LOST_FOR_GOOD];
  }
  const heard = silent.length === 0 ? 'all electors' : 'a majority of the electors';
  return [
    `${asked} is in contact with ${heard}, so an election may be in progress: wait a few seconds, and try again`,
    'if there is still no leader, fix the problems shown above, and check the network and the load on the hosts',
  ];
}

/**
 * Always prints one line. Exit code 0: an automatic failover would succeed. 1: it would not, or no master serves.
 * 3: there is no leader, or no elector answers.
 */
async function checkCluster(session: CommandRun): Promise<ExitCode> {
  try {
    const response = await askCluster(session);
    requireMember(response.cluster, response.elector);
    const { text, exit } = checkLineOf(response.cluster);
    print(session, GetClusterResponseSchema, response, [text]);
    return exit;
  } catch (error) {
    if (!(error instanceof Failure) || error.exitCode !== EXIT.UNREACHABLE) throw error;
    const details = error.hints.length === 0 ? '' : ` (${asClause(error.hints[0] ?? '')})`;
    printPage(session, [`UNKNOWN: ${asClause(error.message)}${details}`]);
    return EXIT.UNREACHABLE;
  }
}

/** Returns the line and the exit code for --check. */
function checkLineOf(cluster: Cluster | undefined) {
  if (cluster === undefined) return { text: 'UNKNOWN: nobody leads', exit: EXIT.UNREACHABLE };
  const verdict = wholeVerdictIn(cluster);
  const { state, reason } = verdict;
  const { name, leader, master, epoch, groups } = cluster;
  const reasons = failoverObstacles(cluster);
  const warnings = cluster.warnings.map((text) => `; warning: ${asClause(text)}`).join('');
  if (state === VerdictState.BLOCKED) {
    const why = blockedParts(verdict).join('; ');
    return { text: `BLOCKED: ${why}${warnings}`, exit: EXIT.REFUSED };
  }
  if (state === VerdictState.DOWN) {
    const all = [
      ...verdict.outages,
      ...(verdict.remedy ? [`remedy: ${verdict.remedy}`] : []),
      ...newWarnings(cluster.warnings, verdict.findings),
      ...reasons.map((text) => `a failover is blocked: ${text}`),
    ];
    return { text: `DOWN: ${all.map(asClause).join('; ')}`, exit: EXIT.REFUSED };
  }
  if (state !== VerdictState.READY) return { text: `UNKNOWN: ${reason}`, exit: EXIT.UNREACHABLE };
  const others = groups.map((group) => `, ${group.master} of group ${group.name}`).join('');
  const time = takeoverClause(cluster.takeover, ...groups.map(({ takeover }) => takeover));
  const text = `READY: ${master} is master of ${name} (epoch ${epoch})${others}, ${leader} leads${time}${warnings}`;
  return { text: text + unsyncedClause(cluster), exit: EXIT.DONE };
}

/** Returns a warning that names the hosts whose servers do not sync their writes, or an empty text. */
function unsyncedClause(cluster: Cluster): string {
  const isUnsynced = ({ checks }: Service) =>
    checks.some(({ name, result }) => name === SYNC_CHECK && result === CheckResult.WARNING);
  const hosts = groupsOf(cluster)
    .flatMap(({ view }) => view.runners.filter(({ services }) => services.some(isUnsynced)))
    .map(({ name }) => name);
  if (hosts.length === 0) return '';
  return `; warning: fsync is off on ${[...new Set(hosts)].join(', ')}, so a power cut can destroy data`;
}

/** The output of `koi-admin get-node` and `status NODE`: an elector, a runner or both. */
function nodePage({ elector, runner, asked }: GetNodeResponse, wide: boolean): Page {
  const name = elector?.name ?? runner?.name ?? '';
  const detail = wide ? 'full' : 'usual';
  return [
    line(span(`node ${name}`, 'heading'), `, as ${asked} sees it`),
    ...(elector ? section('elector', [electorRow(elector, detail)]) : ['elector: none']),
    ...(runner ? section('runner', [runnerRow(runner, detail)]) : ['runner: none has reported']),
  ];
}
