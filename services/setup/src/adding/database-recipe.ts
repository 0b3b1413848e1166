// The recipe for PostgreSQL, MariaDB, MySQL and Redis.
import { isIP } from 'node:net';
import { basename } from 'node:path';
import { listIn, textIn, type Written } from '@koi/lib/services/host-inventory';
import { leavesClusterOpen, oldestMain } from '@koi/lib/settings/usual-cluster';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { type AddingStep, requestStep } from './adding-work.ts';
import type { DatabaseKind } from './database-kinds.ts';
import { type Goal, judgeHost, prepareHost, serverOn } from './database-targets.ts';
import { type Choice, chooseFirst, describeData } from './first-server.ts';
import { type Draft, withAgent } from './service-draft.ts';
import { newcomersOf, type Recipe, type Situation, type Target } from './service-recipe.ts';
import { textInForce } from './typed-settings.ts';

/** The settings by which a second service of the same agent gets a server of its own. */
const OF_ANOTHER_SERVER = ['cluster', 'configuration', 'data'];

const ALL_ADDRESSES = ['*', '0.0.0.0', '::'];

/** The key of the server that the settings name. Empty: they name none. */
function wantedKey({ draft: { agent, settings, existing }, usual, targets }: Situation): string {
  if (agent.name === 'redis') return basename(textIn(settings, 'program'));
  if (agent.name !== 'postgresql') return '';
  const cluster = textIn(settings, 'cluster');
  if (usual.inventory.installer !== 'apt-get') return cluster.replace(/\/.*/, '');
  if (cluster !== '' && !/^\d+\/\w[\w.-]*$/.test(cluster))
    throw misused(`cluster: must be a version and a name like 17/main, not ${cluster}`);
  if (existing === undefined) return cluster;
  const holders = leavesClusterOpen(settings) ? targets.filter(({ hasService }) => hasService) : [];
  const keys = holders.flatMap(({ inventory }) => inventory.servers ?? []).map(({ key }) => key);
  return oldestMain(keys) ?? textInForce(agent, settings, 'cluster');
}

function choose(situation: Situation, key: string): Choice {
  const { draft, targets, promoted, usual } = situation;
  const all = targets
    .flatMap((host) => (host.inventory.servers ?? []).map((server) => ({ host, server })))
    .filter(({ server }) => key === '' || server.key === key);
  const named = targets.find(({ name }) => name === textIn(draft.settings, 'first-host'));
  const holders = targets.filter(({ hasService }) => hasService);
  const holder = promoted ?? named ?? holders.find((host) => host === usual) ?? holders[0];
  // A Redis without keys may still have clients, which keep its password.
  const inUse = all.find(({ server }) => server.password !== undefined)?.host;
  if (!holder?.hasService) return chooseFirst(all, named, inUse ?? usual);
  return { first: holder, model: all.find(({ host }) => host === holder)?.server };
}

function goalOf(situation: Situation, kind: DatabaseKind): Goal {
  const { draft } = situation;
  const wanted = wantedKey(situation);
  const choice = choose(situation, wanted);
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

function requireOwnServer({ agent, settings, others, existing }: Draft): void {
  const [twin] = withAgent(others, agent.name);
  if (!twin || existing || OF_ANOTHER_SERVER.some((name) => name in settings)) return;
  throw refused(
    `the service ${twin.name} has the agent ${agent.name} already`,
    `if you mean that service, add --name ${twin.name}`,
    `a second server needs its own ${agent.name === 'postgresql' ? 'cluster' : 'configuration'}=`,
  );
}

function requireUsable({ kind, version, first, draft }: Goal, { maintenance }: Situation): void {
  if (version !== '' && version.localeCompare(kind.oldest, 'en', { numeric: true }) < 0) {
    throw refused(
      `${first.name} has ${kind.title} ${version}, and koi needs ${kind.oldest} or later`,
      'upgrade it first',
    );
  }
  // Redis has no first-host, so the master has to be chosen before the others get the service.
  if (maintenance && draft.agent.name === 'redis' && draft.existing === undefined)
    throw refused('Redis cannot be added in maintenance', 'type `koi-admin maintenance off`');
}

/** Another manager may run as long as koi starts nothing. Returns a remark then. */
function judgeManagers({ kind }: Goal, situation: Situation): readonly string[] {
  const managed = newcomersOf(situation).find(({ inventory }) => inventory.manager !== undefined);
  if (managed === undefined) return [];
  const cause = `${managed.inventory.manager} runs on ${managed.name}, and would manage the servers too`;
  const remedy = `stop it before koi takes over: see ${kind.guide} in the manual`;
  if (situation.maintenance || situation.isDryRun) return [`${cause}: ${remedy}`];
  throw refused(cause, remedy);
}

function foundSettings({ draft: { agent }, first, model, port }: Goal): Written {
  const found = { 'first-host': first.name, ...model?.settings, port: `${port}` };
  const isUsual = ([name, value]: [string, string]) =>
    name === 'port' && value === textInForce(agent, {}, name);
  return Object.fromEntries(Object.entries(found).filter((entry) => !isUsual(entry)));
}

function remarksOn(goal: Goal, others: readonly Target[]): readonly string[] {
  const { first, kind, version } = goal;
  const server = serverOn(first, goal);
  const title = `${kind.title} ${version}`.trim();
  if (server?.data !== 'own') return [`no host has data: ${first.name} starts an empty ${title}`];
  return [
    describeData({ host: first, server }),
    server.isRunning
      ? `its ${title} restarts once, under koi: clients are disconnected for some seconds`
      : `koi starts its ${title}`,
    ...postgresqlRemarks(goal),
    ...others.map((host) =>
      serverOn(host, goal)?.data === 'standby'
        ? `${host.name} keeps its data as a standby, and restarts once too`
        : `${host.name} gets a copy of ${first.name}`,
    ),
  ];
}

function postgresqlRemarks(goal: Goal): readonly string[] {
  const { first, draft } = goal;
  const { isLocalOnly, archives } = serverOn(first, goal) ?? {};
  const remarks = [
    isLocalOnly &&
      'it listens on localhost alone, and then also on the network: pg_hba.conf decides who may connect',
    archives &&
      'it archives its WAL: each host has to reach that archive, or its disk fills up after a takeover',
  ];
  return draft.agent.name === 'postgresql' ? remarks.filter((one) => typeof one === 'string') : [];
}

/** Before koi, a standby of PostgreSQL asks its primary with its own login. */
function isLatecomer(host: Target, goal: Goal): boolean {
  const server = serverOn(host, goal);
  if (goal.draft.agent.name !== 'postgresql' || server?.data !== 'standby') return false;
  return server.isParked === true || goal.model?.isRunning === false;
}

function redisSteps(goal: Goal, newcomers: readonly Target[], settings: Written): AddingStep[] {
  // A new standby may get the primary's `bind`.
  const isClosed = (host: Target) => serverOn(host, goal)?.isLocalOnly !== false;
  return newcomers
    .filter((host) => isClosed(host) || isClosed(goal.first))
    .map((host) => {
      const title = `lets Redis on ${host.name} listen on the network from its next start`;
      return requestStep(host, { kind: 'open-redis', settings }, title);
    });
}

/** Redis is the only database whose clients use the password of koi's file. */
function redisRemarks({ first, model, draft }: Goal, { targets }: Situation): readonly string[] {
  const file = textIn(draft.settings, 'password-file');
  const holders = targets.filter(({ inventory }) => file in inventory.passwords);
  if ('user' in draft.settings) {
    if (holders.length > 0) return [];
    throw refused(
      'koi cannot know the password of that user',
      `write it to ${file} on ${first.name}`,
    );
  }
  if (model?.data !== 'own') return [];
  if (model.password === undefined)
    return [`from then on its clients need the password in ${file}`];
  const other = holders.find(({ inventory }) => inventory.passwords[file] !== model.password);
  if (other === undefined) return [];
  throw refused(
    `${file} on ${other.name} has another password than requirepass on ${first.name}`,
    'remove that file, so that the clients keep their password',
  );
}

/** koi is READY all the same, since it does not know which addresses the clients use. */
function bindAdvice({ model, draft }: Goal, virtual: string): string | false {
  const { bind } = model ?? {};
  const isReached = (one: string) => [...ALL_ADDRESSES, virtual].includes(one.replace(/^-/, ''));
  if (bind === undefined || bind.some(isReached)) return false;
  const line = draft.agent.name === 'redis' ? 'bind * -::*' : 'bind-address = *';
  return (
    `The server listens only on ${bind.join(', ')}. For a virtual address, write \`${line}\` ` +
    'into its configuration on each host, and type `koi-admin restart`.'
  );
}

function clientsOf(goal: Goal, { targets }: Situation): Pick<Recipe, 'connection' | 'advice'> {
  const { draft, kind, port, model } = goal;
  const { agent, settings, others, group } = draft;
  const replicas = ['read-replicas', 'delayed-replicas'].flatMap((one) => listIn(settings, one));
  const hosts = targets
    .filter(({ name, config }) => config.runner.mode !== 'passive' && !replicas.includes(name))
    // If ssh needs the address, so do clients.
    .map(({ name, destination }) => (isIP(destination) === 0 ? name : destination));
  const [virtual] = withAgent(others, 'virtual-ip')
    .filter((service) => service.group === group)
    .flatMap(({ written }) => listIn(written, 'addresses'));
  const address = virtual?.replace(/\/.*/, '') ?? 'ADDRESS';
  const place = group === '' ? '' : ` --name ${group}-address --group ${group}`;
  const addition = `add-service virtual-ip address=ADDRESS/32${place}`;
  const advice = [
    agent.name === 'postgresql' &&
      'To admit clients, edit pg_hba.conf on the primary, and type `koi-setup copy-config`.',
    agent.name === 'redis' &&
      `The password is in ${textIn(settings, 'password-file')} on each host.`,
    agent.name !== 'postgresql' &&
      virtual === undefined &&
      `For an ADDRESS that follows the primary, type \`koi-setup ${addition}\`.`,
    bindAdvice(goal, address),
  ];
  return {
    connection: kind.connection({ hosts, address, port, databases: model?.databases ?? [] }),
    advice: advice.filter((text) => text !== false),
  };
}

export function databaseRecipe(situation: Situation, kind: DatabaseKind): Recipe {
  const { draft } = situation;
  requireOwnServer(draft);
  const goal = goalOf(situation, kind);
  const { first, port } = goal;
  const newcomers = newcomersOf(situation);
  requireUsable(goal, situation);
  const warnings = [
    ...judgeManagers(goal, situation),
    ...newcomers.flatMap((host) => judgeHost(host, goal)),
  ];
  const others = newcomers.filter((host) => host !== first);
  const found = foundSettings(goal);
  const isRedis = draft.agent.name === 'redis';
  const remarks = first.hasService
    ? []
    : [...remarksOn(goal, others), ...(isRedis ? redisRemarks(goal, situation) : [])];
  const hasData = (host: Target) => ['own', 'standby'].includes(serverOn(host, goal)?.data ?? '');
  return {
    first,
    found,
    remarks: [...remarks, ...warnings],
    preparation: newcomers.flatMap((host) => prepareHost(host, goal)),
    configuration: isRedis ? redisSteps(goal, newcomers, { ...found, ...draft.settings }) : [],
    database: {
      port,
      keepers: newcomers.filter(hasData),
      latecomers: others.filter((host) => isLatecomer(host, goal)),
    },
    ...clientsOf(goal, situation),
  };
}
