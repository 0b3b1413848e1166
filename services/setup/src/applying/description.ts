// Reads and checks all files of a directory that describes a cluster. It asks no host.
import { existsSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { groupOfFolder } from '@koi/lib/base/group-name';
import { ConfigError } from '@koi/lib/config/config-error';
import { readConfigText } from '@koi/lib/config/config-file';
import { textIn, type Written } from '@koi/lib/services/host-inventory';
import { parseName } from '@koi/lib/services/service-entry';
import { agentFoldersOf } from '@koi/lib/settings/agent-folders';
import { readServiceFile, SERVICE_FILE } from '@koi/lib/settings/service-file';
import { refused } from '@koi/lib/terminal/command-failure';
import { secretsInText } from '../adding/check-privacy.ts';
import { parseWrittenSettings } from '../adding/own-inventory.ts';
import { readServices } from '../commands/copy-services.ts';
import { type Part, partsOf, strayLink } from '../hosts/tree-changes.ts';
import { serviceEntries } from '../own-host/service-entries.ts';
import { placeOf, type ServiceTree } from '../own-host/service-tree.ts';
import { CLUSTER_FILE, type ClusterFile, parseClusterFile } from './cluster-file.ts';

/** A service in a directory or on a host. */
export interface Service extends Part {
  readonly name: string;
  readonly group: string;
  readonly priority: number | undefined;
  /** The text of its koi-service.yaml. Empty: it has none. */
  readonly text: string;
  readonly written: Written;
  readonly agent: string;
}

export interface WantedService extends Service {
  /** The names of the settings that take effect only at a restart. */
  readonly restartSettings: readonly string[];
}

export interface Description extends ClusterFile {
  /** The path of the directory `services`. */
  readonly origin: string;
  /** False if that directory does not exist. The cluster then keeps its services. */
  readonly hasServices: boolean;
  readonly tree: ServiceTree;
  /** In the order in which they start. */
  readonly services: readonly WantedService[];
}

/** Returns the services in a tree, by their names. */
export function servicesOf(tree: ServiceTree): ReadonlyMap<string, Service> {
  const services = [...partsOf(tree)].filter(([, { isAgent }]) => !isAgent);
  return new Map(
    services.map(([name, part]) => {
      const file = part.files[SERVICE_FILE];
      const text = file?.kind === 'file' ? Buffer.from(file.base64, 'base64').toString() : '';
      const written = parseWrittenSettings(text);
      const group = groupOfFolder(basename(dirname(part.path))) ?? '';
      const { priority } = parseName(basename(part.path));
      return [
        name,
        { ...part, name, group, priority, text, written, agent: textIn(written, 'agent') },
      ];
    }),
  );
}

/** Git does not store who may read a file. So only a secret in it makes a file private, and never the user's umask. */
function withPlainModes(tree: ServiceTree): ServiceTree {
  const entries = Object.entries(tree).map(([path, file]) => {
    if (file.kind !== 'file') return [path, file];
    const text =
      basename(path) === SERVICE_FILE ? Buffer.from(file.base64, 'base64').toString() : '';
    return [path, { ...file, isPrivate: secretsInText(text).credentials.length > 0 }];
  });
  return Object.fromEntries(entries);
}

async function readCheckedTree(origin: string): Promise<ServiceTree> {
  const tree = withPlainModes(await readServices(origin));
  const stray = strayLink(tree, {});
  if (stray !== undefined)
    throw refused(
      `${placeOf(origin, stray)} is a symbolic link whose target would not be copied`,
      'replace the link with the file itself, or link to an absolute path that exists on all hosts',
    );
  const byName = Map.groupBy(serviceEntries(origin), ({ name }) => name);
  for (const [name, entries] of byName)
    if (entries.length > 1)
      throw refused(
        `${origin} has several services named ${name}: ${entries.map(({ path }) => path).join(', ')}`,
        'keep only one of them',
      );
  return tree;
}

async function checkedService(origin: string, service: Service): Promise<WantedService> {
  if (!(SERVICE_FILE in service.files)) return { ...service, restartSettings: [] };
  const file = join(placeOf(origin, service.path), SERVICE_FILE);
  const { restart = {} } = await readServiceFile(file, agentFoldersOf(origin));
  return { ...service, restartSettings: Object.keys(restart) };
}

/** Reads a directory with a cluster.yaml and services. Throws with the file, line and cause of a mistake. */
export async function readDescription(written: string): Promise<Description> {
  const [file, origin] = [resolve(written, CLUSTER_FILE), resolve(written, 'services')];
  if (!existsSync(file))
    throw refused(
      `${file} does not exist`,
      'name the directory that contains it. To write one for a running cluster, run `koi-setup export DIRECTORY`',
    );
  try {
    const cluster = parseClusterFile(await readConfigText(file), file);
    const hasServices = existsSync(origin);
    const tree = hasServices ? await readCheckedTree(origin) : {};
    const services = await Promise.all(
      [...servicesOf(tree).values()]
        .toSorted((one, other) => (one.priority ?? 100) - (other.priority ?? 100))
        .map((one) => checkedService(origin, one)),
    );
    return { ...cluster, origin, hasServices, tree, services };
  } catch (error) {
    throw error instanceof ConfigError ? refused(error.message) : error;
  }
}
