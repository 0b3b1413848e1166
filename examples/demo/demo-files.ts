// Creates the demo's temporary directory: for each host a configuration, its services, and the settings for their
// scripts. The demo deletes the directory at the end.
import {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { quotePath } from '@koi/lib/base/quote-path';

/** The top directory of the checkout, in which users run the printed commands. */
export const checkout = fileURLToPath(new URL('../..', import.meta.url)).replace(/\/$/, '');

/** The demo's hosts, the preferred leader first. */
export const hostNames: readonly string[] = ['a', 'b', 'c'];

/** The demo's files and addresses. */
export interface DemoFiles {
  readonly directory: string;
  /** The configuration for koi-admin, with only the list of electors. */
  readonly adminFile: string;
  /** The port of the web service. */
  readonly webPort: number;
  /** The address of each host's web page: host:port. */
  readonly pages: ReadonlyMap<string, string>;
}

/** Makes the directory with all files. The caller must delete it. */
export async function makeDemoFiles(): Promise<DemoFiles> {
  const [webPort = 0, ...ports] = await freePorts(2 * hostNames.length + 1);
  const directory = mkdtempSync(join(tmpdir(), 'koi-demo-'));
  const addresses = new Map(hostNames.map((name, index) => [name, `127.0.0.1:${ports[index]}`]));
  const pagePorts = ports.slice(hostNames.length);
  const pages = new Map(hostNames.map((name, index) => [name, `127.0.0.1:${pagePorts[index]}`]));
  const list = electorList(basename(directory), addresses);
  const adminFile = join(directory, 'koi.yaml');
  writeFileSync(adminFile, list);
  for (const name of hostNames) {
    const host = join(directory, name);
    mkdirSync(join(host, 'elector'), { recursive: true });
    const services = join(host, 'services');
    cpSync(join(checkout, 'examples/demo/services'), services, { recursive: true });
    closeToOthers(services);
    writeFileSync(join(host, 'koi.yaml'), hostFile(host, name, list, pages.get(name)));
    writeFileSync(join(host, 'settings'), settings(host, webPort));
  }
  return { directory, adminFile, webPort, pages };
}

/** Removes other users' write permissions, which depend on git's umask. koi-runner would refuse such scripts. */
function closeToOthers(directory: string): void {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  for (const path of [directory, ...names.map((name) => join(directory, name))]) {
    chmodSync(path, statSync(path).mode & 0o755);
  }
}

/** The part of the configuration that is the same on all hosts. kill-host finds processes by the cluster's name. */
function electorList(cluster: string, addresses: ReadonlyMap<string, string>): string {
  const lines = [...addresses].map(([name, address], index) => {
    return `  - { name: ${name}, address: "${address}", priority: ${addresses.size - index} }`;
  });
  return `cluster: ${cluster}\nelectors:\n${lines.join('\n')}\n`;
}

/** One host's configuration. Real hosts need only `cluster` and `electors`, and have defaults for the rest. */
function hostFile(host: string, name: string, list: string, page = 'none'): string {
  return `# Host ${name} of the demo. It needs its own paths, because all hosts of the demo share one machine.
name: ${name}
${list}elector:
  stateDirectory: ${host}/elector
  socket: ${host}/elector.sock
runner:
  servicesDirectory: ${host}/services
  workingDirectory: ${host}/services
  stateDirectory: ${host}/run
  socket: ${host}/runner.sock
# The protocol times are the defaults. These times are short, so that the demo has no pauses.
timing: { status: 2s, initialPromotion: 2s }
notify: off
recovery: { delay: 5s }
http: { listen: "${page}" }
`;
}

/** The variables for the service scripts. koi-runner does not pass its own environment to scripts. */
function settings(host: string, webPort: number): string {
  const variables: readonly (readonly [string, string])[] = [
    ['run', join(host, 'run')],
    ['node', process.execPath],
    ['web', join(checkout, 'examples/demo/web-service.mjs')],
    ['port', String(webPort)],
  ];
  return variables.map(([name, value]) => `${name}=${quotePath(value)}\n`).join('');
}

/** Finds free loopback ports. All are held at the same time, so that no port is returned twice. */
async function freePorts(count: number): Promise<readonly number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  const ports = await Promise.all(
    servers.map(
      (server) =>
        new Promise<number>((resolve, reject) => {
          server.once('error', reject);
          server.once('listening', () => {
            const address = server.address();
            resolve(typeof address === 'object' && address !== null ? address.port : 0);
          });
        }),
    ),
  );
  await Promise.all(servers.map((server) => new Promise((closed) => server.close(closed))));
  return ports;
}
