// `koi-setup add-host`: makes a host a working member of the cluster, whatever it has so far: nothing, no vote, another
// address, or an old list.

import { HTTP_DEFAULT } from '@koi/lib/config/config';
import { hostOf } from '@koi/lib/config/config-address';
import { namesUnits } from '@koi/lib/settings/setting-digests';
import { hasRole } from '@koi/lib/settings/shipped-agents';
import { Failure, misused, refused } from '@koi/lib/terminal/command-failure';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { latestHolder, spreadAuthority } from '../hosts/authority-copies.ts';
import { type ChangeNote, unfinishedChange } from '../hosts/change-note.ts';
import { identityOf } from '../hosts/cluster-entrance.ts';
import {
  type ElectorList,
  groupsIn,
  isHeard,
  isSameList,
  keeperOf,
  type Member,
  requireLeaderView,
  requireReach,
  type Survey,
  type SurveyOptions,
  serviceSourceHost,
  survey,
} from '../hosts/cluster-survey.ts';
import {
  changeList,
  dropNotes,
  electorCountAdvice,
  endMaintenance,
  requireSameTimes,
  restart,
  writeList,
  writeTimes,
} from '../hosts/elector-list.ts';
import { excludedKey } from '../hosts/excluded-machines.ts';
import { filesServicesIn } from '../hosts/files-services.ts';
import { copyFence, copyReceivers } from '../hosts/hook-copy.ts';
import { LOST_AUTHORITY, mayVote, PKI, runs, shareAuthority } from '../hosts/host-facts.ts';
import { commandOn, type Prepare } from '../hosts/host-interpreter.ts';
import { loginHints, readHost, type WrittenHost } from '../hosts/host-login.ts';
import { newcomerWatchdog } from '../hosts/host-watchdogs.ts';
import type { Daemon, Executor, Step } from '../hosts/host-work.ts';
import { installation } from '../hosts/installation.ts';
import { isSameCluster, knownClusters, rememberHosts } from '../hosts/known-clusters.ts';
import { logInToNewHost, type Newcomer, nodeByLogin, type ReachedHost } from '../hosts/new-host.ts';
import { portTrial } from '../hosts/open-ports.ts';
import {
  activationSteps,
  type ServiceCopy,
  sourceAt,
  stagingSteps,
  surveyCopy,
} from '../hosts/service-copy.ts';
import { type Host, words } from '../hosts/shell-host.ts';
import { sshWith } from '../hosts/ssh-executor.ts';
import { requireSupportedRelease } from '../hosts/supported-release.ts';
import { enrol } from '../hosts/tls-steps.ts';
import { agentsIn, unitsIn } from '../hosts/tree-changes.ts';
import { type Admission, planAdmission, withoutOldDaemons } from '../joining/earlier-machines.ts';
import { type JoiningOptions, type JoiningSteps, planJoining } from '../joining/joining-plan.ts';
import { volumeServicesIn } from '../joining/member-volumes.ts';
import { differingKeys, spellTimes } from '../own-host/wanted-times.ts';
import type { WantedNode } from '../pki/node-address.ts';
import { isHostSpecificAddress } from '../pki/pki-config.ts';

interface AddOptions extends SurveyOptions, JoiningOptions {
  readonly package?: string;
  readonly vote?: boolean;
  readonly voteOnly?: boolean;
  readonly without?: string;
}

/** The host that has the CA. */
interface Authority {
  readonly holder: ReachedHost;
  /** The certificate that it has made for the newcomer before. Empty: none. */
  readonly issued: string;
}

interface NewServices extends ServiceCopy {
  /** The services that the host does not get. */
  readonly without: readonly string[];
  /** The units of the others. Their packages may have enabled and started them. */
  readonly units: readonly string[];
}

/** What the survey has found for the addition of a host. */
interface Addition {
  readonly seen: Survey;
  readonly host: Newcomer;
  readonly wanted: ElectorList;
  readonly unfinished: ChangeNote | undefined;
  /** Undefined: the host needs no certificate. */
  readonly authority: Authority | undefined;
  /** Undefined: the host needs no services. */
  readonly copy: NewServices | undefined;
  readonly joining: JoiningSteps;
  readonly admission: Admission;
}

/**
 * Surveys the cluster and the new host, and returns the steps of `add-host`. Throws if the addition is not safe. Except
 * in a dry run, it adds the host to those that this workstation remembers.
 */
export const prepare: Prepare<AddOptions> = async (executor, session, [written = ''], options) => {
  const node = readHost(written);
  const seen = await survey(session, executor, options, [node.name]);
  const { via } = seen;
  if (via.name === node.name)
    throw misused(
      `this command cannot be run from ${node.name} itself: run it on another host, or name one with --via`,
    );
  const unfinished = unfinishedChange(seen, node.name);
  if (unfinished === undefined) requireLeaderView(seen);
  requireReach(seen);
  const reached = withoutOldDaemons(await reachHost(executor, session, node, seen, options), seen);
  const wanted = await listWith(
    executor,
    reached,
    node,
    via.config.electors,
    options.vote === true || options.voteOnly === true,
  );
  const host = inspectHost(reached, wanted, seen, options);
  if (host.isBlank || host.hasOtherTimes) requireSameTimes(seen);
  const admission = await planAdmission(executor, host, seen);
  const authority = await findAuthority(executor, host, seen);
  const copy = await findServices(executor, host, seen, withoutIn(options));
  const joining = await planJoining(executor, session, copy, seen, options);
  const steps = planAddition(
    { seen, host, wanted, unfinished, authority, copy, joining, admission },
    written,
    options,
  );
  if (!options.dryRun)
    await rememberHosts(session, identityOf(via), (known) =>
      known.length === 0 ? [] : [...known, host],
    );
  return steps;
};

/** Runs `koi-setup add-host` over ssh: makes a host a working member of the cluster. */
export const run: Run<AddOptions> = (session, args, options) =>
  commandOn(sshWith(options), prepare)(session, args, options);

function withoutIn({ without }: AddOptions): readonly string[] {
  return without?.split(',') ?? [];
}

function planAddition(
  { seen, host, wanted, unfinished, authority, copy, joining, admission }: Addition,
  written: string,
  options: AddOptions,
): readonly Step[] {
  const { via, cluster } = seen;
  const { name, runsServices } = host;
  const changesList =
    unfinished !== undefined ||
    seen.members.some(({ config }) => !isSameList(config.electors, wanted));
  const note = unfinished ?? {
    command: words(
      'koi-setup',
      'add-host',
      written,
      ...(options.voteOnly ? ['--vote-only'] : options.vote ? ['--vote'] : []),
      ...(options.keepConfig ? ['--keep-config'] : []),
      ...(options.install === false ? ['--no-install'] : []),
      ...(options.without ? ['--without', options.without] : []),
    ),
    hosts: name,
    destination: host.destination,
    wasInMaintenance: cluster?.maintenance === true,
  };
  const title = `checks that no pooler is down on ${name}`;
  const awaitPoolers: Step = { kind: 'await-poolers', host: via, names: [name], title };
  const awaitChecks: Step = {
    kind: 'await-checks',
    host: via,
    name,
    title: `waits for the checks on ${name}`,
    leaves: `${name} has joined the cluster`,
  };
  const subject = { host, runsServices: runs(host.facts, 'runner') };
  return [
    ...(options.package === undefined ? [] : [installation(host, options.package)]),
    portTrial({ newcomers: [host], members: seen.members, list: wanted }),
    ...admission.before,
    ...(authority === undefined ? [] : certify(host, authority, via.config.cluster)),
    ...keepAuthority(host, seen),
    ...(host.hasOtherTimes ? [writeTimes(host, spellTimes(via.config.timing))] : []),
    ...copyReceivers(host, seen),
    ...copyFence(host, seen, authority?.holder),
    ...newcomerWatchdog(host, seen, authority?.holder),
    ...ownHttp(host, via, written.includes('=')),
    ...(copy === undefined ? [] : copyServices(copy, joining, seen, options)),
    ...admission.after,
    ...(changesList
      ? [
          ...changeList(seen, { wanted, note, subject }),
          endMaintenance(seen, note),
          ...dropNotes(seen),
        ]
      : join(host, wanted)),
    ...startServices(host, seen),
    {
      kind: 'await-newcomer',
      host: via,
      name,
      runsServices,
      title: `waits until ${name} is ready`,
    },
    ...(changesList ? electorCountAdvice(wanted) : []),
    ...(runsServices ? [awaitPoolers, awaitChecks] : []),
  ];
}

/**
 * Returns the elector list after the addition. A new elector gets the lowest priority, and a listed one may get a new
 * address.
 */
async function listWith(
  executor: Executor,
  host: Host,
  node: WantedNode,
  present: ElectorList,
  wantsVote: boolean,
): Promise<ElectorList> {
  const listed = present.find(({ name }) => name === node.name);
  if (listed === undefined ? !wantsVote : node.address === undefined) return present;
  const others = present.filter((one) => one !== listed);
  const resolved = await executor.resolve([...others, node]).catch(async (error) => {
    if (!(error instanceof Failure) || node.address !== undefined) throw error;
    return await executor.resolve([...others, await nodeByLogin(executor, host)]);
  });
  const { name, address } = resolved.at(-1) ?? { name: '', address: '' };
  const priority = listed?.priority ?? Math.min(...present.map((one) => one.priority)) - 1;
  return [...others, { name, address, priority }];
}

/** Logs in to the host that is added, and returns it with its facts. Throws if the login fails. */
async function reachHost(
  executor: Executor,
  session: CommandRun,
  written: WrittenHost,
  { via, user }: Survey,
  options: AddOptions,
): Promise<ReachedHost> {
  const { name } = written;
  const listed = via.config.electors.find((one) => one.name === name);
  const address = written.address ?? listed?.address;
  const found = await executor.hostAt(name, hostOf(address), user);
  const known = knownClusters(session)
    .find((one) => written.address === undefined && isSameCluster(one, identityOf(via)))
    ?.hosts.find((one) => one.name === name);
  const { destination, user: likely } = known ?? found;
  const login = { name, destination, likely, user: written.user ?? options.user };
  const { host, facts } =
    found.destination === ''
      ? { host: found, facts: await executor.facts(found) }
      : await logInToNewHost(session, executor, login, address);
  if (typeof facts !== 'string') return { ...host, facts };
  const giveUp = `if it is gone for good, run \`koi-setup remove-host ${name}\``;
  throw refused(facts, ...loginHints(host, facts), ...(listed === undefined ? [] : [giveUp]));
}

/**
 * Decides the host's roles and what it lacks. Throws if it belongs to another cluster, or would take the name of a
 * working host.
 */
function inspectHost(
  host: ReachedHost,
  wanted: ElectorList,
  { via, cluster }: Survey,
  options: AddOptions,
): Newcomer {
  const { name, facts } = host;
  const listed = wanted.find((one) => one.name === name);
  if (options.package === undefined) requireSupportedRelease([host]);
  if (facts.setup === '' && options.package === undefined)
    throw refused(
      `this release of koi is not installed on ${name}`,
      'add --package FILE to install it',
    );
  const { config, trusted, certificate } = facts;
  const isForeign = trusted !== '' && !shareAuthority(trusted, via.facts.trusted);
  if (
    isForeign ||
    (config !== undefined && (config.name !== name || config.cluster !== via.config.cluster))
  ) {
    const what =
      config === undefined
        ? 'belongs to another cluster'
        : `is already host ${config.name} of ${isForeign ? 'another cluster' : `cluster ${config.cluster}`}`;
    throw refused(
      `${host.destination} ${what}`,
      'remove it from that cluster first, or delete /etc/koi/koi.yaml, /etc/koi/tls and /var/lib/koi on it',
    );
  }
  const isBlank =
    config === undefined || (certificate === '' && typeof via.config.tls !== 'string');
  if (isBlank && isHeard(cluster, name)) {
    throw refused(
      `another host named ${name} is already running in this cluster`,
      `switch that host off, remove it with \`koi-setup remove-host ${name}\`, or choose another name`,
    );
  }
  const isWitness =
    runs(facts, 'elector') &&
    !runs(facts, 'runner') &&
    !cluster?.runners.some((one) => one.name === name);
  const runsServices = !options.voteOnly && (options.vote === true || !isWitness);
  const hasOtherTimes = !isBlank && differingKeys(config.timing, via.config.timing).length > 0;
  return { ...host, isBlank, hasOtherTimes, votes: listed !== undefined, runsServices };
}

/**
 * Returns the host with the CA, or undefined if the new host needs no certificate. Throws if it needs one and no host
 * has the CA.
 */
async function findAuthority(
  executor: Executor,
  host: Newcomer,
  { via, members, cluster: view }: Survey,
): Promise<Authority | undefined> {
  const { name, facts, isBlank, votes } = host;
  const { cluster, tls } = via.config;
  const hasKey = !isBlank && excludedKey(view, host) === undefined;
  if (hasKey && (typeof tls === 'string' || !votes || mayVote(facts.certificate, cluster)))
    return undefined;
  if (typeof tls === 'string')
    throw refused(
      'this cluster does not use certificates, so koi-setup cannot configure a new host',
      `copy koi.yaml to ${name}, change \`name\` in the copy, and run this command again`,
    );
  const holder = latestHolder([via, ...members, host], via.facts.trusted);
  if (holder === undefined) {
    throw refused(
      `none of the reachable hosts has the cluster's certificate authority (CA) in ${PKI}`,
      LOST_AUTHORITY,
    );
  }
  return { holder, issued: await executor.issued(holder, name) };
}

/** Returns the steps that bring the CA to the hosts that should have it from now on, if any host has it. */
function keepAuthority(host: Newcomer, seen: Survey): readonly Step[] {
  const { via, members } = seen;
  const holder = latestHolder([via, ...members, host], via.facts.trusted);
  if (holder === undefined) return [];
  return spreadAuthority(holder, [...members.map((one) => keeperOf(one, seen)), host]);
}

/** The steps that give the host a newly generated key, its certificate and, if it is blank, its koi.yaml. */
function certify(host: Newcomer, { holder, issued }: Authority, cluster: string): readonly Step[] {
  const { name, isBlank } = host;
  return [
    enrol(host, holder, issued, cluster),
    {
      kind: 'copy-bundle',
      host,
      from: holder,
      withConfig: isBlank,
      title: `gives ${name} a new key${isBlank ? ', its certificate and koi.yaml' : ' and its certificate'}`,
    },
  ];
}

/**
 * Returns the services that a new host gets from another host, apart from those in `without`. Undefined if it needs
 * none, or runs services already.
 */
async function findServices(
  executor: Executor,
  host: Newcomer,
  seen: Survey,
  without: readonly string[],
): Promise<NewServices | undefined> {
  const { name, facts } = host;
  const { cluster } = seen;
  const model = serviceSourceHost(seen);
  if (!host.runsServices || model === undefined) return undefined;
  const present = facts.config ?? model.config;
  if (isHeard(cluster, name, 'runner') || runs(facts, 'runner')) {
    if (without.every((service) => present.runner.differs.includes(service))) return undefined;
    throw refused(
      `${name} is already running services, so --without cannot be applied`,
      'remove those services on that host, and set runner.mode and runner.differs in its koi.yaml',
    );
  }
  const source = await sourceAt(executor, model);
  const unknown = without.find((service) => !source.services.includes(service));
  if (unknown !== undefined)
    throw refused(
      `${model.name} has no service named ${unknown}`,
      `its services are: ${source.services.join(', ') || 'none'}`,
    );
  const hasUnits = (cluster === undefined ? [] : groupsIn(cluster))
    .flatMap(({ runners }) => runners.flatMap(({ services }) => services))
    .some(({ digests = '' }) => namesUnits(digests));
  const tree = hasUnits || without.length > 0 ? await executor.download(model) : {};
  const units = unitsIn(tree, [...present.runner.differs, ...without]);
  if (without.length === 0)
    return { ...(await surveyCopy(executor, host, present, source)), without, units };
  // A host that never becomes master has no use for the master's addresses.
  const addresses = [...agentsIn(tree)].filter(([, agent]) => hasRole(agent, 'address'));
  const lacked = [...new Set([...without, ...addresses.map(([service]) => service)])];
  const differs = [...present.runner.differs, ...lacked];
  const config = { ...present, runner: { ...present.runner, mode: 'passive' as const, differs } };
  return { ...(await surveyCopy(executor, host, config, source)), without: lacked, units };
}

function copyServices(
  copy: NewServices,
  joining: JoiningSteps,
  seen: Survey,
  options: AddOptions,
): readonly Step[] {
  const { host, without: services } = copy;
  const title = `makes ${host.name} a passive host, without ${services.join(', ')}`;
  const write: Step = { kind: 'write-without', host, services, title };
  const needsRsync = filesServicesIn(seen.cluster).some(
    (one) => !copy.config.runner.differs.includes(one),
  );
  const install: Step = {
    kind: 'install-rsync',
    host,
    title: `installs rsync on ${host.name} if it is missing or outdated`,
  };
  return [
    ...(services.length === 0 ? [] : [write]),
    ...joining.packages,
    ...(needsRsync ? [install] : []),
    ...copy.units.map(
      (unit): Step => ({
        kind: 'disable-unit',
        host,
        unit,
        title: `stops and disables ${unit} on ${host.name}, if it is installed`,
      }),
    ),
    ...joining.files,
    // This step fails if a database's package is missing. Without that package's user, the password would belong to
    // root.
    ...configureStandby(copy, seen, options.keepConfig === true),
    ...stagingSteps(copy),
    ...activationSteps(copy, false),
  ];
}

/**
 * Returns the steps that give the host the configuration of each database and pooler. It comes from the master or,
 * without one, from the source of the services.
 */
function configureStandby(
  { host, config, source }: ServiceCopy,
  { cluster, members }: Survey,
  keepsFiles: boolean,
): readonly Step[] {
  return (cluster === undefined ? [] : groupsIn(cluster)).flatMap(({ master, runners }) => {
    const from = members.find(({ name }) => name === master) ?? source.host;
    const databases = (runners.find(({ name }) => name === from.name)?.services ?? []).filter(
      ({ name, data, replication, proxy }) =>
        (data !== '' || replication !== undefined || proxy) &&
        !filesServicesIn(cluster).includes(name) &&
        !volumeServicesIn(cluster).includes(name) &&
        !config.runner.differs.includes(name),
    );
    return databases.map(({ name: service }) => ({
      kind: 'configure-standby',
      host,
      from,
      service,
      keepsFiles,
      title: keepsFiles
        ? `checks that ${host.name} has everything that ${service} needs`
        : `copies the configuration of ${service} from ${from.name} to ${host.name}`,
    }));
  });
}

/**
 * Returns the steps that put the host's own address into its HTTP setting, if needed. A bundle cannot know a new host's
 * address, and a host that has moved still has its old one.
 */
function ownHttp(host: Newcomer, via: Member, hasAddress: boolean): readonly Step[] {
  const { name, facts, isBlank, votes } = host;
  const own = isBlank ? undefined : facts.config?.http;
  const isNew = facts.units + facts.enabled === '' && (isBlank || own === HTTP_DEFAULT);
  const model = isNew ? via.config.http : own;
  if (!isHostSpecificAddress(model) || !(isNew || hasAddress)) return [];
  return [
    {
      kind: 'write-listen',
      host,
      model,
      title: `sets the HTTP address of ${name} to the host's own address`,
    },
    ...(runs(facts, 'runner') && !votes ? [restart(host, 'runner')] : []),
  ];
}

/**
 * Returns the steps that update only this host's elector list and daemons, for an addition that leaves the others' list
 * unchanged.
 */
function join(host: Newcomer, wanted: ElectorList): readonly Step[] {
  const { facts, name, votes } = host;
  const hasList = facts.config !== undefined && isSameList(facts.config.electors, wanted);
  const isCurrent = hasList && !host.hasOtherTimes;
  const start = enable(host, 'elector');
  const title = `stops koi-elector on ${name}, which has no vote`;
  const stop: Step = { kind: 'disable', host, daemon: 'elector', title };
  return [
    ...(hasList ? [] : [writeList(host, wanted)]),
    ...(!votes && runs(facts, 'elector') ? [stop] : []),
    ...(votes ? [runs(facts, 'elector') && !isCurrent ? restart(host, 'elector') : start] : []),
    ...(runs(facts, 'runner') && !isCurrent ? [restart(host, 'runner')] : []),
  ];
}

function startServices(host: Newcomer, { cluster, via }: Survey): readonly Step[] {
  const { name } = host;
  if (!host.runsServices) return [];
  const wasStopped =
    host.isBlank && cluster?.runners.some((one) => one.name === name && one.stopped);
  const title = `starts the services on ${name}`;
  const start: Step = { kind: 'start-services', host: via, name, title };
  return [enable(host, 'runner'), ...(wasStopped ? [start] : [])];
}

function enable(host: Host, daemon: Daemon): Step {
  return { kind: 'enable', host, daemons: [daemon], title: `starts koi-${daemon} on ${host.name}` };
}
