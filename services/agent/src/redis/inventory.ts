// The part of Redis and Valkey in `add-service`. A running server may have keys and users that are in no file.
import { existsSync } from 'node:fs';
import { userInfo } from 'node:os';
import { basename, resolve } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { AgentInventory, FoundServer } from '@koi/lib/services/host-inventory';
import {
  digestOfPassword,
  type InventoryAnswer,
  type InventoryRequest,
} from '@koi/lib/services/inventory-request';
import { countNetworkAddresses } from '../core/rules/differences.ts';
import { sizesOf } from '../io/found-data.ts';
import { mayAccess } from '../io/owned-files.ts';
import { outputOf } from '../io/programs.ts';
import { processesNamed } from '../io/server-processes.ts';
import { within } from '../io/waiting.ts';
import { type Configuration, configurationIn, decoded } from './configuration.ts';
import { FILE_NAMES } from './core/disk-data.ts';
import { usageIn } from './core/info.ts';
import type { Endpoint, ServerSettings } from './core/snapshot.ts';
import { usersIn } from './core/user-differences.ts';
import { diskDataOf } from './data-files.ts';
import { filedUsers, whyOtherPassword } from './filed-users.ts';
import { serverSettingsIn } from './instance.ts';
import { ignoreErrorReply, RedisConnection, socketDriverFor, unansweredBy } from './session.ts';

const ANSWER_MAX: Duration = 10_000;

type Contents = Pick<FoundServer, 'data' | 'contents' | 'obstacle' | 'losses'> & {
  readonly bytes?: number;
};

function lineOf({ lines }: Configuration, name: string) {
  return lines.findLast((line) => line.name === name);
}

/**
 * Returns the addresses in `bind`, without the `-` that makes one optional. Undefined if it is not set: the server
 * listens on all.
 */
function boundBy(configuration: Configuration): readonly string[] | undefined {
  return lineOf(configuration, 'bind')?.values.map((address) => address.replace(/^-/, ''));
}

function isLocalOnly(configuration: Configuration): boolean {
  return countNetworkAddresses(boundBy(configuration) ?? ['*']) === 0;
}

/**
 * Returns the warning that clients of a server without a password will be locked out. Empty if the configuration has an
 * aclfile or defines the user `default`, since koi's `requirepass` has no effect then.
 */
function lostAccess({ configuration, passwordFile }: ServerSettings): readonly string[] {
  const { aclFile, hashes } = filedUsers(configuration);
  if (aclFile !== '' || hashes.has('default')) return [];
  const remedy =
    `clients will be locked out until they use the password in ${passwordFile}, ` +
    'which you can write there beforehand';
  return [`the server has no password, so koi will set one: ${remedy}`];
}

/**
 * Returns a warning for each user or password that exists only in memory, and that a restart would lose. `list` is the
 * answer to ACL LIST.
 */
function lostUsers({ configuration }: ServerSettings, list: unknown): readonly string[] {
  const { aclFile, hashes } = filedUsers(configuration);
  const lost = [...usersIn(Array.isArray(list) ? list.map(String) : [])].filter(
    ([name, { passwords }]) => {
      const filed = hashes.get(name);
      const isFiled = filed && passwords.every((one) => one === 'nopass' || filed.includes(one));
      return name !== 'default' && !isFiled;
    },
  );
  const remedy =
    aclFile === '' ? `write its line from ACL LIST into ${configuration}` : 'run ACL SAVE';
  return lost.map(
    ([name]) =>
      `the restart will discard the user ${name} or its password, which is not saved in any file: ` +
      `to keep it, ${remedy}`,
  );
}

async function askServer(
  connection: RedisConnection,
  settings: ServerSettings,
  configuration: Configuration,
): Promise<Contents> {
  await connection.connect();
  const isOpen = (await connection.send('INFO', 'server').catch(ignoreErrorReply)) !== undefined;
  // A wrong password changes nothing. If both are wrong, the next command fails.
  for (const password of new Set([configuration.get('requirepass'), settings.password]))
    if (password) await connection.logIn({ user: settings.user, password }).catch(ignoreErrorReply);
  const { source, keys, writesAof } = await connection.ask();
  const users = lostUsers(settings, await connection.send('ACL', 'LIST').catch(ignoreErrorReply));
  if (source !== undefined) return { data: 'standby', contents: [], losses: users };
  const { clients, bytes } = usageIn(`${await connection.send('INFO')}`);
  const count = [...keys.values()].reduce((sum, one) => sum + one, 0n);
  // A queue may have no keys at this moment. One of the clients is koi.
  const isUsed = count > 0n || clients > 1;
  const losses = [...(isOpen && isUsed ? lostAccess(settings) : []), ...users];
  if (count === 0n) return { data: 'empty', contents: [], losses };
  const savesNothing =
    !writesAof && ((await connection.config()) ?? configuration).get('save') === '';
  return {
    data: 'own',
    contents: [count === 1n ? 'one key' : `${count} keys`],
    bytes,
    losses,
    obstacle: savesNothing
      ? 'Redis is not saving its data, so restarting it would lose all keys: ' +
        'first run CONFIG SET save "3600 1" on it'
      : undefined,
  };
}

/** Asks the running server what data it has. Undefined if no server runs at the endpoint. */
async function contentsInMemory(
  endpoint: Endpoint,
  settings: ServerSettings,
  configuration: Configuration,
): Promise<Contents | undefined> {
  using connection = new RedisConnection(socketDriverFor(endpoint, () => {}));
  try {
    return await within(ANSWER_MAX, askServer(connection, settings, configuration));
  } catch (error) {
    const { silence } = unansweredBy(error);
    // A server that was killed leaves its socket behind.
    if (silence === 'closed' && endpoint.port === 0) return undefined;
    const remedy =
      silence === 'denied'
        ? 'write its password to the password-file, and also set user= if it has ACLs'
        : 'its log may show the cause';
    const obstacle = `koi cannot query Redis (${messageOf(error)}): ${remedy}`;
    return { data: 'own', contents: ['an unknown number of keys'], obstacle };
  }
}

function contentsOnDisk(settings: ServerSettings, configuration: Configuration): Contents {
  const isReplica = ['replicaof', 'slaveof'].some(
    (name) => !/^(no one)?$/i.test(configuration.get(name) ?? ''),
  );
  if (isReplica) return { data: 'standby', contents: [] };
  const { dump, aof } = diskDataOf(configuration, undefined);
  if (!dump.hasData && !aof.hasData) return { data: 'empty', contents: [] };
  const losses = configuration.get('requirepass') ? [] : lostAccess(settings);
  return { data: 'own', contents: ['saved keys'], losses };
}

/** Returns the server's configured address or socket, or undefined if nothing listens there. */
function endpointOf(configuration: Configuration, port: number, ports: readonly number[]) {
  const socket = configuration.get('unixsocket');
  if (configuration.get('port') === '0' && socket) {
    const address = resolve(configuration.directory, socket);
    return existsSync(address) ? { address, port: 0 } : undefined;
  }
  const address = lineOf(configuration, 'bind')?.values.find((one) => /^\d/.test(one));
  return ports.includes(port) ? { address: address ?? '127.0.0.1', port } : undefined;
}

/**
 * Returns a message if the configuration or the data directory is unreadable, otherwise undefined. Unreadable files may
 * have keys.
 */
function whyUnreadable(file: string, directory: string): string | undefined {
  const { username } = userInfo();
  if (!mayAccess(file, 'read'))
    return `${username} cannot read ${file}: check that it exists, and check its owner and mode`;
  if (mayAccess(directory, 'read')) return undefined;
  return `${username} cannot read ${directory}: run install -d -m 750 -o ${username} -g ${username} ${directory}`;
}

async function findServer(
  settings: ServerSettings,
  configuration: Configuration,
  ports: readonly number[],
): Promise<AgentInventory> {
  const { program, configuration: file } = settings;
  const { directory, get } = configuration;
  const obstacle = whyUnreadable(file, directory);
  if (obstacle !== undefined) return { obstacle };
  const version = /v=(\d+\.\d+)/.exec(await outputOf(program, ['--version']))?.[1] ?? '';
  const port = Number(get('port')) || 6379;
  const hasProcess = processesNamed([basename(program)]).length > 0;
  const endpoint = hasProcess ? endpointOf(configuration, port, ports) : undefined;
  const memory = endpoint && (await contentsInMemory(endpoint, settings, configuration));
  const password = settings.password || (get('requirepass') ?? '');
  const obstacles = [
    get('cluster-enabled') === 'yes' && 'koi cannot manage a Redis Cluster',
    whyOtherPassword(file, { ...settings, password }),
    memory?.obstacle,
  ];
  const server: FoundServer = {
    key: basename(program),
    version,
    directory,
    dataNames: Object.entries(FILE_NAMES).map(([name, usual]) => get(name) ?? usual),
    port,
    isRunning: memory !== undefined,
    databases: [],
    isMarked: false,
    ...(await sizesOf(directory)),
    settings: program === 'redis-server' ? {} : { program },
    isLocalOnly: isLocalOnly(configuration),
    bind: isLocalOnly(configuration) ? undefined : boundBy(configuration),
    bindPlace: decoded(lineOf(configuration, 'bind')?.place ?? file),
    password: digestOfPassword(lineOf(configuration, 'requirepass')?.values[0]),
    ...(memory ?? contentsOnDisk(settings, configuration)),
    obstacle: obstacles.filter(Boolean).join('\n') || undefined,
  };
  return { servers: [server], versions: [version] };
}

/**
 * Answers a request of `koi-setup add-service`. The step `secrets` returns the configured password. Any other step
 * describes the installed server and its data.
 */
export async function answerInventory({
  step,
  service,
  password,
  ports,
}: InventoryRequest): Promise<InventoryAnswer> {
  const settings = serverSettingsIn(service.settings, password);
  const configuration = configurationIn(settings.configuration);
  if (step === 'secrets')
    return { password: lineOf(configuration, 'requirepass')?.values[0] ?? '' };
  return { found: await findServer(settings, configuration, ports) };
}
