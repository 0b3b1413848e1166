// M17: lists the resources of a service: those that its agent's traits.yaml declares, and those that only code can
// find, such as a data directory in a server's configuration. koi does not know what a user's own scripts manage.
// The disk is asked one question at a time, so that one that hangs blocks only one of Node's threads.
import { isIPv6, SocketAddress } from 'node:net';
import { basename, join, resolve } from 'node:path';
import { escapeControlCharacters } from '../base/escape-control-characters.ts';
import { ConfigError } from '../config/config-error.ts';
import { agentNameOf, shippedAgents } from '../settings/agent-folders.ts';
import { type AgentTraits, type OwnedKind, readTraits } from '../settings/agent-traits.ts';
import { SERVICE_FILE } from '../settings/service-file.ts';
import { variableOf } from '../settings/setting.ts';
import { isShipped, type ShippedAgent } from '../settings/shipped-agents.ts';
import type { Resource } from './resource-clash.ts';
import { DISK, type Disk, serverOptionsIn, valueIn } from './server-files.ts';
import type { ScriptSettings } from './service-description.ts';
import type { FolderEntry } from './service-place.ts';
import { fullTimerName, fullUnitName } from './unit-name.ts';

const UNIT_DIRECTORIES = ['/etc/systemd/system', '/lib/systemd/system'];

/** The OCF agents that have nothing but a state file, which is named after the service. */
const OCF_DUMMIES = /\/(Dummy|Stateful|Delay)$/;

/** The file systems that several mounts can share. */
const SHARED_MOUNT = /^(fstype=(gfs2|ocfs2|btrfs)|options=.*\b(bind|subvol|ro\b).*)$/m;

interface Settings {
  /** Returns the value of a setting, or else its default. */
  readonly text: (name: string) => string;
  readonly list: (name: string) => readonly string[];
  /** The service's own directory. */
  readonly directory: string;
  readonly disk: Disk;
}

function resource(kind: Resource['kind'], setting: string, id: string, shown = id): Resource {
  return { kind, setting, id, shown: escapeControlCharacters(shown) };
}

function shareable(one: Resource): Resource {
  return { ...one, isShareable: true };
}

/** Returns the resource at a path, or none if the path is not absolute. */
async function atPath(kind: Resource['kind'], setting: string, path: string, disk: Disk) {
  if (!path.startsWith('/')) return [];
  return [resource(kind, setting, await disk.realPath(resolve(path)), path)];
}

async function configurationAt(path: string, disk: Disk) {
  return (await atPath('configuration', 'configuration', path, disk)).map(shareable);
}

/** Returns the first of these files that exists and is not empty, or else the first one. */
async function usualFile(files: readonly [string, ...string[]], disk: Disk): Promise<string> {
  for (const file of files) if ((await disk.text(file)) !== '') return file;
  return files[0];
}

/** Returns the resource for a unit. An alias, which is a link to another unit's file, counts as that unit. */
async function unitNamed(setting: string, written: string, disk: Disk): Promise<Resource> {
  const name = fullUnitName(written);
  for (const directory of UNIT_DIRECTORIES) {
    const target = basename(await disk.realPath(join(directory, name)));
    // A masked unit leads to /dev/null, and an instance to its template.
    const isAlias = target !== name && target === fullUnitName(target) && !target.includes('@.');
    if (isAlias) return resource('unit', setting, target);
  }
  return resource('unit', setting, name);
}

/** Returns the distribution's unit of a server, if the service has the distribution's configuration. */
async function usualUnit(name: string, { text, disk }: Settings) {
  return text('configuration') === '' ? [await unitNamed('configuration', name, disk)] : [];
}

function addressOf(setting: string, written: string, device: string): Resource {
  const [plain = ''] = written.split('/');
  const address = isIPv6(plain)
    ? new SocketAddress({ address: plain, family: 'ipv6' }).address
    : plain;
  // Each link has its own link-local addresses.
  return resource(
    'address',
    setting,
    address.startsWith('fe80:') ? `${address}%${device}` : address,
  );
}

async function ofPostgresql(settings: Settings) {
  const { text, disk } = settings;
  const cluster = text('cluster');
  const isDebian = (await disk.text('/etc/debian_version')) !== '';
  const configuration =
    text('configuration') || (isDebian ? `/etc/postgresql/${cluster}` : text('data'));
  const file = configuration && (await disk.text(join(configuration, 'postgresql.conf')));
  const usual = isDebian ? `/var/lib/postgresql/${cluster}` : '';
  const data = text('data') || valueIn(file, 'data_directory') || usual;
  const unit = `postgresql@${cluster.replace('/', '-')}`;
  return [
    ...(await atPath('data directory', 'data', data, disk)),
    ...(await configurationAt(configuration, disk)),
    ...(isDebian && text('data') === '' ? await usualUnit(unit, settings) : []),
  ];
}

async function ofMysqlFamily(settings: Settings, unit: string) {
  const { text, disk } = settings;
  const file =
    text('configuration') || (await usualFile(['/etc/mysql/my.cnf', '/etc/my.cnf'], disk));
  const usual = text('configuration') === '' && text('programs') === '' ? '/var/lib/mysql' : '';
  const data = valueIn(await serverOptionsIn(file, disk), 'datadir') || usual;
  return [
    ...(await atPath('data directory', 'configuration', data, disk)),
    ...(await configurationAt(file, disk)),
    ...(await usualUnit(unit, settings)),
  ];
}

/** Returns the resources of Redis. Several servers may share a directory, if their dumps have different names. */
async function ofRedis(settings: Settings) {
  const { text, disk } = settings;
  const program = basename(text('program'));
  const owner = program.replace(/-server$/, '');
  const usual = [`/etc/${owner}/${owner}.conf`, `/etc/${owner}.conf`] as const;
  const file = text('configuration') || (await usualFile(usual, disk));
  const lines = await disk.text(file);
  const dump = join(valueIn(lines, 'dir'), valueIn(lines, 'dbfilename') || 'dump.rdb');
  // An included file may name another dump.
  const isCertain = valueIn(lines, 'include') === '';
  return [
    ...(await configurationAt(file, disk)),
    ...(isCertain ? await atPath('data file', 'configuration', dump, disk) : []).map(shareable),
    ...(await usualUnit(program, settings)),
  ];
}

/** Returns a pooler's configuration, and its own port if no other pooler could listen on that too. */
async function ofPgbouncer({ text, disk }: Settings) {
  const lines = await disk.text(text('configuration'));
  const port = valueIn(lines, 'listen_port');
  const isEverywhere = ['*', '0.0.0.0'].includes(valueIn(lines, 'listen_addr'));
  const isExclusive = port !== '' && isEverywhere && valueIn(lines, 'so_reuseport') !== '1';
  return [
    ...(await atPath('configuration', 'configuration', text('configuration'), disk)),
    ...(isExclusive ? [resource('port', 'configuration', port)] : []),
  ];
}

/** Returns the name together with its server, since an internal and a public zone may have the same name. */
async function ofDns({ text }: Settings) {
  const name = text('name').toLowerCase().replace(/\.$/, '');
  const server = addressOf('server', text('server'), '').id;
  return [shareable(resource('DNS name', 'name', `${name} ${server} ${text('port')}`, name))];
}

/**
 * Returns the resources of a volume. Its port counts as shareable: a volume whose port is taken cannot connect, but its
 * master may have mounted it.
 */
async function ofDrbd({ text, disk }: Settings) {
  const mountPoints = await atPath('mount point', 'directory', text('directory'), disk);
  return [
    ...mountPoints.map((one) => ({ ...one, isMirrored: true })),
    resource('device', 'minor', `/dev/drbd${text('minor')}`),
    resource('volume', 'volume', text('volume')),
    shareable(resource('port', 'port', text('port'))),
  ];
}

/**
 * Returns the command as a resource. With another user, environment or working directory, it counts as a different one.
 */
async function ofCommand({ text, list, directory, disk }: Settings) {
  const real = async (path: string) => (path.startsWith('/') ? await disk.realPath(path) : path);
  const [program = '', ...words] = list('command');
  const hasOwnFiles = (await disk.names(directory)).some(
    (name) => !name.startsWith(SERVICE_FILE) && name !== 'disabled',
  );
  const place = await real(text('directory') || (hasOwnFiles ? directory : ''));
  const environment = await real(text('environment-file'));
  // A program may behave differently depending on its name, so only its directory is resolved.
  const file = join(await real(resolve('/', program, '..')), basename(program));
  const id = JSON.stringify([file, words, text('user') || 'root', place, environment]);
  return [shareable(resource('command', 'command', id, ''))];
}

async function ofOcf({ text, list, disk }: Settings) {
  const agent = text('resource-agent');
  const lines = [...list('parameters'), ...(await disk.text(text('parameters-file'))).split('\n')];
  const parameters = lines.filter((line) => /^\w/.test(line)).toSorted();
  const value = (name: string) =>
    parameters.find((line) => line.startsWith(`${name}=`))?.slice(name.length + 1) ?? '';
  const at = (kind: Resource['kind'], name: string) =>
    atPath(kind, 'parameters', value(name), disk);
  const address = value('ip') || value('ipv6addr');
  if (/\/(IPaddr2?|IPv6addr)$/.test(agent) && address !== '')
    return [addressOf('parameters', address, value('nic'))];
  if (agent.endsWith('/Filesystem')) {
    const isDisk = value('device').startsWith('/dev/') && !SHARED_MOUNT.test(parameters.join('\n'));
    return [
      ...(await at('mount point', 'directory')),
      ...(isDisk ? await at('device', 'device') : []),
    ];
  }
  if (OCF_DUMMIES.test(agent) && value('state') === '') return [];
  const id = JSON.stringify([agent, parameters, parameters.length > 0 || text('parameters-file')]);
  return [
    ...(await at('data directory', agent.endsWith('/pgsql') ? 'pgdata' : 'datadir')),
    shareable(resource('resource agent and parameters', 'parameters', id, '')),
  ];
}

/** Finds the resources that traits.yaml cannot describe. */
const UNDECLARED: Readonly<
  Record<ShippedAgent, ((settings: Settings) => Promise<readonly Resource[]>) | undefined>
> = {
  postgresql: ofPostgresql,
  mariadb: (settings) => ofMysqlFamily(settings, 'mariadb'),
  mysql: (settings) => ofMysqlFamily(settings, 'mysql'),
  redis: ofRedis,
  pgbouncer: ofPgbouncer,
  'systemd-unit': undefined,
  'systemd-timer': async ({ text, disk }) => [
    await unitNamed('unit', fullTimerName(text('unit')), disk),
  ],
  'virtual-ip': undefined,
  dns: ofDns,
  files: undefined,
  drbd: ofDrbd,
  command: ofCommand,
  ocf: ofOcf,
};

/** The last valid value of `owns`, by the agent's directory. */
const lastOwns = new Map<string, AgentTraits['owns']>();

/**
 * Reads what an agent owns. While its files have a mistake, the last valid value stays, so that a refused service does
 * not start. The reading of the service's directory reports that mistake.
 */
async function ownsOf(settings: ScriptSettings): Promise<AgentTraits['owns']> {
  const agent = agentNameOf(settings);
  // The runner's record may name the directory of an installation that has been replaced since.
  const folder = isShipped(agent) ? join(shippedAgents(), agent) : settings.agent;
  const known = lastOwns.get(folder);
  // The traits of a shipped agent change only together with this program.
  if (known !== undefined && isShipped(agent)) return known;
  try {
    lastOwns.set(folder, (await readTraits(folder)).owns);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
  }
  return lastOwns.get(folder) ?? {};
}

async function ownedBy(kind: OwnedKind, setting: string, value: string, { text, disk }: Settings) {
  if (kind === 'port') return [resource(kind, setting, value)];
  if (kind === 'address') return [addressOf(setting, value, text('interface'))];
  if (kind === 'unit') return [await unitNamed(setting, value, disk)];
  return await atPath(kind, setting, value, disk);
}

async function declaredIn(
  owns: AgentTraits['owns'],
  settings: Settings,
): Promise<readonly Resource[]> {
  const resources: Resource[] = [];
  for (const [setting, kind] of Object.entries(owns)) {
    for (const value of settings.list(setting))
      resources.push(...(await ownedBy(kind, setting, value, settings)));
  }
  return resources;
}

/** Returns what a service manages, with the defaults of its settings. Its name comes first. */
export async function resourcesOf(
  { name, place }: Pick<FolderEntry, 'name' | 'place'>,
  disk = DISK,
): Promise<readonly Resource[]> {
  const own = resource('name', '', name);
  if (place.kind !== 'directory' || !place.settings?.agent) return [own];
  const { directory, settings } = place;
  const text = (key: string) => settings.variables[variableOf({ name: key })] ?? '';
  const list = (key: string) => text(key).split('\n').filter(Boolean);
  const values = { text, list, directory, disk };
  const agent = agentNameOf(settings);
  const found = (isShipped(agent) && (await UNDECLARED[agent]?.(values))) || [];
  const all = [...(await declaredIn(await ownsOf(settings), values)), ...found];
  // Only the first clash is reported, and one of data directories matters most.
  const isData = ({ kind }: Resource) => kind === 'data directory';
  return [own, ...all.filter(isData), ...all.filter((one) => !isData(one))];
}
