// Plans what makes a new host like the master before it gets the services: the same packages, no database of its own,
// and the files that the services name in `same`.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { withoutDifferences } from '@koi/lib/installation/scope';
import { textIn } from '@koi/lib/services/host-inventory';
import {
  type JoinedDatabase,
  type JoiningRequest,
  type NamedCluster,
  PackageSets,
} from '@koi/lib/services/joining-request';
import { hasAgent } from '@koi/lib/settings/setting-digests';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { askCatalog, askInventory } from '../adding/adding-work.ts';
import { DATABASE_KINDS } from '../adding/database-kinds.ts';
import { packagesUsedOn } from '../configuration/configuration-work.ts';
import { hasComparedFiles, installationRequest, scopesOn } from '../hosts/application-files.ts';
import { groupsIn, type Survey } from '../hosts/cluster-survey.ts';
import { answerFrom } from '../hosts/host-request.ts';
import type { Executor, Step } from '../hosts/host-work.ts';
import type { ServiceCopy } from '../hosts/service-copy.ts';
import { remark } from '../hosts/setup-steps.ts';
import type { Host } from '../hosts/shell-host.ts';
import { needsOfShipped, packagesFor } from '../own-host/needed-packages.ts';
import { joiningVolumeSteps } from './member-volumes.ts';
import { NO_OFFER, offerFor, type PackageOffer } from './package-offer.ts';

export interface JoiningOptions {
  readonly keepConfig?: boolean;
  /** False with --no-install. */
  readonly install?: boolean;
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

export interface JoiningSteps {
  /** These come before koi disables the units that the packages have started. */
  readonly packages: readonly Step[];
  readonly files: readonly Step[];
}

type Reported = ReturnType<typeof groupsIn>[number]['runners'][number]['services'];

/** The host whose packages and files are copied, with those of its services that the new host gets. */
interface Model {
  readonly master: Host;
  readonly services: Reported;
}

/** Returns the master of each group or, without one, the source of the services. */
function modelsFor(
  { config, source }: ServiceCopy,
  { members }: Survey,
  cluster: Cluster,
): readonly Model[] {
  return groupsIn(cluster).map(({ master: name, runners }) => {
    const master = members.find((one) => one.name === name) ?? source.host;
    const all = runners.find((one) => one.name === master.name)?.services ?? [];
    return { master, services: all.filter((one) => !config.runner.differs.includes(one.name)) };
  });
}

/** `clusters` has the PostgreSQL cluster of the service, unless the server's package creates it. */
interface ModelDatabase extends JoinedDatabase {
  readonly packages: readonly string[];
  readonly clusters: readonly NamedCluster[];
}

/** Returns the model's database services, each with the packages of its server and its extensions. */
async function databasesOf(executor: Executor, { master, services }: Model) {
  const found: ModelDatabase[] = [];
  for (const [agent, kind] of Object.entries(DATABASE_KINDS)) {
    const names = services
      .filter(({ digests = '' }) => hasAgent(digests, agent))
      .map(({ name }) => name);
    const installed =
      names.length === 0 ? [] : (await askCatalog(executor, master, agent)).services;
    for (const { name, written: settings } of installed.filter((one) => names.includes(one.name))) {
      const question = { kind: 'inventory', agent, settings, passwords: [] } as const;
      const { servers = [], installer } = await askInventory(executor, master, question);
      const server =
        servers.find(({ key }) => key === textIn(settings, 'cluster')) ??
        servers.find(({ isMarked }) => isMarked) ??
        servers[0];
      if (server === undefined) continue;
      const { key, version, port, isPgdg = false } = server;
      const packages = [
        ...kind.packages({ installer, key, version, isPgdg }).names,
        ...packagesFor(await needsOfShipped(agent), installer),
        ...(await packagesUsedOn(executor, master, name)),
      ];
      const hasClusters =
        kind.hasClusters && installer === 'apt-get' && !('configuration' in settings);
      const clusters = hasClusters && !key.endsWith('/main') ? [{ key, port }] : [];
      found.push({ agent, settings, key, packages, clusters });
    }
  }
  return found;
}

/** Compares the packages of the master and the new host, and returns those to install. */
async function offerOf(
  executor: Executor,
  { master, host }: { readonly master: Host; readonly host: Host },
  wanted: { readonly servers: readonly string[]; readonly applications: readonly string[] },
): Promise<PackageOffer> {
  if (wanted.servers.length + wanted.applications.length === 0) return NO_OFFER;
  const said = await executor.request(installationRequest(master, { kind: 'packages', ...wanted }));
  return offerFor(await executor.packages(host), answerFrom(master.name, said, PackageSets));
}

/**
 * Returns whether to install the offered packages. Throws if the user declines, or if the host lacks a package and
 * nobody can be asked. Without a terminal, a host that only has other versions keeps them.
 */
async function isAccepted(
  session: CommandRun,
  text: string,
  offer: PackageOffer,
  options: JoiningOptions,
) {
  if (offer.shown.length === 0) return false;
  if (options.yes || options.dryRun) return true;
  if (session.terminal.ask === undefined && !offer.isNeeded) return false;
  const risks = [
    `koi will install ${text}.`,
    'To add the host with only the packages that it already has, use --no-install.',
  ];
  await confirmByTyping(session, { word: 'install', needs: 'add-host', risks });
  return true;
}

function joiningStep(host: Host, body: JoiningRequest, title: string): Step {
  return { kind: 'prepare-host', host, body, title };
}

/** Returns the steps that give the new host the packages and files of one group's master. */
async function stepsFor(
  executor: Executor,
  session: CommandRun,
  { host, config }: ServiceCopy,
  model: Model,
  options: JoiningOptions,
): Promise<JoiningSteps> {
  const { master } = model;
  const named = model.services.filter(hasComparedFiles).map(({ name }) => name);
  const scopes = (named.length === 0 ? [] : await scopesOn(executor, master)).filter(
    ({ service }) => named.includes(service),
  );
  const found = await databasesOf(executor, model);
  const wanted = {
    servers: [...new Set(found.flatMap(({ packages }) => packages))],
    applications: scopes.flatMap(
      ({ service, scope }) => withoutDifferences(service, scope, config.runner.differs).packages,
    ),
  };
  const offer =
    options.install === false ? NO_OFFER : await offerOf(executor, { master, host }, wanted);
  const text = `these packages on ${host.name}, to match ${master.name}: ${offer.shown.join(', ')}`;
  const { servers, applications } = (await isAccepted(session, text, offer, options))
    ? offer
    : NO_OFFER;
  const about = {
    master: master.name,
    databases: found.map(({ agent, settings, key }) => ({ agent, settings, key })),
  };
  const install = (packages: PackageOffer['servers']) => {
    const names = packages.filter(({ role }) => role === 'named').map(({ name }) => name);
    const title = `installs ${names.join(', ')} on ${host.name}, to match ${master.name}`;
    return packages.length === 0 ? [] : [joiningStep(host, { ...about, packages }, title)];
  };
  const check = joiningStep(
    host,
    { ...about, packages: [] },
    `checks that ${host.name} has no database of its own`,
  );
  const creations = found
    .flatMap(({ clusters }) => clusters)
    .map((cluster) =>
      joiningStep(
        host,
        { ...about, packages: [], clusters: [cluster] },
        `creates the empty cluster ${cluster.key} on ${host.name}, if it is missing`,
      ),
    );
  const held = offer.held.map(({ name, version }) =>
    remark(
      `warning: ${host.name} keeps its version of ${name}, because upgrading that package needs a ` +
        `writable database. To upgrade to ${version} later, see guides/application-upgrades.md in the manual`,
    ),
  );
  return {
    packages: [
      ...held,
      ...(found.length === 0 ? [] : [check]),
      ...install(servers),
      ...install(applications),
      // An application's package may need the cluster `main` to run while it is installed.
      ...creations,
    ],
    files: scopes
      .filter(({ scope }) => scope.paths.length > 0 && !options.keepConfig)
      .map(({ service, scope }) => ({
        kind: 'copy-application',
        master,
        host,
        service,
        scope,
        title: `copies the files of ${service} from ${master.name} to ${host.name}`,
      })),
  };
}

/** Surveys the masters and the new host, asks whether to install packages, and returns the steps. */
export async function planJoining(
  executor: Executor,
  session: CommandRun,
  copy: ServiceCopy | undefined,
  seen: Survey,
  options: JoiningOptions,
): Promise<JoiningSteps> {
  const all: JoiningSteps[] = [];
  if (copy !== undefined && seen.cluster !== undefined)
    for (const model of modelsFor(copy, seen, seen.cluster))
      all.push(await stepsFor(executor, session, copy, model, options));
  const volumes =
    copy === undefined
      ? []
      : await joiningVolumeSteps(executor, seen, copy.host, copy.config.runner.differs);
  return {
    packages: all.flatMap(({ packages }) => packages),
    // The application's packages may have put files into a volume's directory, so its mount point comes last.
    files: [...all.flatMap(({ files }) => files), ...volumes],
  };
}
