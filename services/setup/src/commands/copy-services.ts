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
import { diffOfFile } from '../hosts/file-diff.ts';
import { commandOn, interpreterOn, type Prepare } from '../hosts/host-interpreter.ts';
import { hostHeldForUpgrade, troubleOn } from '../hosts/host-readiness.ts';
import type { Executor, Step } from '../hosts/host-work.ts';
import { delayCuts } from '../hosts/replica-delays.ts';
import {
  activationSteps,
  type ServiceSource,
  skippedOn,
  sourceAt,
  stagingSteps,
  surplusOf,
  surveyCopy,
} from '../hosts/service-copy.ts';
import { faultsOn, formatTrial, parseTrial, type ServiceTrial } from '../hosts/service-trial.ts';
import { remark, takeSteps } from '../hosts/setup-steps.ts';
import type { Host } from '../hosts/shell-host.ts';
import { sshWith } from '../hosts/ssh-executor.ts';
import {
  compareTrees,
  describeCopy,
  newExecutables,
  partsOf,
  strayLink,
  withoutServices,
} from '../hosts/tree-changes.ts';
import { awaitVerdict } from '../hosts/verdict-wait.ts';
import { servicesToCopy } from '../own-host/list-services.ts';
import { placeOf, readTree, type ServiceTree } from '../own-host/service-tree.ts';
import { uploadDirectory } from '../own-host/tree-transfer.ts';

interface CopyOptions extends SurveyOptions {
  readonly delete?: boolean;
  readonly from?: string;
  readonly yes?: boolean;
  /** The delayed replicas whose delay may become shorter. */
  readonly shortenDelay?: readonly string[];
  /**
   * For `apply`: the copy removes only the `removed` services, skips the hosts that do not differ, and stops if the
   * verdict gets worse, or finds a new fault of the `changed` services on a standby.
   */
  readonly scope?: { readonly changed: readonly string[]; readonly removed: readonly string[] };
}

/** The services to copy. */
interface ServicesToCopy {
  readonly source: ServiceSource;
  /** The digest of the files. Undefined: the source's host computes it. */
  readonly digest?: string;
  readonly tree: ServiceTree;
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
  const tree = await executor.download(via, options.from && source.directory);
  return await planCopy(executor, session, seen, { source, tree }, options);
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
  const tree = await readServices(origin);
  if (Object.keys(tree).length === 0)
    throw refused(
      `there are no services in ${origin}`,
      "to download the cluster's services, run `koi-setup fetch-services DIRECTORY`",
    );
  return await copyTree(executor, session, origin, tree, options);
}

/** Copies services to all hosts that have been read from the local directory `origin`. */
export async function copyTree(
  executor: Executor,
  session: CommandRun,
  origin: string,
  tree: ServiceTree,
  options: CopyOptions,
): Promise<undefined> {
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
    return await take(await planCopy(executor, session, seen, { source, digest, tree }, options));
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

/** Reads the services in a directory on this machine. Throws if it has anything else. */
export async function readServices(directory: string): Promise<ServiceTree> {
  try {
    servicesToCopy(directory);
    return await readTree(directory);
  } catch (error) {
    if (!('syscall' in Object(error))) throw error;
    throw refused(`cannot read the services: ${messageOf(error)}`);
  }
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

/** A host that gets the services. */
interface Target {
  readonly host: Member;
  readonly live: ServiceTree;
  /** The services that an earlier command has copied there, and has not seen work. */
  readonly unwatched: ServiceTrial | undefined;
}

/** Returns the hosts that get the services, the masters last, with what they have now. */
function findTargets(executor: Executor, seen: Survey, cluster: Cluster, source: ServiceSource) {
  const roles = ({ name }: Member) =>
    groupsIn(cluster).filter(({ master }) => master === name).length;
  const hosts = seen.members
    .filter(({ name }) => cluster.runners.some((one) => one.name === name))
    .filter(
      (host) => host !== seen.via || source.directory !== host.config.runner.servicesDirectory,
    )
    .toSorted((one, other) => roles(one) - roles(other));
  return Promise.all(
    hosts.map(async (host): Promise<Target> => {
      const [live, note] = await Promise.all([executor.download(host), executor.unwatched(host)]);
      return { host, live, unwatched: parseTrial(note) };
    }),
  );
}

/** Says what the copy does on each host. A dry run also shows the differences in the files. */
function describeTargets(
  targets: readonly Target[],
  { source, tree }: ServicesToCopy,
  options: CopyOptions,
) {
  const sentences = targets.flatMap(({ host: { name, config }, live }) => {
    const without = (one: ServiceTree) => withoutServices(one, skippedOn(name, config, source));
    return describeCopy(without(tree), without(live), options.delete === true).map((text) => ({
      name,
      text,
    }));
  });
  const notes = [...Map.groupBy(sentences, ({ text }) => text)].map(([text, hosts]) =>
    hosts.length === targets.length
      ? text
      : `on ${hosts.map(({ name }) => name).join(', ')}: ${text}`,
  );
  const diffs = (options.dryRun ? targets : []).flatMap(({ host: { name, config }, live }) =>
    [...compareTrees(tree, live, skippedOn(name, config, source))]
      .filter(([service]) => options.delete || partsOf(tree).has(service))
      .flatMap(([, files]) =>
        files.map((file) => diffOfFile(name, config.runner.servicesDirectory, file)),
      ),
  );
  return [...notes, ...diffs.flatMap(({ diff }) => diff.trimEnd().split('\n'))].map(remark);
}

/** Narrows a copy down to the scope of `apply`. */
function withinScope(
  all: readonly Target[],
  { source, tree }: ServicesToCopy,
  removed: readonly string[],
) {
  const present = all.flatMap(({ live }) =>
    [...partsOf(live)].filter(([, { isAgent }]) => !isAgent),
  );
  const kept = [...new Map(present).keys()].filter(
    (name) => !source.services.includes(name) && !removed.includes(name),
  );
  const narrowed = { ...source, kept };
  const targets = all.filter(
    ({ host: { name, config }, live, unwatched }) =>
      unwatched !== undefined ||
      compareTrees(tree, live, skippedOn(name, config, narrowed)).size > 0,
  );
  return { source: narrowed, targets };
}

/** Throws if the copy would shorten the delay of a replica that the user has not named. Returns the other losses. */
function requireDelaysKept(
  targets: readonly Target[],
  { source, tree }: ServicesToCopy,
  { shortenDelay = [] }: CopyOptions,
): readonly string[] {
  const cuts = targets.flatMap(({ host: { name, config }, live }) =>
    delayCuts(name, tree, live, skippedOn(name, config, source)),
  );
  const unwanted = cuts.filter(({ host }) => !shortenDelay.includes(host));
  if (unwanted.length === 0) return cuts.map(({ cause }) => cause);
  throw refused(
    ['koi has copied nothing, because of this change:', ...unwanted.map(({ cause }) => cause)].join(
      '\n',
    ),
    ...new Set(unwanted.map(({ remedy }) => remedy)),
  );
}

async function planCopy(
  executor: Executor,
  session: CommandRun,
  seen: Survey,
  offer: ServicesToCopy,
  options: CopyOptions,
): Promise<readonly Step[]> {
  const { via, absent } = seen;
  const { scope } = options;
  const cluster = requireLeaderView(seen);
  const all = await findTargets(executor, seen, cluster, offer.source);
  const { source, targets } = scope
    ? withinScope(all, offer, scope.removed)
    : { ...offer, targets: all };
  const cuts = requireDelaysKept(targets, { ...offer, source }, options);
  const deletes = scope ? scope.removed.length > 0 : options.delete === true;
  const surplus = targets.map(({ host }) => ({
    host,
    names: deletes ? surplusOf(host, source, cluster) : [],
  }));
  const risks = surplus
    .filter(({ names }) => names.length > 0 && !scope)
    .map(({ host, names }) => `--delete stops and removes ${names.join(', ')} on ${host.name}`);
  const asks = risks.length > 0 && !options.yes && !options.dryRun;
  if (asks) await confirmByTyping(session, { word: 'delete', needs: '--delete', risks });
  const copies = await Promise.all(
    targets.map(async (target) => ({
      ...target,
      ...(await surveyCopy(executor, target.host, target.host.config, source)),
    })),
  );
  const agents = new Set(copies.flatMap((copy) => copy.agents).toSorted());
  const digest = offer.digest ?? (await executor.digest(via, [source.directory, ...agents]));
  const names = targets.map(({ host }) => host.name);
  const resumed = all.flatMap(({ host, unwatched }) => (unwatched ? host.name : []));
  const olderFaults = all.flatMap(
    ({ host, unwatched }) => unwatched?.olderFaults ?? faultsOn(cluster, host.name),
  );
  const gate = (index: number): readonly Step[] => {
    if (!scope || index === names.length - 1) return [];
    const hosts = all
      .map(({ host }) => host.name)
      .filter((name) => !names.slice(index + 1).includes(name));
    return [
      awaitVerdict(via, cluster, names[index] ?? '', {
        tried: { services: scope.changed, hosts, resumed, olderFaults },
        mayWorsen: deletes,
      }),
    ];
  };
  return [
    ...(scope ? [] : describeTargets(targets, offer, options)),
    ...(asks ? [] : risks.map(remark)),
    ...cuts.map(remark),
    ...[...absent]
      .filter(([name]) => cluster.runners.some((one) => one.name === name))
      .map(([name, why]) => remark(`skips ${name}: ${why}`)),
    ...copies.flatMap(stagingSteps),
    ...copies.flatMap((copy, index) =>
      watching(activationSteps(copy, deletes), {
        ...copy,
        via,
        before: cluster,
        digest,
        gate: gate(index),
      }),
    ),
    { kind: 'await-poolers', host: via, names, title: 'checks that no pooler is down' },
    ...adviceToForget(
      surplus.flatMap((one) => one.names),
      cluster,
    ).map(remark),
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
  /** Those that an earlier command has copied to the host, and has not seen work. */
  readonly unwatched: ServiceTrial | undefined;
  /** Further checks, which have to pass before the next host follows. */
  readonly gate: readonly Step[];
}

/**
 * Returns the steps `take`, which install the services on a host, together with those that reload them and watch for
 * failures.
 */
function watching(take: readonly Step[], watch: Watch): readonly Step[] {
  const { host, via, before, digest, unwatched, gate } = watch;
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
  const hasFailed = troubleOn(before, name, FILE_CHECKS) !== undefined;
  const past = unwatched ?? { hadFailed: hasFailed, olderFaults: faultsOn(before, name) };
  const begin: Step = {
    kind: 'begin-watch',
    host,
    note: formatTrial({ ...past, digest }),
    title: `records on ${name} that the new services are on trial`,
  };
  // New files may repair a failed service, and koi tries them by itself. The files that have broken it cannot.
  const mayRepair = hasFailed && (past.hadFailed || unwatched?.digest !== digest);
  const calm: readonly Step[] =
    before.maintenance || mayRepair
      ? []
      : [{ kind: 'await-calm', host: via, name, title: `watches ${name} briefly for failures` }];
  if (calm.length + gate.length === 0) return [...take, tell, ...(unwatched ? [end] : [])];
  return [begin, ...take, tell, ...calm, ...gate, end];
}
