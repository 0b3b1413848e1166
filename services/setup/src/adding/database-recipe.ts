// The recipe for PostgreSQL, MariaDB, MySQL and Redis.

import { isIP } from 'node:net';
import { basename } from 'node:path';
import { groupOption } from '@koi/lib/base/group-name';
import { type FoundServer, listIn, textIn, type Written } from '@koi/lib/services/host-inventory';
import { leavesClusterOpen, oldestMain } from '@koi/lib/settings/usual-cluster';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { startRemarks } from '../configuration/start-remarks.ts';
import { openRisks } from './accepted-risks.ts';
import { canBeMaster } from './adding-survey.ts';
import {
  type Listener,
  listenAdviceFor,
  requireListeners,
  restartAdvice,
  servesDatabases,
  withoutPrefix,
} from './address-listeners.ts';
import type { DatabaseKind } from './database-kinds.ts';
import {
  checkDatabaseHost,
  keepsData,
  lossesOn,
  prepareHost,
  requireSameFamily,
  serverOn,
  type WantedServer,
} from './database-targets.ts';
import {
  chooseFirst,
  describeData,
  type FirstServerChoice,
  type HostServer,
  hasUserData,
} from './first-server.ts';
import type { Obstacles } from './obstacles.ts';
import { type Draft, withAgent } from './service-draft.ts';
import {
  namesOf,
  newcomersOf,
  type Recipe,
  type Situation,
  type Target,
} from './service-recipe.ts';
import { textInForce } from './typed-settings.ts';

/** The settings by which a second service of the same agent gets a server of its own. */
const OF_ANOTHER_SERVER = ['cluster', 'configuration', 'data'];

/** The key of the server that the settings name. Empty: they name none. */
function wantedKey(
  { draft: { agent, settings, existing }, usual, targets }: Situation,
  kind: DatabaseKind,
): string {
  if (!kind.hasClusters) return basename(textIn(settings, 'program'));
  const cluster = textIn(settings, 'cluster');
  if (usual.inventory.installer !== 'apt-get') return cluster.replace(/\/.*/, '');
  if (cluster !== '' && !/^\d+\/\w[\w.-]*$/.test(cluster))
    throw misused(`cluster: must be a version and a name like 17/main, not ${cluster}`);
  if (existing === undefined) return cluster;
  const holders = leavesClusterOpen(settings) ? targets.filter(({ hasService }) => hasService) : [];
  const keys = holders.flatMap(({ inventory }) => inventory.servers ?? []).map(({ key }) => key);
  return oldestMain(keys) ?? textInForce(agent, settings, 'cluster');
}

/** Returns the host that should come first if no server has data. An application may use an empty server too. */
function hostInUse(situation: Situation, all: readonly HostServer[]): Target {
  const { draft, targets, usual, residents, firstHost } = situation;
  const having = (holds: (server: FoundServer) => boolean) =>
    [usual, ...targets].find(
      (one) =>
        canBeMaster(one, draft) && all.some(({ host, server }) => host === one && holds(server)),
    );
  const installed = having(({ isRunning }) => isRunning) ?? having(() => true);
  return (
    targets.find(({ name }) => name === firstHost) ??
    // A Redis without keys may still have clients, which keep its password.
    having(({ password }) => password !== undefined) ??
    (residents.length === 0 ? installed : undefined) ??
    usual
  );
}

/** Chooses the first host and its server. A host that has the service already keeps that role. */
function choose(situation: Situation, key: string, kind: DatabaseKind): FirstServerChoice {
  const { draft, targets, promoted, usual } = situation;
  const all = targets
    .flatMap((host) => (host.inventory.servers ?? []).map((server) => ({ host, server })))
    .filter(({ server }) => key === '' || server.key === key);
  const named = targets.find(({ name }) => name === textIn(draft.settings, 'first-host'));
  const holders = targets.filter(({ hasService }) => hasService);
  const holder = promoted ?? named ?? holders.find((host) => host === usual) ?? holders[0];
  if (!holder?.hasService) return chooseFirst(all, named, hostInUse(situation, all), kind);
  return { first: holder, model: all.find(({ host }) => host === holder)?.server };
}

/** Decides which server all hosts should have: its first host, key, version and port. */
function goalOf(situation: Situation, kind: DatabaseKind): WantedServer {
  const { draft } = situation;
  const wanted = wantedKey(situation, kind);
  const choice = choose(situation, wanted, kind);
  const { model } = choice;
  const isDecided = 'port' in draft.settings || draft.existing !== undefined || !model;
  return {
    ...choice,
    draft,
    kind,
    key: model?.key ?? wanted,
    version: model?.version ?? /^\d*/.exec(wanted)?.[0] ?? '',
    port: isDecided ? Number(textInForce(draft.agent, draft.settings, 'port')) : model.port,
  };
}

/** Throws if the new service would manage the same server as an existing service. */
function requireOwnServer({ agent, settings, others, existing }: Draft, kind: DatabaseKind): void {
  const [twin] = withAgent(others, agent.name);
  if (!twin || existing || OF_ANOTHER_SERVER.some((name) => name in settings)) return;
  throw refused(
    `the service ${twin.name} already uses the agent ${agent.name}`,
    `if you mean that service, add --name ${twin.name}`,
    `to add a second server, give it its own ${kind.hasClusters ? 'cluster' : 'configuration'}= setting`,
  );
}

/** Throws if the database's version is too old, or if maintenance prevents adding it. */
function requireUsable(
  { kind, version, first, draft }: WantedServer,
  { maintenance }: Situation,
): void {
  if (version !== '' && version.localeCompare(kind.oldest, 'en', { numeric: true }) < 0) {
    throw refused(
      `${first.name} has ${kind.title} ${version}, and koi needs ${kind.oldest} or later`,
      'upgrade it first',
    );
  }
  // Without first-host, the master has to be chosen before the others get the service.
  if (maintenance && kind.startsOnMaster && draft.existing === undefined)
    throw refused(
      `${kind.title} cannot be added while maintenance is on`,
      'run `koi-admin maintenance off` first',
    );
}

/**
 * Throws if another cluster manager runs on a host. In maintenance or a dry run koi starts nothing, so it only returns
 * a remark.
 */
function judgeManagers({ kind }: WantedServer, situation: Situation): readonly string[] {
  const managed = newcomersOf(situation).filter(({ inventory }) => inventory.manager !== undefined);
  if (managed.length === 0) return [];
  const cause =
    `${managed[0]?.inventory.manager} is running on ${namesOf(managed)}, ` +
    'and would manage the same servers as koi';
  const remedy = `stop it before koi takes over: see ${kind.guide} in the manual`;
  if (situation.maintenance || situation.isDryRun) return [`${cause}: ${remedy}`];
  throw refused(cause, remedy);
}

/** Returns the settings that follow from the first host's server. The default port is omitted. */
function foundSettings({ draft: { agent }, first, model, port }: WantedServer): Written {
  const found = { 'first-host': first.name, ...model?.settings, port: `${port}` };
  const isUsual = ([name, value]: [string, string]) =>
    name === 'port' && value === textInForce(agent, {}, name);
  return Object.fromEntries(Object.entries(found).filter((entry) => !isUsual(entry)));
}

/** Returns remarks on what will happen to each host's server and data. */
function remarksOn(goal: WantedServer, others: readonly Target[]): readonly string[] {
  const { first, kind, version } = goal;
  const server = serverOn(first, goal);
  const title = `${kind.title} ${version}`.trim();
  if (server?.data !== 'own')
    return [`no host has any data, so ${first.name} starts with an empty ${title}`];
  return [
    describeData({ host: first, server }),
    server.isRunning
      ? `${title} restarts once, under koi's control, and clients are disconnected for a few seconds`
      : `koi starts ${title} on that host`,
    server.isLocalOnly &&
      `it listens on localhost only, and will also listen on ${first.address || "the host's address"} ` +
        'and on the virtual addresses that are meant for it, but nowhere else',
    server.archives &&
      'it archives its WAL: every host must be able to reach that archive, ' +
        'or its disk will fill up after it takes over',
    ...others.map((host) => fateOf(host, goal)),
  ].filter((one) => typeof one === 'string');
}

/** Returns what speaks for the first host, and how to choose the master instead if no data would be lost. */
function choiceOf(
  { first, model, kind, draft }: WantedServer,
  { usual }: Situation,
): Pick<Recipe, 'whyFirst' | 'otherwise'> {
  if (model !== undefined && hasUserData(model))
    return { whyFirst: `the data of ${kind.title} are on ${first.name}` };
  if (draft.existing !== undefined) return {};
  return { otherwise: `to start with the server on ${usual.name}, use first-host=${usual.name}` };
}

function fateOf(host: Target, goal: WantedServer): string {
  return serverOn(host, goal)?.data === 'standby'
    ? `${host.name} keeps its data as a standby, and also restarts once`
    : `${host.name} becomes a standby, with a copy of the data on ${goal.first.name}`;
}

/** Whether the host has a standby that can compare its data only once koi runs the first host's server. */
function isLatecomer(host: Target, goal: WantedServer): boolean {
  const server = serverOn(host, goal);
  if (!goal.kind.asksItsPrimary || server?.data !== 'standby') return false;
  return server.isParked === true || goal.model?.isRunning === false;
}

/**
 * Returns a remark if clients will need a password from now on. Throws if a user's password is unknown, or a password
 * file contradicts the server's.
 */
function passwordRemarks(
  { first, model, draft, kind }: WantedServer,
  { targets }: Situation,
): readonly string[] {
  if (!kind.sharesPassword) return [];
  const file = textIn(draft.settings, 'password-file');
  const holders = targets.filter(({ inventory }) => file in inventory.passwords);
  if ('user' in draft.settings) {
    if (holders.length > 0) return [];
    throw refused(
      "koi does not know that user's password",
      `put the password in ${file} on ${first.name}`,
    );
  }
  if (model?.data !== 'own') return [];
  if (model.password === undefined) return [`after that, its clients need the password in ${file}`];
  const other = holders.find(({ inventory }) => inventory.passwords[file] !== model.password);
  if (other === undefined) return [];
  throw refused(
    `the password in ${file} on ${other.name} differs from requirepass on ${first.name}`,
    'delete that file, so that the clients can keep using their password',
  );
}

function listenersAmong(hosts: readonly Target[], goal: WantedServer): readonly Listener[] {
  return hosts.flatMap((host) => {
    const server = serverOn(host, goal);
    return server === undefined ? [] : { host: host.name, kind: goal.kind, server };
  });
}

/** Returns the settings of each virtual address in the service's group. */
function addressesFor({ others, group }: Draft): readonly Written[] {
  const services = withAgent(others, 'virtual-ip').filter((service) => service.group === group);
  return services.map(({ written }) => written);
}

/** Returns the connection string and the advice that the command prints at its end. */
function clientsOf(
  goal: WantedServer,
  { targets }: Situation,
): Pick<Recipe, 'connection' | 'advice'> {
  const { draft, kind, port, model } = goal;
  const { settings, group } = draft;
  const eligible = targets.filter((host) => canBeMaster(host, draft));
  const hosts = eligible
    // If ssh needs the address, so do clients.
    .map(({ name, destination }) => (isIP(destination) === 0 ? name : destination));
  const [virtual] = addressesFor(draft)
    .filter((written) => !model?.isLocalOnly || servesDatabases(written, draft))
    .flatMap((written) => listIn(written, 'addresses'));
  const address = withoutPrefix(virtual ?? 'ADDRESS');
  const place = group === '' ? '' : ` --name ${group}-address --group ${group}`;
  const addition = `add-service virtual-ip address=ADDRESS/32 for-databases=true${place}`;
  const edits = listenAdviceFor(listenersAmong(eligible, goal), [address]);
  // A new standby may get the primary's line, with its own address.
  const copies = eligible.filter((host) => !host.hasService && !keepsData(host, goal));
  const isCopied =
    copies.length > 0 && listenAdviceFor(listenersAmong([goal.first], goal), [address]).length > 0;
  const advice = [
    kind.accessFile &&
      `To let clients connect, edit ${kind.accessFile} on the primary, and run \`koi-setup copy-config\`.`,
    kind.sharesPassword && `The password is in ${textIn(settings, 'password-file')} on each host.`,
    !kind.findsPrimary &&
      virtual === undefined &&
      `If clients on other machines need an ADDRESS for this database, run \`koi-setup ${addition}\`.`,
    ...restartAdvice([...edits, ...(isCopied ? [`Do the same on ${namesOf(copies)}`] : [])], draft),
    'Cron jobs and timers do not move with the primary. Install them on every host, ' +
      `in the form \`koi-admin is-master${groupOption(group)} && COMMAND\`.`,
  ];
  return {
    connection: kind.connection({ hosts, address, port, databases: model?.databases ?? [] }),
    advice: advice.filter((text) => typeof text === 'string'),
  };
}

/**
 * Returns the part of the `add-service` plan that is specific to a database: the host whose data count, the settings
 * found there, and what each host has to install. Reasons to refuse are recorded in `obstacles`, or thrown if they
 * allow no plan.
 */
export function databaseRecipe(
  situation: Situation,
  kind: DatabaseKind,
  obstacles: Obstacles,
): Recipe {
  const { draft } = situation;
  requireOwnServer(draft, kind);
  const goal = goalOf(situation, kind);
  const { first, port } = goal;
  const newcomers = newcomersOf(situation);
  requireUsable(goal, situation);
  for (const host of newcomers) requireSameFamily(host, goal);
  const startOn = (host: Target) => ({ name: host.name, server: serverOn(host, goal) });
  const warnings = [
    ...(obstacles.try(() => judgeManagers(goal, situation)) ?? []),
    ...newcomers.flatMap((host) => checkDatabaseHost(host, goal, obstacles)),
    ...newcomers.flatMap((host) => startRemarks(startOn(host), startOn(first))),
  ];
  const listeners = listenersAmong(
    newcomers.filter((host) => canBeMaster(host, draft)),
    goal,
  );
  for (const address of addressesFor(draft))
    obstacles.try(() => requireListeners(listeners, address, draft, false));
  const others = newcomers.filter((host) => host !== first);
  const found = foundSettings(goal);
  const remarks = first.hasService
    ? []
    : [
        ...remarksOn(goal, others),
        ...(obstacles.try(() => passwordRemarks(goal, situation)) ?? []),
      ];
  const preparations = newcomers.map((host) => obstacles.try(() => prepareHost(host, goal), host));
  return {
    first,
    ...choiceOf(goal, situation),
    found,
    remarks: [...remarks, ...warnings],
    losses: newcomers.flatMap((host) => lossesOn(host, goal, situation.targets)),
    preparation: preparations.flatMap((steps) => steps ?? []),
    risks: openRisks(serverOn(first, goal)?.risks ?? [], draft),
    database: {
      port,
      hasUserData: goal.model !== undefined && hasUserData(goal.model),
      keepers: newcomers.filter((host) => keepsData(host, goal)),
      serverless: newcomers.filter(
        (host) => !serverOn(host, goal) || !host.inventory.versions?.includes(goal.version),
      ),
      latecomers: others.filter((host) => isLatecomer(host, goal)),
    },
    ...clientsOf(goal, situation),
  };
}
