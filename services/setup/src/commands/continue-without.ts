// `koi-setup continue-without`: makes the electors that are left the whole list, after a majority is gone for good
// (P12).

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ReadReplicaState, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import type { Duration } from '@koi/lib/base/time';
import { majorityOf } from '@koi/lib/config/timing-rules';
import { compareServiceData } from '@koi/lib/protocol/service-data';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import type { Run } from '@koi/lib/terminal/terminal';
import {
  groupsIn,
  isHeard,
  type Member,
  requireReach,
  type Survey,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import { dropNotes, noteChange, restart, writeList } from '../hosts/elector-list.ts';
import { runs } from '../hosts/host-facts.ts';
import { waitFor, whyNoVote } from '../hosts/host-readiness.ts';
import { replicaStates } from '../hosts/replica-hosts.ts';
import { ask, on, words } from '../hosts/shell-host.ts';
import { type Step, takeShellSteps } from '../hosts/shell-steps.ts';
import { askCluster, SSH_SURVEYOR } from '../hosts/ssh-survey.ts';
import { requireName } from '../pki/node-address.ts';

/** If the hosts that are left have every commit, the leader has chosen one by then. */
const ELECTED_WITHIN: Duration = 10_000;

interface ContinueOptions extends SurveyOptions {
  readonly yes?: boolean;
}

export const run: Run<ContinueOptions> = async (session, names, options) => {
  const lost = [...new Set(names)].toSorted();
  lost.forEach(requireName);
  const seen = await survey(session, SSH_SURVEYOR, options, lost);
  const { via, members } = seen;
  const command = words('koi-setup', 'continue-without', ...lost);
  // It replaces any other change that was under way.
  const continues = members.some(({ facts }) => facts.unfinished.startsWith(`${command}\n`));
  const wanted = via.config.electors.filter(({ name }) => !lost.includes(name));
  const voters = members.filter(({ name }) => wanted.some((one) => one.name === name));
  if (lost.includes(via.name)) throw misused(`${via.name} is not lost: it takes this command`);
  requireReach(seen);
  const silent = wanted.find(({ name }) => !voters.some((one) => one.name === name));
  if (silent !== undefined)
    throw refused(
      seen.absent.get(silent.name) ?? '',
      `repair ${silent.name}, or name it as lost, too`,
    );
  if (!continues) requireLost(seen, lost);
  if (wanted.length === 0)
    throw refused('no elector would be left', 'set up a new cluster with `koi-setup init`');
  const risks = risksOf(lost, seen.cluster);
  if (!options.yes && !options.dryRun)
    await confirmByTyping(session, { word: lost.join(' '), needs: 'continue-without', risks });
  const survivors = wanted.map(({ name }) => name);
  const steps = [
    ...(options.yes || options.dryRun ? risks.map((title) => ({ title })) : []),
    noteChange(via, { command, hosts: lost.join(' '), destination: '', wasInMaintenance: false }),
    ...voters.map((host) => ({
      title: `stops koi-elector on ${host.name}`,
      line: on(host, 'systemctl stop koi-elector'),
    })),
    ...voters.map((host) => ({
      title: `changes the record of ${host.name}`,
      line: on(host, words('koi-elector', 'continue-with', ...survivors)),
    })),
    ...members.map((host) => writeList(host, wanted)),
    ...voters.map((host) => restart(host, 'elector')),
    ...members.filter(({ facts }) => runs(facts, 'runner')).map((host) => restart(host, 'runner')),
    waitFor(via, 'waits for a leader', (now) =>
      survivors.map((name) => whyNoVote(now, name)).find(Boolean),
    ),
    electMaster(via, lost),
    ...dropNotes(seen),
    {
      title: 'forgets the lost hosts',
      line: on(via, `${lost.map((name) => words('koi-admin', 'forget', name)).join('; ')}; true`),
    },
    {
      title:
        'the cluster goes on. `koi-setup add-host NAME --vote` adds hosts until three vote again',
    },
  ];
  return await takeShellSteps(session, steps, options);
};

function requireLost({ via, cluster }: Survey, lost: readonly string[]): void {
  const { electors } = via.config;
  if (cluster === undefined)
    throw refused('no elector answers', 'start koi-elector on the hosts that are left');
  const unknown = lost.find(
    (name) => ![...electors, ...cluster.runners].some((one) => one.name === name),
  );
  if (unknown !== undefined)
    throw refused(
      `the cluster has no host named ${unknown}`,
      '`koi-admin get-cluster` lists its hosts',
    );
  const alive = lost.find((name) => isHeard(cluster, name));
  if (alive !== undefined) throw refused(`${alive} is heard, so it is not lost`);
  const left = electors.filter(({ name }) => !lost.includes(name)).length;
  if (cluster.leader !== '' || left >= majorityOf(electors.length)) {
    throw refused(
      'the electors that are left are a majority',
      '`koi-setup remove-host NAME` removes a dead host without any risk',
    );
  }
}

function risksOf(lost: readonly string[], cluster: Cluster | undefined): readonly string[] {
  const hosts = lost.join(' and ');
  const sets = (cluster === undefined ? [] : groupsIn(cluster)).flatMap(
    ({ replicated }) => replicated,
  );
  return [
    `risk: if ${hosts} still run and are only cut off, there will be two masters. ` +
      'Make sure that they are off, and stay off',
    `risk: what ${hosts} have decided without the others is lost, such as orders and changes of the master`,
    ...sets.map(
      ({ service, inSync }) =>
        `risk: commits of ${service} that only ${hosts} have are lost for good ` +
        `(last known to be in sync: ${inSync.join(', ')})`,
    ),
    ...lastData(cluster),
  ];
}

/** How much data each host had when an elector last heard it. Hosts that were never heard are missing. */
function lastData(cluster: Cluster | undefined): readonly string[] {
  const runners = (cluster === undefined ? [] : groupsIn(cluster)).flatMap((one) => one.runners);
  return runners.flatMap(({ name, services, reportAge }) =>
    services
      .filter(({ data }) => data !== '')
      .map(
        (one) =>
          `${one.name} on ${name} had ${one.data} when it was heard ${reportAge?.seconds ?? 0} s ago`,
      ),
  );
}

/** If a service waits for data that only the lost hosts may have, the host with the most data goes on without them. */
function electMaster(via: Member, lost: readonly string[]): Step {
  let patientUntil: number | undefined;
  const awaited = async () => {
    patientUntil ??= performance.now() + ELECTED_WITHIN;
    const cluster = await askCluster(via);
    if (cluster === undefined) return 'no elector answers';
    if (cluster.maintenance)
      throw refused(
        'maintenance was on, so nobody is elected',
        '`koi-admin maintenance off` ends it: then type this command again',
      );
    for (const { master, manual, target, waiting, runners, replicated, option } of groupsIn(
      cluster,
    )) {
      const heard = runners.filter(({ state }) => state !== RunnerState.DISCONNECTED);
      const services = heard.find(
        ({ name, state }) => name === master && state === RunnerState.MASTER,
      )?.services;
      if (
        manual ||
        heard.length === 0 ||
        services?.every((one) => one.state === ServiceState.PROMOTED || one.onProbation)
      )
        continue;
      const isPatient = performance.now() < patientUntil;
      // A master that died in maintenance is never counted out by the clock.
      if (lost.includes(master) && !isPatient)
        await ask(via, words('koi-admin', 'confirm-down', master, ...option, '--yes'));
      const set = replicated.find(({ inSync }) => inSync.some((name) => lost.includes(name)));
      if (set === undefined || master !== '' || target !== '' || isPatient)
        return waiting || 'nobody is master yet';
      const dataOf = (runner: (typeof heard)[number]) =>
        runner.services.find(({ name }) => name === set.service)?.data ?? '';
      // Of hosts with the same data, a standby comes first, then a read replica that has replayed them.
      const rankOf = (runner: (typeof heard)[number]) =>
        replicaStates(runner).reduce<number>(
          (sum, state) => sum + (state === ReadReplicaState.SERVING ? 1 : 2),
          0,
        );
      const [best] = heard.toSorted(
        (one, other) =>
          compareServiceData(dataOf(other), dataOf(one)) || rankOf(one) - rankOf(other),
      );
      const { errors } = await ask(
        via,
        words('koi-admin', 'promote', best?.name ?? '', ...option, '--accept-loss', '--yes'),
      );
      return errors.split('\n')[0] || `${best?.name} goes on with the data that it has`;
    }
    return undefined;
  };
  return { title: 'waits for a master, and accepts the loss of data if it must', awaited };
}
