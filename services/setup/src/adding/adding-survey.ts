// Asks the cluster and its hosts for all that the plan of `add-service` needs. It changes nothing.

import { randomUUID } from 'node:crypto';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import { fullName } from '@koi/lib/base/host-names';
import { serviceEntriesIn } from '@koi/lib/config/intended-differences';
import type { InventoryQuestion } from '@koi/lib/services/adding-request';
import { listIn, textIn } from '@koi/lib/services/host-inventory';
import { hasRole } from '@koi/lib/settings/shipped-agents';
import { Failure, refused } from '@koi/lib/terminal/command-failure';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import {
  groupsIn,
  isHeard,
  type Member,
  requireLeaderView,
  requireReach,
  type Survey,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import { runs } from '../hosts/host-facts.ts';
import { askVolume } from '../hosts/volume-request.ts';
import { placeIn } from '../volumes/standby-steps.ts';
import { type AddingExecutor, askCatalog, askInventory } from './adding-work.ts';
import type { Listener } from './address-listeners.ts';
import { withFailureKeys } from './application-defaults.ts';
import { DATABASE_KINDS } from './database-kinds.ts';
import { Obstacles } from './obstacles.ts';
import { type Draft, draftService, pooledService, type ServiceArguments } from './service-draft.ts';
import type { VolumeSurvey } from './service-recipe.ts';
import { namesOf, type Situation, type Target } from './service-recipe.ts';
import { volumeHosts } from './volume-draft.ts';

export interface AddingSurvey extends Situation {
  readonly via: Member;
  readonly cluster: Cluster;
  /** The hosts that run only some services on purpose, and do not get this one. */
  readonly spared: readonly Member[];
}

/** Returns the hosts that run services. Throws if one does not answer, since it may have the data. */
function runnersOf({ members, absent }: Survey, cluster: Cluster): readonly Member[] {
  const isKnown = (name: string) => cluster.runners.some((one) => one.name === name);
  for (const [name, why] of absent) {
    if (isKnown(name))
      throw refused(why, `bring ${name} back, or remove it with \`koi-setup remove-host ${name}\``);
  }
  const isRunner = ({ name, facts }: Member) =>
    isHeard(cluster, name, 'runner') || runs(facts, 'runner') || facts.enabled.includes('runner');
  const runners = members.filter(isRunner);
  const silent = runners.find(({ name }) => !isHeard(cluster, name, 'runner'));
  if (silent !== undefined) {
    throw refused(
      `koi-runner on ${silent.name} is not responding`,
      'check `systemctl status koi-runner` on that host. If it has only just started, try again',
    );
  }
  return runners;
}

/**
 * Whether a host gets the new service. A host that was added with --without is for applications, and gets only their
 * pooler.
 */
function getsService({ config: { runner } }: Member, { name, agent }: Draft): boolean {
  if (runner.mode !== 'passive') return !runner.differs.includes(name);
  const lacked = serviceEntriesIn(runner.differs).filter((entry) => !entry.includes('.'));
  return !lacked.includes(name) && (lacked.length === 0 || hasRole(agent.name, 'pooler'));
}

/** Completes short host names in the SETTING=VALUE words, since users may leave out the domain. */
function withFullNames(words: readonly string[], names: readonly string[]): readonly string[] {
  return words.map((word) => {
    const [, key, value = ''] = /^(first-host|(?:read|delayed)-replicas?)=(.*)$/.exec(word) ?? [];
    return key === undefined ? word : `${key}=${fullName(value, names)}`;
  });
}

/** Turns `hosts=a,b` of a volume into one word for each host, with its full name. */
function withVolumeHosts({ agent, words }: ServiceArguments, names: readonly string[]) {
  return words.flatMap((word) => {
    const list = agent === 'drbd' ? /^hosts?=\[?(.*?)\]?$/.exec(word)?.[1] : undefined;
    return list?.split(',').map((one) => `hosts=${fullName(one.trim(), names)}`) ?? word;
  });
}

/** Adds the setting `hosts` to the draft of a new volume. Other drafts are returned as they are. */
function withHolders(draft: Draft, runners: readonly Member[]): Draft {
  if (draft.agent.name !== 'drbd' || draft.existing !== undefined) return draft;
  const receivers = runners.filter((host) => getsService(host, draft));
  const candidates = receivers.filter((host) => canBeMaster(host, { settings: {} }));
  const hosts = volumeHosts(
    draft.settings,
    candidates.map(({ name }) => name),
  );
  const others = receivers.filter(({ name }) => !hosts.includes(name));
  // Such a host could never become ready, so a rolling restart would wait for it in vain.
  if (others.length > 0)
    throw refused(
      `${namesOf(others)} would run ${draft.name} without a copy of the volume`,
      `on each of those hosts, add \`differs: [${draft.name}]\` to the \`runner\` ` +
        'section of /etc/koi/koi.yaml, and run `koi-admin reconfigure`',
    );
  return { ...draft, settings: { ...draft.settings, hosts } };
}

async function surveyVolume(
  executor: AddingExecutor,
  targets: readonly Target[],
  cluster: Cluster,
  draft: Draft,
): Promise<VolumeSurvey | undefined> {
  if (draft.agent.name !== 'drbd') return undefined;
  const holders = targets
    .filter((host) => holdsData(host, draft))
    .map(async (host) => ({
      host,
      name: host.name,
      facts: await askVolume(executor, host, placeIn(draft.settings)),
    }));
  const { manual = false } = groupOf(cluster, draft.group) ?? {};
  return { holders: await Promise.all(holders), newId: randomUUID(), isManual: manual };
}

function questionFor({ agent, settings, others }: Draft): InventoryQuestion {
  return {
    kind: 'inventory',
    agent: agent.name,
    settings,
    needs: agent.needs,
    passwords: passwordFilesOf({ agent, settings }),
    database: agent.name === 'pgbouncer' ? pooledService(settings, others).written : undefined,
  };
}

/** Returns the absolute paths of the password files that the service's settings name. */
export function passwordFilesOf({ agent, settings }: Pick<Draft, 'agent' | 'settings'>) {
  return agent.passwords.map((name) => textIn(settings, name)).filter((one) => one.startsWith('/'));
}

type Described = Pick<Draft, 'settings'> & Partial<Pick<Draft, 'agent'>>;

/** Whether a host stores the service's data. Only a volume can have hosts that do not. */
export function holdsData({ name }: Pick<Member, 'name'>, { agent, settings }: Described): boolean {
  return agent?.name !== 'drbd' || listIn(settings, 'hosts').includes(name);
}

/**
 * Whether a host may be the service's master: it can have the data, is not passive, and is not listed as a read replica
 * or a delayed replica.
 */
export function canBeMaster({ name, config }: Member, draft: Described): boolean {
  const { settings } = draft;
  const replicas = ['read-replicas', 'delayed-replicas'].flatMap((one) => listIn(settings, one));
  return config.runner.mode !== 'passive' && !replicas.includes(name) && holdsData({ name }, draft);
}

/**
 * Returns the cluster's view of the group of services with this name, or undefined if there is none. The empty name
 * selects the services in no group.
 */
export function groupOf(cluster: Cluster, name: string) {
  return groupsIn(cluster).find(({ group }) => group === name);
}

/** Returns the names of the services that a change of the group's master would move. */
function residentsOf(cluster: Cluster, draft: Draft): readonly string[] {
  const { master = '', runners = [] } = groupOf(cluster, draft.group) ?? {};
  const all = runners
    .filter(({ name }) => master === '' || name === master)
    .flatMap(({ services }) => services)
    .filter(({ name, onProbation }) => name !== draft.name || !onProbation);
  return [...new Set(all.map(({ name }) => name))];
}

/** Returns the hosts among which a recipe chooses the first master. Throws if no host can be master. */
function mastersAmong(targets: readonly Target[], cluster: Cluster, draft: Draft) {
  const { master = '', runners = [] } = groupOf(cluster, draft.group) ?? {};
  const eligible = targets.filter((host) => canBeMaster(host, draft));
  // A new group starts on the host with the least to do.
  const roles = ({ name }: Target) => groupsIn(cluster).filter((one) => one.master === name).length;
  const usual =
    eligible.find(({ name }) => name === master) ??
    eligible.toSorted((one, other) => roles(one) - roles(other))[0];
  if (usual === undefined) {
    throw refused(
      `no host could be the master of ${draft.name}`,
      'at least one host must run koi-runner, and be neither passive nor a read replica',
    );
  }
  const isPromoted = runners
    .find(({ name }) => name === master)
    ?.services.some(({ name, state }) => name === draft.name && state === ServiceState.PROMOTED);
  const promoted = targets.find(({ name, hasService }) => name === master && hasService);
  const home = eligible.find(({ name }) => name === (master || cluster.master)) ?? usual;
  return { usual, home, master, promoted: isPromoted ? promoted : undefined };
}

/** Throws if `first-host` of a new service names none of its hosts. */
function requireFirstHost(hosts: readonly Member[], { settings, existing }: Draft): void {
  const named = textIn(settings, 'first-host');
  if (named === '' || existing !== undefined || hosts.some(({ name }) => name === named)) return;
  throw refused(
    `first-host: ${named} is not one of this service's hosts, which are ${namesOf(hosts)}`,
  );
}

/**
 * For a virtual address, returns the database servers of its group, and a remark for each that could not be asked. Such
 * a server is no reason to refuse the address: the check `has-listener` remains.
 */
async function listenersFor(executor: AddingExecutor, hosts: readonly Member[], draft: Draft) {
  const listeners: Listener[] = [];
  const unasked: string[] = [];
  const neighbours = draft.others.filter(({ group }) => group === draft.group);
  for (const { name, written: settings } of draft.agent.name === 'virtual-ip' ? neighbours : []) {
    const agent = textIn(settings, 'agent');
    const kind = DATABASE_KINDS[agent];
    if (kind === undefined) continue;
    for (const host of hosts.filter((one) => canBeMaster(one, { settings }))) {
      try {
        const question = { kind: 'inventory', agent, settings, passwords: [] } as const;
        const { servers = [] } = await askInventory(executor, host, question);
        const server =
          servers.find(({ key }) => key === settings['cluster']) ??
          servers.find(({ isMarked }) => isMarked) ??
          servers[0];
        if (server !== undefined) listeners.push({ host: host.name, kind, server });
      } catch (error) {
        if (!(error instanceof Failure)) throw error;
        unasked.push(
          `koi cannot tell which addresses ${name} listens on: ${messageOf(error).replaceAll('\n', ': ')}`,
        );
      }
    }
  }
  return { listeners, unasked };
}

/**
 * Collects what the plan of `add-service` needs: the cluster's state, a draft of the service, and each host's
 * inventory. Changes no host. Throws if nobody leads, or a host that runs services does not answer.
 */
export async function surveyForService(
  executor: AddingExecutor,
  session: CommandRun,
  wish: ServiceArguments,
  options: SurveyOptions,
): Promise<AddingSurvey> {
  const seen = await survey(session, executor, options);
  const cluster = requireLeaderView(seen);
  requireReach(seen);
  const runners = runnersOf(seen, cluster);
  if (runners.length === 0) throw refused('no host runs koi-runner');
  const asked = await Promise.all(
    runners.map(async (host) => ({ host, catalog: await askCatalog(executor, host, wish.agent) })),
  );
  const names = runners.map(({ name }) => name);
  const wished = draftService(
    { ...wish, words: withFullNames(withVolumeHosts(wish, names), names) },
    asked.map(({ catalog }) => catalog),
  );
  const draft = withHolders(withFailureKeys(wished), runners);
  const hosts = runners.filter((host) => getsService(host, draft));
  requireFirstHost(hosts, draft);
  const answers = await Promise.allSettled(
    asked
      .filter(({ host }) => hosts.includes(host))
      .map(async ({ host, catalog }) => ({
        ...host,
        inventory: await askInventory(executor, host, questionFor(draft)),
        hasAgent: catalog.agent !== undefined,
        hasService: catalog.services.some(({ name }) => name === draft.name),
        address: cluster.runners.find(({ name }) => name === host.name)?.address ?? '',
      })),
  );
  const obstacles = new Obstacles();
  const targets = answers.flatMap((answer) =>
    answer.status === 'fulfilled' ? answer.value : (obstacles.add(answer.reason) ?? []),
  );
  obstacles.requireNone();
  return {
    draft,
    targets,
    ...(await listenersFor(executor, hosts, draft)),
    ...mastersAmong(targets, cluster, draft),
    residents: residentsOf(cluster, draft),
    awaitsRestart: (groupOf(cluster, draft.group)?.runners ?? []).some(({ services }) =>
      services.some(({ pendingRestart }) => pendingRestart !== ''),
    ),
    volume: await surveyVolume(executor, targets, cluster, draft),
    maintenance: cluster.maintenance,
    isDryRun: options.dryRun === true,
    via: seen.via,
    cluster,
    spared: runners.filter((host) => !hosts.includes(host)),
  };
}
