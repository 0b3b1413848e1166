// Plans `add-service`. All hosts are checked before the service goes live on any. Then it starts on the first host
// alone, so that the others get it only if it works, and so that no empty server can become the primary.

import { join } from 'node:path';
import { groupOption } from '@koi/lib/base/group-name';
import type { Duration } from '@koi/lib/base/time';
import type { DataCheck, NewService } from '@koi/lib/services/adding-request';
import { hiderOf } from '@koi/lib/services/check-secrets';
import type { Written } from '@koi/lib/services/host-inventory';
import { LOCAL_PREFIX } from '@koi/lib/settings/agent-folders';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { hasRole } from '@koi/lib/settings/shipped-agents';
import { refused } from '@koi/lib/terminal/command-failure';
import { supportFor } from '../agent-support.ts';
import type { NewStandby } from '../configuration/configuration-work.ts';
import { remark } from '../hosts/setup-steps.ts';
import { agentStagingDirectory } from '../own-host/staging.ts';
import {
  type AddingSurvey,
  canBeMaster,
  groupOf,
  holdsData,
  passwordFilesOf,
} from './adding-survey.ts';
import { failureOn } from './adding-waits.ts';
import { type AddingStep, type FirstPrimary, requestStep } from './adding-work.ts';
import { applicationRemarks } from './application-defaults.ts';
import { secretsInText, textWithoutChecks } from './check-privacy.ts';
import { DATABASE_KINDS } from './database-kinds.ts';
import { requireDescribed } from './described-service.ts';
import type { Obstacles } from './obstacles.ts';
import { requireSameKey, withSameKey } from './same-draft.ts';
import { pathOf, serviceTextOf } from './service-draft.ts';
import {
  installSteps,
  namesOf,
  newcomersOf,
  type Recipe,
  type Situation,
  type Target,
} from './service-recipe.ts';
import { requireSettledMaster } from './settled-master.ts';
import { requireFence, storageRemarks } from './storage-remarks.ts';

/** A copy may take days. The wait ends much earlier if nothing happens. */
const COPY_MAX: Duration = 7 * 86_400_000;
const READY_MAX: Duration = 120_000;

/** The number of electors that a failover needs. With fewer, the loss of one leaves no majority. */
const ELECTORS_MIN = 3;

/** Steps in stages. Services that are added together have the same stages. */
type Stages = readonly (readonly AddingStep[])[];

export interface AddingPlan
  extends Pick<Recipe, 'connection' | 'advice' | 'losses' | 'risks' | 'database' | 'unfinished'> {
  /** The host on which the service starts first. */
  readonly first: Target;
  readonly remarks: readonly string[];
  /** Steps that install or create what is missing. Afterwards the hosts are surveyed again, and the plan may change. */
  readonly preparation: readonly AddingStep[];
  /** The hosts whose configuration and packages are compared with the primary's. */
  readonly standbys: readonly (NewStandby & { readonly standby: Target })[];
  /**
   * The first host, if its server has data. Its configuration files are checked, since they may have changed since the
   * server's start, and koi has to restart it.
   */
  readonly restarted: FirstPrimary | undefined;
  /** This list of steps and the following three run in this order. `portTrial` and `checks` change nothing. */
  readonly portTrial: readonly AddingStep[];
  readonly configuration: readonly AddingStep[];
  readonly checks: readonly { readonly host: Target; readonly step: AddingStep }[];
  readonly start: Stages;
}

/** The survey, together with the decisions from which the steps are built. */
interface PlanContext extends AddingSurvey {
  readonly recipe: Recipe;
  /** The host on which the service starts first. */
  readonly first: Target;
  /** The hosts that do not have the service yet. */
  readonly newcomers: readonly Target[];
  readonly settings: Written;
  readonly service: NewService;
}

/**
 * Returns the recipe for an agent that has no special one. A local agent may have a first host, as koi's databases do.
 */
function usualRecipe(situation: Situation): Recipe {
  const { draft, targets, promoted, usual } = situation;
  const preparation = newcomersOf(situation).flatMap((host) => installSteps(host));
  if (!draft.agent.settings.some(({ name }) => name === 'first-host')) return { preparation };
  const named = targets.find(({ name }) => name === draft.settings['first-host']);
  const first = promoted ?? named ?? usual;
  return { preparation, first, found: { 'first-host': first.name } };
}

/** Returns the recipe for the service's agent. Throws all obstacles if there can be none. */
function recipeFor(situation: Situation, obstacles: Obstacles): Recipe {
  const { name } = situation.draft.agent;
  for (const host of newcomersOf(situation)) {
    const { obstacle } = host.inventory;
    if (obstacle !== undefined) obstacles.add(refused(`on ${host.name}: ${obstacle}`), host);
  }
  // A host with an obstacle may be the one with the data.
  if (hasRole(name, 'database', 'files')) obstacles.requireNone();
  const recipe = obstacles.try(() =>
    (supportFor(name).recipe ?? usualRecipe)(situation, obstacles),
  );
  if (recipe === undefined) throw obstacles.failure();
  return recipe;
}

/** Throws if the new service could not be promoted on its first host. */
function requireStart(work: PlanContext): void {
  const { draft, cluster, first, newcomers, recipe } = work;
  const group = groupOf(cluster, draft.group);
  if (newcomers.length === 0) return;
  if (group?.manual && !recipe.volume?.isDemoted) {
    const command = `koi-admin elect${groupOption(draft.group)}`;
    throw refused(
      'the master was demoted by hand, so koi is not electing a new one',
      `run \`${command}\` to resume elections`,
    );
  }
  // The agent would take the first host's data for those of a stray server. An address, a name or a timer has no data.
  const mayHaveData = draft.existing === undefined && !hasRole(draft.agent.name, 'address', 'job');
  if (mayHaveData && first.inventory.remembered.includes(draft.name)) {
    throw refused(
      `koi still has records of the data of an earlier service named ${draft.name}`,
      `if that service is gone for good, run \`koi-admin forget-service ${draft.name}\` on one of the hosts`,
      `or ${draft.described ? 'rename its directory' : 'use --name'} to give the new service a different name`,
    );
  }
  if (!first.hasService && !canBeMaster(first, draft))
    throw refused(
      `${first.name} must be the first master, but it cannot be, because it is passive or a read replica`,
    );
  requireSettledMaster(work, recipe, first);
}

/** Returns the steps that copy a local agent to the hosts that lack it. Throws if a host lacks a shipped agent. */
function agentSteps({ draft: { agent }, targets, newcomers }: PlanContext): readonly AddingStep[] {
  const from = targets.find(({ hasAgent }) => hasAgent);
  return newcomers
    .filter(({ hasAgent }) => !hasAgent)
    .flatMap((host) => {
      if (from === undefined || !agent.name.startsWith(LOCAL_PREFIX))
        throw refused(
          `the agent ${agent.name} is not installed on ${host.name}`,
          'upgrade koi on that host',
        );
      const stage = agentStagingDirectory(host.config);
      const title = `copies ${agent.folder} from ${from.name} to ${host.name}`;
      return [
        { kind: 'stage-agents', host, from, folders: [agent.folder], stage, title },
        { kind: 'take-agents', host, title: `installs the agent on ${host.name}` },
      ];
    });
}

/**
 * Returns the steps that give all hosts the same password file. A password is generated only if no host has one, so a
 * repeated command keeps it. Throws if the hosts have different ones.
 */
function passwordSteps(file: string, work: PlanContext): readonly AddingStep[] {
  const { draft, targets, newcomers, first, settings } = work;
  if (newcomers.length === 0) return [];
  const holders = targets.filter(({ inventory }) => file in inventory.passwords);
  const versions = [...Map.groupBy(holders, (host) => host.inventory.passwords[file]).values()];
  if (versions.length > 1) {
    throw refused(
      `${file} differs between ${versions.map(namesOf).join(' and ')}`,
      'delete the file on the hosts that have the wrong password',
    );
  }
  const [from = first] = holders;
  const request = { kind: 'make-password', file, agent: draft.agent.name, settings } as const;
  return [
    holders.length === 0
      ? requestStep(from, request, `generates the password file ${file} on ${from.name}`)
      : remark(`keeps the existing password in ${file}`),
    ...newcomers
      .filter((host) => host !== from && !holders.includes(host))
      .map((host): AddingStep => {
        const title = `copies it to ${host.name}`;
        return { kind: 'copy-passwords', host, from, files: [file], title };
      }),
  ];
}

/**
 * Returns the step that tests the service's port between the hosts. It is omitted once a host has the service, since
 * the test could take the port from its server.
 */
function portSteps({ recipe, targets, draft }: PlanContext): readonly AddingStep[] {
  const hosts = targets.filter((host) => host.address !== '' && holdsData(host, draft));
  const { port } = recipe.database ?? recipe;
  if (port === undefined || draft.existing !== undefined || hosts.length < 2) return [];
  const requests = hosts.map((host) => {
    const peers = hosts
      .filter((one) => one !== host)
      .map(({ name, address }) => ({ name, address }));
    return { host, request: { kind: 'try-port', port, address: host.address, peers } as const };
  });
  return [
    {
      kind: 'together',
      requests,
      title: `checks that the hosts can reach each other on port ${port}`,
    },
  ];
}

/** Returns the new standbys of a database. Those that keep their data also keep their configuration files. */
function standbysOf(work: PlanContext, keepsFiles: boolean): AddingPlan['standbys'] {
  const { recipe, first, newcomers, draft, service } = work;
  const { keepers } = recipe.database ?? {};
  if (keepers === undefined) return [];
  return newcomers
    .filter((host) => host !== first)
    .map((standby) => ({
      primary: first,
      standby,
      service: draft.name,
      serviceText: textWithoutChecks(service.text),
      keepsFiles: keepsFiles || keepers.includes(standby),
    }));
}

/** Returns the first host if koi will restart its server with existing data, otherwise undefined. */
function restartedOf({ recipe, first, draft, service }: PlanContext): FirstPrimary | undefined {
  if (!recipe.database?.keepers.includes(first)) return undefined;
  return { primary: first, service: draft.name, serviceText: textWithoutChecks(service.text) };
}

/** Returns the unconfigured hosts of `Recipe.blank`, each with the host whose configuration it gets. */
function blankHostsOf(
  { recipe, draft, service }: PlanContext,
  keepsFiles: boolean,
): readonly NewStandby[] {
  if (recipe.blank === undefined) return [];
  const { source: primary, hosts } = recipe.blank;
  const about = {
    primary,
    service: draft.name,
    serviceText: textWithoutChecks(service.text),
    keepsFiles,
  };
  return hosts.map((standby) => ({ ...about, standby }));
}

/** Chooses whether a host's check includes the agent's dry run, and how strictly its result is judged. */
function dataCheckOn(host: Target, { recipe, draft, maintenance }: PlanContext): DataCheck {
  if (recipe.tried?.includes(host)) return 'accepted';
  if (recipe.database === undefined || DATABASE_KINDS[draft.agent.name]?.startsOnMaster)
    return 'unasked';
  // The user then reads the result before anything starts, and the old cluster manager may still run.
  if (maintenance || host.inventory.manager !== undefined) return 'shown';
  if (recipe.database.latecomers.includes(host)) return 'unasked';
  return recipe.database.keepers.includes(host) ? 'kept' : 'accepted';
}

function checkRequest(data: DataCheck, { service, draft }: PlanContext) {
  const about = { agent: draft.agent.name, passwords: passwordFilesOf(draft) };
  return { kind: 'check', ...service, ...about, data } as const;
}

function checkStep(host: Target, work: PlanContext): AddingStep {
  const request = checkRequest(dataCheckOn(host, work), work);
  return requestStep(host, request, `checks the service on ${host.name}`);
}

/** Returns the data checks of those standbys that can be checked only once koi runs the first host's server. */
function lateCheckSteps(work: PlanContext): readonly AddingStep[] {
  const { recipe, first } = work;
  return (recipe.database?.latecomers ?? []).map((host) => {
    const title = `compares the data on ${host.name} with the data on ${first.name}`;
    return requestStep(host, checkRequest('kept', work), title);
  });
}

/**
 * Returns the steps that list the service in `runner.differs` on hosts that do not get it. Otherwise koi would warn
 * that they lack a service.
 */
function exclusionSteps({ spared, draft, via }: PlanContext): readonly AddingStep[] {
  return spared.flatMap((host): readonly AddingStep[] => {
    const { name, config } = host;
    const title = `records on ${name} that ${draft.name} is left out on purpose`;
    const note: AddingStep = { kind: 'write-without', host, services: [draft.name], title };
    return [
      ...(config.runner.differs.includes(draft.name) ? [] : [note]),
      { kind: 'reconfigure', host: via, name, title: `tells ${name} to reload its configuration` },
    ];
  });
}

/** Returns the steps that install the service on a host, make its runner read it, and clear an earlier failure. */
function startSteps(
  host: Target,
  { service, via, cluster, draft }: PlanContext,
): readonly AddingStep[] {
  const { name, hasService } = host;
  const { group } = draft;
  const hasFailed = failureOn(groupOf(cluster, group), name, draft.name) !== undefined;
  const title = `retries ${draft.name} on ${name}`;
  const place = requestStep(host, { kind: 'place', ...service }, `adds ${service.path} on ${name}`);
  return [
    ...(hasService ? [] : [place]),
    { kind: 'reconfigure', host: via, name, title: `tells ${name} to reload its services` },
    ...(hasFailed ? [{ kind: 'recover', host: via, name, group, title } as const] : []),
  ];
}

/**
 * Returns why these hosts can never provide a failover (too few electors or possible masters), or undefined if they
 * can.
 */
export function whyNoFailover({ targets, draft, cluster }: AddingSurvey): string | undefined {
  if (cluster.electors.length < ELECTORS_MIN) return 'there are fewer than three voting hosts';
  const eligible = targets.filter((host) => canBeMaster(host, draft));
  return eligible.length < 2 ? 'there is no second host that could take over' : undefined;
}

/**
 * Returns the steps that start the service on the first host, then on the others, and wait until koi is READY. The
 * first host becomes master if the group has no other service. In maintenance they only install the service.
 */
function liveSteps(work: PlanContext): Stages {
  const { draft, via, first, targets, newcomers, cluster, promoted, maintenance } = work;
  const { name: service, group } = draft;
  const others = targets.filter((host) => host !== first);
  const { steps: lateTakeover = [], fallback } = work.recipe.lateTakeover ?? {};
  if (maintenance)
    return [lateTakeover, [first, ...others].flatMap((host) => startSteps(host, work))];
  const names = targets.filter((host) => holdsData(host, draft)).map(({ name }) => name);
  const wait = { host: via, service, group, names };
  const view = groupOf(cluster, group);
  const isStarting = newcomers.length > 0 && promoted === undefined;
  const promote: AddingStep = {
    kind: 'promote',
    host: via,
    name: first.name,
    group,
    title: `makes ${first.name} master`,
  };
  const awaitPromotion: AddingStep = {
    ...wait,
    kind: 'await-promotion',
    names: [first.name],
    fallback,
    limit: COPY_MAX,
    title: `waits until ${service} is working on ${first.name}`,
    leaves: `so far the service is only on ${first.name}, and koi will retry it automatically`,
  };
  const awaitReady: AddingStep = {
    ...wait,
    kind: 'await-ready',
    limit: READY_MAX,
    title: 'waits until koi is READY',
    leaves: `${service} is running, but cannot fail over yet`,
  };
  const hasOtherMaster =
    view !== undefined && view.runners.length > 0 && view.master !== first.name;
  const { isDemoted = false, closing = [] } = work.recipe.volume ?? {};
  const leaves = 'the services stay stopped until this command has finished';
  // All hosts get a volume's service before the application starts again, so that none can run it without the volume.
  const resumption: Stages = [
    [first, ...others].flatMap((host) => startSteps(host, work)),
    [
      {
        ...wait,
        kind: 'await-start',
        names: [first.name],
        title: `waits until ${first.name} has started ${service}`,
        leaves,
      },
      { ...promote, title: `makes ${first.name} master, which starts the services again`, leaves },
      { ...awaitPromotion, leaves: `koi will retry ${service} automatically` },
    ],
  ];
  const beginning: Stages = [
    isStarting && hasOtherMaster ? [promote] : [],
    startSteps(first, work),
    isStarting ? [awaitPromotion] : [],
    [...lateCheckSteps(work), ...lateTakeover],
    others.flatMap((host) => startSteps(host, work)),
  ];
  if (work.recipe.unfinished !== undefined) {
    const title = `waits until all hosts have loaded ${service}`;
    return [...beginning, [{ ...wait, kind: 'await-loading', title }]];
  }
  return [
    ...(isDemoted ? resumption : beginning),
    closing,
    [
      {
        ...wait,
        kind: 'await-hosts',
        limit: COPY_MAX,
        title: `waits until all hosts have ${service}`,
      },
    ],
    whyNoFailover(work) === undefined ? [awaitReady] : [],
  ];
}

/** Returns the lines that show the new koi-service.yaml to the user. */
function fileRemarks({ service, first, draft, newcomers }: PlanContext): readonly string[] {
  if (newcomers.length === 0) return [`all hosts already have ${draft.name}`];
  const file = join(first.config.runner.servicesDirectory, service.path, SERVICE_FILE);
  const hide = hiderOf(secretsInText(service.text).credentials);
  const lines = hide(service.text).trimEnd().split('\n');
  return [`${file} for ${namesOf(newcomers)}:`, ...lines.map((line) => `  ${line}`)];
}

/**
 * Builds the plan of `add-service` from the survey, and records reasons to refuse in `obstacles`. The plan is safe only
 * if there are none. Throws if they allow no plan at all. `keepsFiles`: new standbys keep their own configuration.
 */
export function planService(
  seen: AddingSurvey,
  keepsFiles: boolean,
  obstacles: Obstacles,
): AddingPlan {
  const { draft } = seen;
  const recipe = recipeFor(seen, obstacles);
  const newcomers = newcomersOf(seen);
  const holder = seen.targets.find((host) => host.hasService && canBeMaster(host, draft));
  // A new group has its master on the first host that gets one of its services.
  const first =
    recipe.first ?? (groupOf(seen.cluster, draft.group) ? undefined : holder) ?? seen.usual;
  const settings = withSameKey({ ...recipe.found, ...draft.settings }, draft, first);
  const work: PlanContext = {
    ...seen,
    recipe,
    first,
    newcomers,
    settings,
    service: { path: pathOf(draft), text: serviceTextOf(draft, settings) },
  };
  obstacles.try(() => requireDescribed(seen, recipe));
  const { described } = draft;
  if (described) obstacles.try(() => requireSameKey(draft.name, described.settings, settings));
  obstacles.try(() => requireStart(work));
  if (newcomers.length > 0) obstacles.try(() => requireFence(seen));
  const standbys = standbysOf(work, keepsFiles);
  const configure = (standby: NewStandby): AddingStep => {
    const [to, from] = [standby.standby.name, standby.primary.name];
    const title = standby.keepsFiles
      ? `checks that ${to} has everything that the server on ${from} uses`
      : `copies the configuration from ${from} to ${to}`;
    return { kind: 'configure-standby', standby, title };
  };
  return {
    ...recipe,
    first,
    remarks: [...(recipe.remarks ?? []), ...applicationRemarks(draft), ...storageRemarks(seen)],
    preparation: recipe.preparation ?? [],
    standbys,
    restarted: restartedOf(work),
    portTrial: portSteps(work),
    configuration: [
      ...fileRemarks(work).map(remark),
      ...(obstacles.try(() => agentSteps(work)) ?? []),
      ...passwordFilesOf(draft).flatMap(
        (file) => obstacles.try(() => passwordSteps(file, work)) ?? [],
      ),
      ...standbys.map(configure),
      ...(recipe.configuration ?? []),
      ...blankHostsOf(work, keepsFiles).map(configure),
    ],
    checks: newcomers.map((host) => ({ host, step: checkStep(host, work) })),
    start: [exclusionSteps(work), recipe.takeover ?? [], ...liveSteps(work)],
  };
}
