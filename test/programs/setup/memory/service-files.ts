// The services of hosts in memory. A file's text is a word that says how it behaves.
import type { ServiceTree } from '../../../../services/setup/src/own-host/service-tree.ts';
import { AGENTS, type MemoryHost, SERVICES } from './memory-host.ts';

/** The service that replicates its data. Its settings name PASSWORD. */
export const DATABASE = 'db';

export const PASSWORD = '/etc/koi/db.password';

/** The configuration file of the database's server. */
export const SERVER_CONFIG = '/etc/db.conf';

/** The service that names the local agent of the same name. That agent has the same files as a service. */
export const LOCAL = 'counter';

/** The files that each service has. */
export const SERVICE_FILES = ['koi-service.yaml', 'start'];

/** A file that `koi-admin check-config` refuses. */
export const INVALID = 'invalid';

/** A file that passes the check, and makes its service fail. */
export const CRASHING = 'crashing';

/** A file with which a service runs, but fails a check. */
export const DOUBTFUL = 'status: { fall: 99 }\n';

export function servicesIn({ disk }: MemoryHost, directory = SERVICES): readonly string[] {
  return disk.derive(directory, () => [
    ...new Set(disk.list(directory).map((path) => path.replace(/\/.*/, ''))),
  ]);
}

export function treeOn({ disk }: MemoryHost, directory = SERVICES): ServiceTree {
  const fileAt = (path: string) =>
    ({
      kind: 'file',
      base64: btoa(disk.read(path)),
      isExecutable: false,
      isPrivate: false,
    }) as const;
  return Object.fromEntries(
    disk.list(directory).map((path) => [`services/${path}`, fileAt(`${directory}/${path}`)]),
  );
}

export function putService(host: MemoryHost, directory: string, name: string, text: string): void {
  for (const file of SERVICE_FILES) host.disk.store(`${directory}/${name}/${file}`, text);
}

export function textsOf(host: MemoryHost, name: string, directory = SERVICES): readonly string[] {
  return SERVICE_FILES.map((file) => host.disk.read(`${directory}/${name}/${file}`));
}

export function crashingOn(host: MemoryHost): readonly string[] {
  return host.disk.derive(crashingOn, () =>
    servicesIn(host).filter((name) => textsOf(host, name).includes(CRASHING)),
  );
}

function isFlawed(text: string): boolean {
  return text === '' || text === INVALID;
}

/** Why the services in a directory cannot work. Undefined if they are whole. */
export function flawIn(
  host: MemoryHost,
  directory = SERVICES,
  agents = AGENTS,
): string | undefined {
  const names = servicesIn(host, directory);
  const flawed = names.find((name) => textsOf(host, name, directory).some(isFlawed));
  if (flawed !== undefined) return `a file of ${flawed} is missing, empty or invalid`;
  if (names.includes(LOCAL) && textsOf(host, LOCAL, agents).some(isFlawed))
    return `a file of the agent ${LOCAL} is missing, empty or invalid`;
  const lacksPassword = names.includes(DATABASE) && host.disk.read(PASSWORD) === '';
  return lacksPassword ? `${PASSWORD} is missing or empty` : undefined;
}
