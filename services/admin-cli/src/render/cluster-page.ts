// Shows a cluster in text output: leader, master, electors, runners and their services, and whether a failover would
// succeed. Groups of services are shown like clusters of their own.

import {
  type Cluster,
  type Reason,
  type Restart,
  RestartStep,
} from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Runner } from '@koi/gen/koi/cluster/v1/runner_pb';
import type { Check } from '@koi/gen/koi/cluster/v1/service_pb';
import { verdictIn, wholeVerdictIn } from '@koi/lib/protocol/shown-verdict';
import { line, type Page, type Span, span, tree } from '@koi/lib/terminal/page';
import { formatAge, formatTimeToSecond } from './format.ts';
import type { Detail } from './health-page.ts';
import { electorLines, runnerRow } from './host-rows.ts';
import { showsWait, verdictLines, warningLines, worseGroupLine } from './verdict-lines.ts';

/** Returns the text output of `get-cluster`: a title, and the whole cluster as the given elector sees it. */
export function clusterPage(cluster: Cluster, elector: string, wide: boolean): Page {
  const seen = `${wide ? `, revision ${cluster.revision}` : ''}, as ${elector} sees it`;
  return [
    line(span(`cluster ${cluster.name}`, 'heading'), seen),
    ...clusterBlocks(cluster, wide ? 'full' : 'brief'),
  ];
}

/** Returns the cluster's status page without its title: leader, master, verdict, electors, runners and groups. */
export function clusterBlocks(cluster: Cluster, detail: Detail): Page {
  const live = detail === 'live';
  const { leader, term, electors, runners, groups, restart } = cluster;
  const runnerTree = (list: readonly Runner[], group: string) => {
    const told = detail === 'brief' ? verdictIn(cluster, group).findings : [];
    return tree(list.map((one) => runnerRow(withoutTold(one, told), detail)));
  };
  return [
    worseGroupLine(wholeVerdictIn(cluster), verdictIn(cluster, '')),
    line('leader: ', leader === '' ? span('nobody', 'bad') : `${leader} (term ${term})`),
    restart !== undefined &&
      restart.step !== RestartStep.OVER &&
      warning(`rolling restart: ${restartText(restart) ?? 'in progress'}`),
    ...masterBlocks(cluster, '', live),
    ...electorLines(electors, detail),
    span('runners', 'heading'),
    runners.length > 0 ? runnerTree(runners, '') : warning('└─ none has reported yet'),
    ...groups.flatMap(({ name, runners: own }) => [
      span(`group ${name}`, 'heading'),
      ...masterBlocks(cluster, name, live),
      runnerTree(own, name),
    ]),
  ];
}

/** Returns a runner without the errors that the verdict has just shown. */
function withoutTold(runner: Runner, findings: readonly Reason[]): Runner {
  const services = runner.services.map((service) => {
    const told = findings.filter((one) => one.host === runner.name && one.service === service.name);
    const isTold = ({ text }: Check) =>
      text !== '' && told.some(({ details }) => details.join().includes(text));
    const checks = service.checks.map((check) =>
      isTold(check) ? { ...check, text: 'see above' } : check,
    );
    const isFailureTold = told.some(({ code }) => code === 'service-failed');
    return { ...service, checks, ...(isFailureTold && { failure: '' }) };
  });
  return { ...runner, services };
}

/** The master of the cluster or of a group of services, and whether another one could take over. */
function masterBlocks(whole: Cluster, group: string, live: boolean): Page {
  const cluster = clusterOf(whole, group);
  const verdict = verdictIn(whole, group);
  const { master, epoch, maintenance, manual, target, warnings, waiting } = cluster;
  // The verdict already shows an indefinite wait as its cause. A timed wait needs its own line, to show the time.
  const isCause = cluster.waitingFor === undefined && showsWait(verdict);
  const name = master === '' ? span('nobody', 'bad') : span(master, 'good');
  return [
    line('master: ', name, epoch > 0n ? ` (epoch ${epoch})` : ''),
    group === '' &&
      maintenance &&
      warning('maintenance: on, so koi does not run scripts or change the master'),
    manual &&
      warning(
        'manual: an administrator demoted the master; run `koi-admin elect` to resume elections',
      ),
    target !== '' && `target: ${target} will become master`,
    ...replicatedLines(cluster),
    ...warningLines(group === '' ? warnings : [], whole.verdict),
    waiting !== '' && !isCause && warning(`waiting: ${live ? waiting : waitingOf(cluster)}`),
    ...verdictLines(
      verdict,
      failoverObstacles({ ...cluster, groups: [] }),
      live ? undefined : cluster.takeover,
    ),
  ];
}

/**
 * Returns the current step of a rolling restart in words, such as "stopping b", or undefined if it is not working on a
 * host.
 */
export function restartText({ step, left: [host] }: Restart): string | undefined {
  if (step === RestartStep.SWITCHOVER) return `another host is taking over from ${host}`;
  if (step === RestartStep.STOP) return `stopping ${host}`;
  return step === RestartStep.START ? `starting ${host}` : undefined;
}

function warning(text: string): Span {
  return span(text, 'warning');
}

/**
 * Returns a line for each service that replicates its data: which hosts have every confirmed commit, and since when.
 */
export function replicatedLines({ replicated }: Pick<Cluster, 'replicated'>): readonly string[] {
  return replicated.map(({ text, since }) =>
    since === undefined ? text : `${text} (since ${formatTimeToSecond(since)})`,
  );
}

/** Returns what the leader waits for, with the longest remaining time if that is known. */
export function waitingOf({ waiting, waitingFor }: Cluster): string {
  return waitingFor === undefined ? waiting : `${waiting} (${formatAge(waitingFor)} at most)`;
}

/**
 * Returns a view of the cluster with the master and the runners of one group of services. For an empty name, which
 * means the services in no group, or an unknown one, returns the cluster itself.
 */
export function clusterOf(cluster: Cluster, group: string): Cluster {
  const found = cluster.groups.find(({ name }) => name === group);
  if (found === undefined) return cluster;
  const { waitingFor: _, takeover: __, $typeName, name, ...whole } = cluster;
  return { ...whole, ...found, $typeName, name, groups: [] };
}

/**
 * Returns the name of each group of services, or of `only` one, with a view of it as a cluster of its own. The entry
 * with the empty name has the services in no group.
 */
export function groupsOf(cluster: Cluster, only = '') {
  const names = only === '' ? ['', ...cluster.groups.map(({ name }) => name)] : [only];
  return names.map((name) => ({ name, view: clusterOf(cluster, name) }));
}

/** A prefix for a sentence about a group: "group web: ", or nothing for services in no group. */
export function groupPrefix(group: string): string {
  return group === '' ? '' : `group ${group}: `;
}

/** The reasons against an automatic failover, in all groups of services; empty: it would succeed. */
export function failoverObstacles(cluster: Cluster): readonly string[] {
  if (cluster.leader === '') return ['nobody leads'];
  return groupsOf(cluster).flatMap(({ name, view: { master, blocked, waiting } }) => {
    const nobody = waiting === '' ? 'nobody is master' : `nobody is master: ${waiting}`;
    const reasons = master !== '' || blocked.length > 0 ? blocked : [nobody];
    return reasons.map((text) => `${groupPrefix(name)}${text}`);
  });
}
