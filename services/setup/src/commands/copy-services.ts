// `koi-setup copy-services`: copies the services of one host, or of a directory on this machine, to all hosts. They
// check them before any takes them. Then the standbys come first, and a service that fails there goes no further.

import { createHash } from 'node:crypto';
import { join, resolve } from 'node:path';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import {
  groupsIn,
  isHeard,
  type Member,
  requireLeaderView,
  requireReach,
  requireServiceSourceHost,
  type Survey,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import { FILE_CHECKS } from '../hosts/cluster-waits.ts';
import { commandOn, interpreterOn, type Prepare } from '../hosts/host-interpreter.ts';
import { hostHeldForUpgrade, troubleOn } from '../hosts/host-readiness.ts';
import type { Executor, Step } from '../hosts/host-work.ts';
import {
  activationSteps,
  type ServiceSource,
  sourceAt,
  stagingSteps,
  surplusOf,
  surveyCopy,
} from '../hosts/service-copy.ts';
import { remark, takeSteps } from '../hosts/setup-steps.ts';
import type { Host } from '../hosts/shell-host.ts';
import { sshWith } from '../hosts/ssh-executor.ts';
import { describeCopy, newExecutables, strayLink } from '../hosts/tree-changes.ts';
import { servicesToCopy } from '../own-host/list-services.ts';
import { placeOf, readTree, type ServiceTree } from '../own-host/service-tree.ts';
import { uploadDirectory } from '../own-host/tree-transfer.ts';

interface CopyOptions extends SurveyOptions {
  readonly delete?: boolean;
  readonly from?: string;
  readonly yes?: boolean;
}

/** The services to copy, with remarks for the user on what changes. */
interface ServicesToCopy {
  readonly source: ServiceSource;
  /** The digest of the files. Undefined: the source's host computes it. */
  readonly digest?: string;
  readonly notes: readonly string[];
}

/**
 * Runs `koi-setup copy-services` over ssh: copies the services of a local directory, or else of a host, to all hosts.
 */
export const run: Run<CopyOptions> = (session, [directory], options) =>
  directory === undefined
    ? commandOn(sshWith(options), prepare)(session, [], options)
    : copyDirectory(sshWith(options), session, directory, options);

/**
 * Surveys the cluster, and returns the steps that copy the services of this host, or of the host of --via, to all
 * hosts.
 */
export const prepare: Prepare<CopyOptions> = async (executor, session, _, options) => {
  const seen = await survey(session, executor, options);
  const { via } = seen;
  const cluster = requireCopyableCluster(seen);
  // A remembered host is chosen by chance, and its old files would replace the new ones.
  if (via.destination !== '' && options.via === undefined)
    throw misused(
      'koi-setup needs to know where to copy the services from',
      'to copy a directory on this machine, run `koi-setup copy-services DIRECTORY`. ' +
        "To download the cluster's services into one first, run `koi-setup fetch-services DIRECTORY`",
      `to copy ${options.from ?? 'the services'} from one of the hosts, add --via HOST`,
    );
  if (options.from === undefined && !cluster.runners.some(({ name }) => name === via.name))
    throw refused(
      `${via.name} has no services to copy`,
      'run the command on a host that runs services, or name a directory',
    );
  const source = await sourceAt(
    executor,
    via,
    options.via === undefined && options.from ? resolve(options.from) : options.from,
  );
  const present = groupsIn(cluster)
    .flatMap(({ runners }) => runners)
    .flatMap(({ services }) => services.map(({ name }) => name));
  const notes = source.services
    .filter((name) => !present.includes(name))
    .map((name) => `adds ${name}`);
  return await planCopy(executor, session, seen, { source, notes }, options);
};

/**
 * Copies the services in the local directory `written` to all hosts, and with --delete removes the other services. It
 * uploads them to one host, which is their source until the command ends.
 */
export async function copyDirectory(
  executor: Executor,
  session: CommandRun,
  written: string,
  options: CopyOptions,
): Promise<undefined> {
  if (options.from !== undefined)
    throw misused('a directory on this machine and --from cannot be used together');
  const origin = resolve(written);
  const tree = await readDirectory(origin);
  const seen = await survey(session, executor, options);
  requireCopyableCluster(seen);
  const host = requireServiceSourceHost(seen);
  const live = await executor.download(host);
  const stray = strayLink(tree, live);
  if (stray !== undefined)
    throw refused(
      `${placeOf(origin, stray)} is a symbolic link whose target would not be copied`,
      'replace the link with the file itself, or link to an absolute path that exists on all hosts',
    );
  const risks = newExecutables(tree, live).map(
    (name) => `the executable ${name} will become a service on all hosts`,
  );
  if (risks.length > 0 && !options.yes && !options.dryRun)
    await confirmByTyping(session, { word: 'add', needs: 'a new executable', risks });
  const digest = createHash('sha256').update(JSON.stringify(tree)).digest('hex');
  const upload = uploadDirectory(host.config, digest);
  const take = (steps: readonly Step[]) =>
    takeSteps(session, interpreterOn(executor), steps, options);
  try {
    await executor.upload(host, tree, digest);
    const source = { ...(await sourceAt(executor, host, join(upload, 'services'))), origin };
    const notes = describeCopy(tree, live, options.delete === true);
    return await take(await planCopy(executor, session, seen, { source, digest, notes }, options));
  } finally {
    const { succeeded } = await executor.act({ kind: 'remove-upload', host, directory: upload });
    if (!succeeded)
      await take([
        remark(
          `could not remove ${upload} on ${host.name}: it is no longer needed, so you can delete it`,
        ),
      ]);
  }
}

async function readDirectory(directory: string): Promise<ServiceTree> {
  try {
    servicesToCopy(directory);
    const tree = await readTree(directory);
    if (Object.keys(tree).length > 0) return tree;
  } catch (error) {
    if (!('syscall' in Object(error))) throw error;
    throw refused(`cannot read the services: ${messageOf(error)}`);
  }
  throw refused(
    `there are no services in ${directory}`,
    "to download the cluster's services, run `koi-setup fetch-services DIRECTORY`",
  );
}

/**
 * Returns the leader's view. Throws if nobody leads, a working host is unreachable, or a major upgrade is unfinished.
 */
function requireCopyableCluster(seen: Survey): Cluster {
  const cluster = requireLeaderView(seen);
  requireReach(seen);
  requireNoUpgrade(cluster);
  return cluster;
}

async function planCopy(
  executor: Executor,
  session: CommandRun,
  seen: Survey,
  offer: ServicesToCopy,
  options: CopyOptions,
): Promise<readonly Step[]> {
  const { via, members, absent } = seen;
  const { source, notes } = offer;
  const cluster = requireLeaderView(seen);
  const isRunner = (name: string) => cluster.runners.some((one) => one.name === name);
  const roles = ({ name }: Member) =>
    groupsIn(cluster).filter(({ master }) => master === name).length;
  const targets = members
    .filter(
      (member) =>
        isRunner(member.name) &&
        (member !== via || source.directory !== via.config.runner.servicesDirectory),
    )
    .toSorted((one, other) => roles(one) - roles(other));
  const risks = (options.delete ? targets : []).flatMap((host) => {
    const names = surplusOf(host, source, cluster).join(', ');
    return names === '' ? [] : `--delete stops and removes ${names} on ${host.name}`;
  });
  const asks = risks.length > 0 && !options.yes && !options.dryRun;
  if (asks) await confirmByTyping(session, { word: 'delete', needs: '--delete', risks });
  const copies = await Promise.all(
    targets.map((host) => surveyCopy(executor, host, host.config, source)),
  );
  const agents = new Set(copies.flatMap((copy) => copy.agents).toSorted());
  const digest = offer.digest ?? (await executor.digest(via, [source.directory, ...agents]));
  const unwatched = await Promise.all(targets.map((host) => executor.unwatched(host)));
  const removed = options.delete ? targets.flatMap((host) => surplusOf(host, source, cluster)) : [];
  const names = targets.map(({ name }) => name);
  return [
    ...notes.map(remark),
    ...(asks ? [] : risks.map(remark)),
    ...[...absent]
      .filter(([name]) => isRunner(name))
      .map(([name, why]) => remark(`skips ${name}: ${why}`)),
    ...copies.flatMap(stagingSteps),
    ...copies.flatMap((copy, index) =>
      watching(activationSteps(copy, options.delete === true), {
        host: copy.host,
        via,
        before: cluster,
        digest,
        unwatched: unwatched[index] ?? '',
      }),
    ),
    { kind: 'await-poolers', host: via, names, title: 'checks that no pooler is down' },
    ...adviceToForget(removed, cluster).map(remark),
  ];
}

/** D12: names the command that has to follow the removal of each service that replicates its data. */
function adviceToForget(removed: readonly string[], cluster: Cluster): readonly string[] {
  return [cluster, ...cluster.groups]
    .flatMap(({ replicated }) => replicated)
    .filter(({ service }) => removed.includes(service))
    .map(
      ({ service }) =>
        `no failover is possible until you run this on one of the hosts: koi-admin forget-service ${service}`,
    );
}

/** Throws during a major upgrade: the standby that keeps the old data has the old version's settings on purpose. */
function requireNoUpgrade(cluster: Cluster): void {
  const held = hostHeldForUpgrade(cluster);
  if (held === undefined) return;
  throw refused(
    `a major upgrade is still in progress, and the settings of ${held} must not change until it is finished`,
    'first run `koi-setup upgrade-postgresql VERSION` with --finish or --go-back',
  );
}

interface Watch {
  readonly host: Host;
  readonly via: Host;
  readonly before: Cluster;
  /** The digest of the services and agents that are copied. */
  readonly digest: string;
  /** The digest of those that an earlier command has copied to the host, and has not seen work. Empty: none. */
  readonly unwatched: string;
}

/**
 * Returns the steps `take`, which install the services on a host, together with those that reload them and watch for
 * failures.
 */
function watching(take: readonly Step[], watch: Watch): readonly Step[] {
  const { host, via, before, digest, unwatched } = watch;
  const { name } = host;
  if (!isHeard(before, name, 'runner')) return take;
  const tell: Step = {
    kind: 'reconfigure',
    host: via,
    name,
    title: `tells ${name} to reload its services`,
  };
  const end: Step = {
    kind: 'end-watch',
    host,
    title: `records on ${name} that the services are no longer on trial`,
  };
  // New files may repair a failed service, and koi tries them by itself. The files that have broken it cannot.
  const mayRepair = troubleOn(before, name, FILE_CHECKS) !== undefined && unwatched !== digest;
  if (before.maintenance || mayRepair) return [...take, tell, ...(unwatched === '' ? [] : [end])];
  return [
    {
      kind: 'begin-watch',
      host,
      digest,
      title: `records on ${name} that the new services are on trial`,
    },
    ...take,
    tell,
    { kind: 'await-calm', host: via, name, title: `watches ${name} briefly for failures` },
    end,
  ];
}
