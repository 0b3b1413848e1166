// `koi-setup remove-host`: takes a host out of the cluster, or only its vote. The host may be dead.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { hasAgent } from '@koi/lib/settings/setting-digests';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { holdersAfterSpread, latestHolder, spreadAuthority } from '../hosts/authority-copies.ts';
import { type ChangeNote, unfinishedChange } from '../hosts/change-note.ts';
import {
  forgetHosts,
  groupsIn,
  hostNamed,
  isHeard,
  isSameList,
  keeperOf,
  type Member,
  requireLeaderView,
  requireReach,
  type Survey,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import {
  changeList,
  dropNotes,
  electorCountAdvice,
  endMaintenance,
  noteChange,
} from '../hosts/elector-list.ts';
import { isRemoved, keysIn } from '../hosts/excluded-machines.ts';
import { asideWarnings } from '../hosts/files-services.ts';
import { certifiedKeys, excludeSteps, obstacleToExclusion } from '../hosts/host-exclusions.ts';
import { PKI, runs, shareAuthority } from '../hosts/host-facts.ts';
import { interpreterOn, type Prepare } from '../hosts/host-interpreter.ts';
import { requireLosslessStepDown } from '../hosts/host-readiness.ts';
import type { Executor, Step } from '../hosts/host-work.ts';
import { remark, takeSteps } from '../hosts/setup-steps.ts';
import { overSsh, words } from '../hosts/shell-host.ts';
import { sshWith } from '../hosts/ssh-executor.ts';
import { removalRemarks, volumesOn } from '../joining/member-volumes.ts';
import { requireName } from '../pki/node-address.ts';

interface RemoveOptions extends SurveyOptions {
  readonly voteOnly?: boolean;
}

/** What the survey has found for the removal of the host `name`. */
interface Removal {
  readonly name: string;
  readonly whole: Survey;
  /** The host to remove. Undefined: it does not answer. */
  readonly leaving: Member | undefined;
  readonly unfinished: ChangeNote | undefined;
  /** The warnings about volumes that lose a copy. */
  readonly volumeRemarks: readonly Step[];
  /** The keys that the host may have. */
  readonly keys: readonly string[];
}

/** Surveys the cluster, and returns the steps that remove a host or its vote. Throws if that is not safe. */
export const prepare: Prepare<RemoveOptions> = async (executor, session, [name = ''], options) =>
  planRemoval(await surveyRemoval(executor, session, name, options), options.voteOnly === true);

/** Runs `koi-setup remove-host` over ssh: takes a host out of the cluster, or only its vote. */
export const run: Run<RemoveOptions> = (session, [name = ''], options) =>
  removeHost(sshWith(options), session, name, options);

/** Removes a host or its vote, and then forgets how to reach a removed host. */
export async function removeHost(
  executor: Executor,
  session: CommandRun,
  name: string,
  options: RemoveOptions,
): Promise<undefined> {
  const removal = await surveyRemoval(executor, session, name, options);
  await takeSteps(
    session,
    interpreterOn(executor),
    planRemoval(removal, options.voteOnly === true),
    options,
  );
  if (!options.dryRun && !options.voteOnly)
    await forgetHosts(session, removal.whole, [removal.name]);
}

async function surveyRemoval(
  executor: Executor,
  session: CommandRun,
  written: string,
  options: RemoveOptions,
): Promise<Removal> {
  requireName(written);
  const whole = await survey(session, executor, options, [], written);
  const name = hostNamed(whole, written);
  if (whole.via.name === name)
    throw misused(
      `this command cannot be run from ${name} itself: run it on another host, or name one with --via`,
    );
  const unfinished = unfinishedChange(whole, name);
  if (unfinished === undefined) requireLeaderView(whole);
  requireReach(whole);
  const certified = options.voteOnly ? [] : await certifiedKeys(executor, whole, name);
  // The cluster forgets a runner that has been silent for long, although it could still come back.
  const isKnown =
    [...whole.members.map((one) => one.name), ...whole.absent.keys()].includes(name) ||
    unfinished !== undefined ||
    certified.length > 0 ||
    (!options.voteOnly && isRemoved(whole.cluster, name));
  if (!isKnown) {
    throw refused(
      `the cluster has no host named ${name}`,
      'run `koi-admin get-cluster` to list the hosts',
      `if it has been off for so long that koi has forgotten it, run \`koi-admin exclude ${name}\` to keep it out`,
    );
  }
  const leaving =
    whole.members.find((one) => one.name === name) ??
    (await forgottenHost(executor, name, whole, unfinished));
  const keys = [...certified, ...keysIn(leaving?.facts.certificate ?? '')];
  const volumes = options.voteOnly ? [] : await volumesOn(executor, whole, name);
  const volumeRemarks = removalRemarks(
    volumes,
    name,
    leaving !== undefined && unfinished === undefined,
  );
  return { name, whole, leaving, unfinished, volumeRemarks, keys };
}

function planRemoval(
  { name, whole, leaving, unfinished, volumeRemarks, keys }: Removal,
  voteOnly: boolean,
): readonly Step[] {
  const { cluster } = whole;
  const seen = {
    ...whole,
    members: whole.members.filter((one) => one !== leaving),
    absent: new Map([...whole.absent].filter(([one]) => one !== name)),
  };
  const wanted = seen.via.config.electors.filter((one) => one.name !== name);
  if (wanted.length === 0)
    throw refused(
      `${name} is the only elector`,
      'first give another host a vote with `koi-setup add-host NAME --vote`',
    );
  const note = unfinished ?? {
    command: words('koi-setup', 'remove-host', name, ...(voteOnly ? ['--vote-only'] : [])),
    hosts: name,
    destination: leaving?.destination ?? '',
    wasInMaintenance: cluster?.maintenance === true,
  };
  // The files may have the new list, and the daemons not yet.
  const wasCutShort = unfinished !== undefined && cluster?.maintenance !== false;
  const changesList =
    wasCutShort || seen.members.some(({ config }) => !isSameList(config.electors, wanted));
  const subject =
    voteOnly && leaving
      ? { host: leaving, runsServices: runs(leaving.facts, 'runner') }
      : undefined;
  const obstacle = obstacleToExclusion(seen, name);
  // The name comes first: an excluded key alone would end the host's vote before the lists have changed.
  const exclusion = voteOnly || obstacle ? [] : excludeSteps(seen, name, ['', ...keys]);
  // An interrupted change of the list may have left the cluster without a leader.
  const [early, late] = cluster?.leader ? [exclusion, []] : [[], exclusion];
  return [
    ...(voteOnly ? [] : asideWarnings(cluster, name).map(remark)),
    ...volumeRemarks,
    ...(changesList ? [] : [noteChange(seen.via, note)]),
    ...(voteOnly
      ? []
      : [...keepAuthority(name, leaving, seen), ...retireRunner(name, leaving, seen)]),
    ...early,
    ...(changesList ? changeList(seen, { wanted, note, subject }) : []),
    ...late,
    ...(leaving === undefined ? [] : [dismiss(leaving, voteOnly)]),
    ...(changesList ? [endMaintenance(seen, note)] : []),
    ...(voteOnly ? [] : forgetCertificate(name, leaving, seen)),
    ...dropNotes(seen),
    ...(changesList ? electorCountAdvice(wanted) : []),
    ...(voteOnly ? [] : [remark(removalSummary(name, leaving, obstacle, changesList))]),
  ];
}

/**
 * Reaches a leaving host that the cluster has forgotten: at the address in an interrupted command's note, or else by
 * its name. Undefined if that is not possible.
 */
async function forgottenHost(
  executor: Executor,
  name: string,
  { via, user, absent }: Survey,
  unfinished: ChangeNote | undefined,
): Promise<Member | undefined> {
  if (absent.has(name) || unfinished?.destination === '') return undefined;
  const host = overSsh(name, unfinished?.destination ?? name, user);
  const facts = await executor.facts(host);
  if (typeof facts === 'string' || facts.config?.name !== name) return undefined;
  // Another cluster may have a host of that name.
  const isOurs = unfinished !== undefined || shareAuthority(facts.trusted, via.facts.trusted);
  return isOurs ? { ...host, facts, config: facts.config } : undefined;
}

/** Returns the host with the latest state of the CA and the hosts that stay, or undefined if none has the CA. */
function authorityAmong(leaving: Member | undefined, seen: Survey) {
  const { via, members } = seen;
  const holder = latestHolder([...members, ...(leaving ? [leaving] : [])], via.facts.trusted);
  return holder && ([holder, members.map((one) => keeperOf(one, seen))] as const);
}

/** Returns the steps that delete the host's entry from every remaining copy of the CA's directory. */
function forgetCertificate(
  name: string,
  leaving: Member | undefined,
  seen: Survey,
): readonly Step[] {
  const authority = authorityAmong(leaving, seen);
  return (authority === undefined ? [] : holdersAfterSpread(...authority)).map((host) => ({
    kind: 'forget-certificate',
    host,
    name,
    title: `deletes ${name} from the CA's directory on ${host.name}`,
  }));
}

/** Returns the steps that keep the CA on enough of the remaining hosts, or a remark if no host that answers has it. */
function keepAuthority(name: string, leaving: Member | undefined, seen: Survey): readonly Step[] {
  if (typeof seen.via.config.tls === 'string') return [];
  const authority = authorityAmong(leaving, seen);
  if (authority !== undefined) return spreadAuthority(...authority);
  return [
    remark(`note: no host other than ${name} has the CA in ${PKI}: make sure that you have a copy`),
  ];
}

/** Throws if services would have no host, or would lose data. */
function requireSuccessors(cluster: Cluster, name: string): void {
  if (cluster.maintenance)
    throw refused(
      "koi cannot stop the host's services while maintenance is on",
      'run `koi-admin maintenance off` first',
    );
  requireLosslessStepDown(cluster, name);
  for (const { master, runners, replicated } of groupsIn(cluster)) {
    const others = runners.filter((one) => one.name !== name);
    const only = replicated.find(({ inSync }) => inSync.every((one) => one === name));
    if (only !== undefined)
      throw refused(
        `only ${name} has the latest data of ${only.service}`,
        'wait until another host is in sync',
      );
    if (master !== name || others.some(({ rejected }) => rejected === '')) continue;
    throw refused(
      `no other host could take over from ${name}`,
      ...others.map((one) => `${one.name}: ${one.rejected}`),
    );
  }
}

/** Returns the steps that stop the host's services and its runner, and make the cluster forget that runner. */
function retireRunner(name: string, leaving: Member | undefined, seen: Survey): readonly Step[] {
  const { via, cluster } = seen;
  const title = `stops koi-runner on ${name}`;
  const disable: readonly Step[] =
    leaving === undefined ? [] : [{ kind: 'disable', host: leaving, daemon: 'runner', title }];
  if (cluster === undefined || !cluster.runners.some((one) => one.name === name))
    return [...disable, ...dropSlots(name, seen)];
  const works = isHeard(cluster, name, 'runner');
  if (works) requireSuccessors(cluster, name);
  const about = { host: via, name };
  const stop: Step = { kind: 'stop-services', ...about, title: `stops the services on ${name}` };
  return [
    ...(works ? [stop] : []),
    ...disable,
    {
      kind: 'await-unneeded',
      ...about,
      title: `waits until the other hosts no longer depend on ${name}`,
    },
    { kind: 'forget', ...about, title: `removes ${name} from the list of runners` },
    ...dropSlots(name, seen),
  ];
}

/** Returns a step for each other host with PostgreSQL, which would otherwise keep WAL for the removed one. */
function dropSlots(name: string, { members, cluster }: Survey): readonly Step[] {
  const holders = (cluster === undefined ? [] : groupsIn(cluster))
    .flatMap(({ runners }) => runners)
    .filter(({ services }) => services.some(({ digests = '' }) => hasAgent(digests, 'postgresql')));
  return members
    .filter((host) => host.name !== name && holders.some((one) => one.name === host.name))
    .map((host) => ({
      kind: 'drop-slots',
      host,
      name,
      title: `drops the replication slots for ${name} on ${host.name}`,
    }));
}

/**
 * Returns the step that disables the host's elector and deletes its record. Unless `voteOnly`, it also deletes the
 * host's keys and any copy of the cluster's CA there, and renames its koi.yaml.
 */
function dismiss(host: Member, voteOnly: boolean): Step {
  const { name, config, facts } = host;
  const record = `${config.elector.stateDirectory}/elector-record`;
  if (voteOnly) return { kind: 'remove-vote', host, record, title: `stops koi-elector on ${name}` };
  // The CA of another cluster must not be removed.
  const withAuthority = shareAuthority(facts.authority, facts.trusted);
  const title = `stops koi-elector on ${name}, and removes its keys`;
  return { kind: 'dismiss', host, record, withAuthority, title };
}

/** `obstacle`: why the cluster cannot exclude the host. */
function removalSummary(
  name: string,
  leaving: Member | undefined,
  obstacle: string | undefined,
  hasVoted: boolean,
): string {
  const state =
    leaving === undefined
      ? 'it did not respond, so it still has its keys'
      : 'its services and their data are still on its disk';
  const vote = hasVoted
    ? ', with --vote to give it its vote back, or --vote-only for a witness'
    : '';
  const access =
    obstacle === undefined
      ? `The cluster refuses it until you run \`koi-setup add-host ${name}\`${vote}`
      : `Keep it switched off, because ${obstacle}`;
  return `${name} has been removed: ${state}. ${access}. If you no longer trust it, also run \`koi-setup replace-ca\``;
}
