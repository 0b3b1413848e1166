// `koi-setup continue-without`: makes the electors that are left the whole list, after a majority is gone for good
// (P12).

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { isOutdated } from '@koi/lib/base/version';
import { majorityOf } from '@koi/lib/config/timing-rules';
import { Failure, misused, refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import {
  type ElectorList,
  forgetHosts,
  groupsIn,
  isHeard,
  type Member,
  requireReach,
  type Survey,
  type SurveyOptions,
  serviceSourceHost,
  survey,
} from '../hosts/cluster-survey.ts';
import { describeData } from '../hosts/data-report.ts';
import {
  absentHostRemarks,
  dropNotes,
  noteChange,
  requireSameTimes,
  restart,
  writeList,
} from '../hosts/elector-list.ts';
import { filesServicesIn } from '../hosts/files-services.ts';
import { obstacleToExclusion } from '../hosts/host-exclusions.ts';
import { runs } from '../hosts/host-facts.ts';
import { interpreterOn, type Prepare } from '../hosts/host-interpreter.ts';
import type { Executor, Step } from '../hosts/host-work.ts';
import { remark, takeSteps } from '../hosts/setup-steps.ts';
import { words } from '../hosts/shell-host.ts';
import { sshWith } from '../hosts/ssh-executor.ts';
import { agentsIn } from '../hosts/tree-changes.ts';
import { requireName } from '../pki/node-address.ts';

const JUST_NOW = 'if the hosts have only just failed, wait a few seconds and try again';
const EDIT_TIMES =
  'edit koi.yaml so that all remaining hosts have the same timeouts, and try again';

interface ContinueOptions extends SurveyOptions {
  readonly yes?: boolean;
}

/** Surveys the surviving hosts, has the user confirm the risks, and returns the steps of `continue-without`. */
export const prepare: Prepare<ContinueOptions> = async (executor, session, names, options) =>
  (await plan(executor, session, names, options)).steps;

/**
 * Runs `koi-setup continue-without` over ssh: makes the surviving electors the whole cluster, and forgets the lost
 * hosts.
 */
export const run: Run<ContinueOptions> = async (session, names, options) => {
  const { seen, steps } = await plan(sshWith(options), session, names, options);
  await takeSteps(session, interpreterOn(sshWith(options)), steps, options);
  if (!options.dryRun) await forgetHosts(session, seen, names);
};

async function plan(
  executor: Executor,
  session: CommandRun,
  names: readonly string[],
  options: ContinueOptions,
) {
  const lost = [...new Set(names)].toSorted();
  lost.forEach(requireName);
  const seen = await survey(session, executor, options, lost);
  const { via, members } = seen;
  const command = words('koi-setup', 'continue-without', ...lost);
  // This command replaces any other change that was under way.
  const continues = members.some(({ facts }) => facts.unfinished.startsWith(`${command}\n`));
  const wanted = via.config.electors.filter(({ name }) => !lost.includes(name));
  const voters = members.filter(({ name }) => wanted.some((one) => one.name === name));
  if (lost.includes(via.name))
    throw misused(`${via.name} is not lost: this command is running through it`);
  requireReach(seen);
  const silent = wanted.find(({ name }) => !voters.some((one) => one.name === name));
  if (silent !== undefined)
    throw refused(
      seen.absent.get(silent.name) ?? '',
      `repair ${silent.name}, or list it among the lost hosts`,
    );
  if (!continues) requireLost(seen, lost);
  const [first] = voters;
  if (first === undefined)
    throw refused('no elector would be left', 'set up a new cluster with `koi-setup init`');
  // Otherwise they would not vote for each other (P1), and `set-times` needs a majority.
  requireSameTimes({ via: first, members: voters }, EDIT_TIMES);
  const risks = [...risksOf(lost, seen.cluster), ...(await lastData(executor, seen))];
  if (!options.yes && !options.dryRun)
    await confirmByTyping(session, { word: lost.join(' '), needs: 'continue-without', risks });
  const steps = [
    ...(options.yes || options.dryRun ? risks.map(remark) : []),
    noteChange(via, { command, hosts: lost.join(' '), destination: '', wasInMaintenance: false }),
    ...giveUp(seen, lost, wanted, voters),
  ];
  return { seen, steps };
}

/**
 * Returns the steps that restart the survivors with the shorter elector list, wait for masters, and forget the lost
 * hosts. The wait accepts the loss of data if a group cannot get a master otherwise.
 */
function giveUp(
  seen: Survey,
  lost: readonly string[],
  wanted: ElectorList,
  voters: readonly Member[],
): readonly Step[] {
  const { via, members } = seen;
  const survivors = wanted.map(({ name }) => name);
  const runners = members.filter(({ facts }) => runs(facts, 'runner'));
  const restartRunners = (hosts: readonly Member[]) =>
    hosts.filter((host) => runners.includes(host)).map((host) => restart(host, 'runner'));
  const others = members.filter((host) => !voters.includes(host));
  return [
    ...absentHostRemarks(seen),
    // Only electors know the hosts without a vote. Once they are stopped, a second command would not find those.
    ...others.map((host) => writeList(host, wanted)),
    ...restartRunners(others),
    ...voters.map(
      (host): Step => ({ kind: 'stop-elector', host, title: `stops koi-elector on ${host.name}` }),
    ),
    ...voters.map(
      (host): Step => ({
        kind: 'continue-with',
        host,
        survivors,
        title: `updates the elector's stored state on ${host.name}`,
      }),
    ),
    ...voters.map((host) => writeList(host, wanted)),
    ...voters.map((host) => restart(host, 'elector')),
    ...restartRunners(voters),
    { kind: 'await-votes', host: via, voters: survivors, title: 'waits for a leader' },
    {
      kind: 'await-masters',
      host: via,
      lost,
      runners: runners.map(({ name }) => name),
      title: 'waits for a master, accepting data loss if necessary',
    },
    ...excludeLost(seen, lost),
    ...lost.map(
      (name): Step => ({ kind: 'forget-lost', host: via, name, title: `forgets ${name}` }),
    ),
    ...dropNotes(seen),
    remark(
      'the cluster is running again. ' +
        'Add hosts with `koi-setup add-host NAME --vote` until there are three voting hosts',
    ),
  ];
}

function excludeLost(seen: Survey, lost: readonly string[]): readonly Step[] {
  return lost.map((name) => {
    const obstacle = obstacleToExclusion(seen, name);
    if (obstacle !== undefined)
      return remark(`warning: ${obstacle}, so ${name} would join again if it came back`);
    return {
      kind: 'exclude-lost',
      host: seen.via,
      name,
      title: `makes the cluster refuse ${name}`,
    };
  });
}

/** Throws unless the named hosts are known and silent, and the remaining electors are not a majority. */
export function requireLost({ via, cluster }: Survey, lost: readonly string[]): void {
  const { electors } = via.config;
  if (cluster === undefined)
    throw refused('no elector answers', 'start koi-elector on the remaining hosts');
  const unknown = lost.find(
    (name) => ![...electors, ...cluster.runners].some((one) => one.name === name),
  );
  if (unknown !== undefined)
    throw refused(
      `the cluster has no host named ${unknown}`,
      'run `koi-admin get-cluster` to list the hosts',
    );
  const alive = lost.find((name) => isHeard(cluster, name));
  if (alive !== undefined)
    throw refused(`${alive} is still responding, so it is not lost`, JUST_NOW);
  // An elector that is refused as too old is not heard, although it may belong to a working majority.
  const old = cluster.electors.find(
    ({ name, build }) => lost.includes(name) && isOutdated(build?.version ?? ''),
  );
  if (old !== undefined)
    throw refused(
      `${old.name} is still running, so it is not lost, but its koi is too old to work with this one`,
      'stop koi on all hosts, and upgrade the remaining ones',
    );
  const left = electors.filter(({ name }) => !lost.includes(name)).length;
  if (cluster.leader !== '' && left < majorityOf(electors.length))
    throw refused(
      `${cluster.leader} is still the leader, so a majority has responded recently`,
      JUST_NOW,
    );
  if (left >= majorityOf(electors.length)) {
    throw refused(
      'the remaining electors are still a majority, so you do not need this command',
      'to remove a dead host safely, run `koi-setup remove-host NAME`',
    );
  }
}

function risksOf(lost: readonly string[], cluster: Cluster | undefined): readonly string[] {
  const files = filesServicesIn(cluster);
  const hosts = new Intl.ListFormat('en-GB').format(lost);
  const are = lost.length === 1 ? 'is' : 'are';
  const sets = (cluster === undefined ? [] : groupsIn(cluster)).flatMap(
    ({ replicated }) => replicated,
  );
  return [
    `risk: if ${hosts} ${are} still running and only cut off from the network, there will be two masters. ` +
      'Make sure that every lost host is switched off, and stays off',
    `risk: any decisions that ${hosts} made without the remaining hosts will be lost, ` +
      "such as administrators' commands and changes of the master",
    ...sets.map(
      ({ service, inSync }) =>
        `risk: any ${files.includes(service) ? 'files' : 'commits'} of ${service} that exist only ` +
        `on ${hosts} will be lost permanently (last known to be in sync: ${inSync.join(', ')})`,
    ),
  ];
}

/** Returns sentences on how much data each host had when it was last heard. */
async function lastData(executor: Executor, seen: Survey): Promise<readonly string[]> {
  if (seen.cluster === undefined) return [];
  const model = serviceSourceHost(seen);
  // The agents only give the numbers their units, so the command continues without them.
  const tree = await (model && executor.download(model))?.catch((error) =>
    error instanceof Failure ? undefined : Promise.reject(error),
  );
  return describeData(seen.cluster, agentsIn(tree ?? {}));
}
