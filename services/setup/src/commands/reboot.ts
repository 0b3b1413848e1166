// `koi-setup reboot`: reboots one host after the other. Each gets a mark first that its boot removes, so the command
// knows after an interruption which hosts are left.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerMode } from '@koi/gen/koi/cluster/v1/runner_pb';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Run } from '@koi/lib/terminal/terminal';
import {
  groupsIn,
  hostNamed,
  type Member,
  requireLeaderView,
  type Survey,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import { runs } from '../hosts/host-facts.ts';
import { commandOn, type Prepare } from '../hosts/host-interpreter.ts';
import { requireLosslessStepDown, requireRestartable } from '../hosts/host-readiness.ts';
import type { RebootMark, Step } from '../hosts/host-work.ts';
import { isDispensable, isPaused, replicaStates } from '../hosts/replica-hosts.ts';
import { remark } from '../hosts/setup-steps.ts';
import { sshWith } from '../hosts/ssh-executor.ts';

/**
 * Surveys the cluster, and returns the steps that reboot the named hosts, or all, one at a time. Throws if that is not
 * safe.
 */
export const prepare: Prepare<SurveyOptions> = async (executor, session, names, options) => {
  const seen = await survey(session, executor, options);
  return planReboots(
    seen,
    names.map((name) => hostNamed(seen, name)),
  );
};

/** Runs `koi-setup reboot` over ssh: reboots one host after the other. */
export const run: Run<SurveyOptions> = (session, args, options) =>
  commandOn(sshWith(options), prepare)(session, args, options);

function planReboots(whole: Survey, names: readonly string[]): readonly Step[] {
  const cluster = requireLeaderView(whole);
  const { seen, notes } = withoutAbsentReplicas(whole, cluster, names);
  const marked = seen.members.filter(({ facts }) => facts.rebootDue !== '');
  const continues =
    marked.some(({ facts }) => facts.rebootDue === 'due') &&
    (names.length === 0 || marked.every(({ name }) => names.includes(name)));
  const due = continues
    ? marked
    : seen.members.filter(({ name }) => names.length === 0 || names.includes(name));
  requireSafe(seen, cluster, names, due);
  const first = continues
    ? [remark(`resumes an earlier rolling reboot with ${due.map(({ name }) => name).join(', ')}`)]
    : [...markAll(due, 'planned'), ...markAll(due, 'due')];
  return [...notes, ...first, ...oneByOne(seen, cluster, due)];
}

/**
 * Returns the steps that write a reboot mark on each host. Marking takes two rounds, `planned` and `due`. Otherwise
 * hosts that were not marked yet would look as if they had rebooted.
 */
function markAll(hosts: readonly Member[], mark: RebootMark): readonly Step[] {
  return hosts.map((host) => ({
    kind: 'mark-for-reboot',
    host,
    mark,
    title: `marks the reboot of ${host.name} as ${mark}`,
  }));
}

/**
 * Removes unreachable read replicas from the survey, with a remark for each. No takeover depends on them, so the others
 * may reboot.
 */
function withoutAbsentReplicas(whole: Survey, cluster: Cluster, names: readonly string[]) {
  const away = [...whole.absent.keys()].filter(
    (name) => isDispensable(cluster, name) && !names.includes(name),
  );
  const absent = new Map([...whole.absent].filter(([name]) => !away.includes(name)));
  const notes = away.map((name) =>
    remark(`skips the read replica ${name}: ${whole.absent.get(name)}`),
  );
  return { seen: { ...whole, absent }, notes };
}

function requireSafe(
  { members, absent }: Survey,
  cluster: Cluster,
  names: readonly string[],
  due: readonly Member[],
): void {
  const [[, why] = []] = absent;
  if (why !== undefined)
    throw refused(
      why,
      'all other hosts must be up while one reboots: wait for that host, repair it, or remove it from the cluster',
    );
  const unknown = names.find((name) => !members.some((one) => one.name === name));
  if (unknown !== undefined)
    throw refused(
      `the cluster has no host named ${unknown}`,
      'run `koi-admin get-cluster` to list the hosts',
    );
  if (cluster.maintenance)
    throw refused(
      'maintenance is on, so no host would take over',
      'run `koi-admin maintenance off` first',
    );
  const voter = due.find(({ name }) => cluster.electors.some((one) => one.name === name));
  if (voter !== undefined && cluster.electors.length < 3) {
    throw refused(
      `rebooting ${voter.name} would stop all services, because the remaining voting hosts are not a majority`,
      'first add another voting host with `koi-setup add-host NAME --vote`',
    );
  }
  const paused = due.find(({ name }) => isPaused(cluster, name));
  if (paused !== undefined)
    throw refused(
      `replay is paused on ${paused.name}, and a reboot would resume it`,
      'resume the replay first, or list only the other hosts to reboot',
    );
  for (const { name, facts } of due) {
    const unit = facts.units.split('\n').find((one) => !facts.enabled.includes(one));
    if (unit === undefined) continue;
    throw refused(
      `koi-${unit} is not enabled on ${name}, so it would not start after the reboot`,
      `run \`systemctl enable koi-${unit}\` on that host`,
    );
  }
  for (const { name } of due) {
    requireRestartable(cluster, name);
    requireLosslessStepDown(cluster, name);
  }
}

/**
 * Returns the reboots with their switchovers and waits. Hosts that are not master come first, and this machine as late
 * as possible: its reboot ends the command.
 */
function oneByOne(seen: Survey, cluster: Cluster, due: readonly Member[]): readonly Step[] {
  const groups = groupsIn(cluster).map((group) => ({
    ...group,
    able: group.runners
      .filter(({ mode, stopped }) => mode === RunnerMode.ACTIVE && !stopped)
      .filter((runner) => replicaStates(runner).length === 0)
      .toSorted((a, b) => b.priority - a.priority)
      .map(({ name }) => name),
  }));
  const left = [...due];
  const isLeft = (name: string) => left.some((one) => one.name === name);
  const successorIn = ({ able, master }: (typeof groups)[number]) =>
    able.find((name) => name !== master && !isLeft(name));
  const rolesOf = ({ name }: Member) => groups.filter(({ master }) => master === name);
  const rank = (host: Member) =>
    (rolesOf(host).every(successorIn) ? 0 : 4) +
    (host.destination === '' ? 2 : 0) +
    Math.min(1, rolesOf(host).length);
  // On other hosts koi-admin needs an administrator's certificate.
  const voters = seen.members.filter(({ facts }) => runs(facts, 'elector'));
  const steps: Step[] = [];
  for (let host = next(); host !== undefined; host = next()) {
    const viewer =
      host.destination === '' && voters.includes(host)
        ? host
        : (voters.find((one) => one.destination === '') ??
          voters.find((one) => one !== host) ??
          host);
    const wait = () => allReady(seen, viewer, host.name, rolesOf(host).length > 0);
    steps.push(wait());
    for (const group of rolesOf(host)) {
      const target = successorIn(group) ?? group.able.find((name) => name !== group.master);
      if (target === undefined) throw refused(`no other host could take over from ${host.name}`);
      group.master = target;
      steps.push(
        {
          kind: 'promote',
          host: viewer,
          name: target,
          group: group.group,
          title: `makes ${target} master`,
        },
        wait(),
      );
    }
    left.splice(left.indexOf(host), 1);
    if (host.destination === '') return [...steps, ...rebootThisHost(host, left)];
    steps.push(...reboot(host));
    if (left.length === 0) steps.push(allReady(seen, viewer));
  }
  return steps;

  function next(): Member | undefined {
    return left.toSorted((one, other) => rank(one) - rank(other))[0];
  }
}

function allReady(
  { members }: Survey,
  host: Member,
  rebooting?: string,
  isStillMaster = false,
): Step {
  const names = members.map(({ name }) => name);
  return {
    kind: 'await-all-ready',
    host,
    names,
    rebooting,
    isStillMaster,
    title: 'waits until all hosts are ready',
  };
}

function reboot(host: Member): readonly Step[] {
  return [
    { kind: 'reboot', host, title: `reboots ${host.name}` },
    { kind: 'await-boot', host, title: `waits until ${host.name} is back` },
  ];
}

function rebootThisHost(host: Member, left: readonly Member[]): readonly Step[] {
  const then =
    left.length === 0
      ? 'run `koi-admin get-cluster` to see when it is back'
      : `run the command again afterwards to reboot ${left.map(({ name }) => name).join(', ')}`;
  return [
    { kind: 'reboot', host, title: `reboots ${host.name}, which ends this command: ${then}` },
  ];
}
