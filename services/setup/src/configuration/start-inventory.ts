// Finds the environment variables and limits with which a server starts without koi, and those that koi does not carry
// over. It reports only their names.
import { globSync, readdirSync, readFileSync, readlinkSync, realpathSync } from 'node:fs';
import type { CopiedService } from '@koi/lib/services/configuration-copy';
import { type FoundServer, textIn } from '@koi/lib/services/host-inventory';
import { propertiesIn, unitVariables } from '@koi/lib/services/unit-variables';
import { ownerOf } from '../own-host/agent-program.ts';
import { tryProgram } from '../own-host/local-programs.ts';
import { guardedText } from './guarded-file.ts';
import { compareStartEnvironment, type RunningStart, type UnitStart } from './start-remarks.ts';

const SERVER_NAME = /^Name:\s+(postgres|postmaster|mariadbd|mysqld|(redis|valkey)-server)$/m;

/**
 * Returns the result of `read`, or undefined if it throws. A process may end, or a file may be unreadable, and a remark
 * is no reason to fail.
 */
function orNothing<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** Returns the possible names of the package's systemd unit for a server, as in the agents' root steps. */
function usualUnits(
  service: CopiedService,
  { key, isPgdg }: Pick<FoundServer, 'key' | 'isPgdg'>,
): readonly string[] {
  if (service.agent === 'mariadb') return ['mariadb'];
  if (service.agent === 'mysql') return ['mysql', 'mysqld'];
  const { name } = ownerOf(service);
  if (service.agent === 'redis') return [`${name}-server`, name];
  if (/^\d+\/[\w.-]+$/.test(key)) return [`postgresql@${key.replace('/', '-')}`];
  return [isPgdg ? `postgresql-${Number(key)}` : 'postgresql'];
}

/** Returns a unit's text and environment, or undefined if systemd has not loaded it. */
function unitStart(unit: string): UnitStart | undefined {
  const shown = tryProgram(['systemctl', 'show', '--', unit]).out;
  const property = (name: string) => propertiesIn(shown, name)[0] ?? '';
  if (property('LoadState') !== 'loaded') return undefined;
  const files = propertiesIn(shown, 'EnvironmentFiles')
    .flatMap((entry) => globSync(entry.replace(/ \(\S+\)$/, '')).toSorted())
    .map((file) => orNothing(() => guardedText(file)) ?? '');
  const common = tryProgram(['systemctl', 'show', '--property=Environment']).out;
  const isCleared = unit.startsWith('postgresql') && property('User') !== 'postgres';
  return {
    name: property('Id'),
    text: tryProgram(['systemctl', 'cat', '--', unit]).out,
    variables: isCleared ? {} : unitVariables(`${common}\n${shown}`, files),
  };
}

/**
 * Returns the unit and the variable names of process `id` if it is the main process of the server in `directory`,
 * otherwise undefined. The database's user has reported that directory, so only that user's processes count.
 */
function runningStart(id: string, directory: string, user: number): RunningStart | undefined {
  const read = (file: string, of = id) => readFileSync(`/proc/${of}/${file}`, 'utf8');
  const status = read('status');
  if (!SERVER_NAME.test(status) || !status.includes(`\nUid:\t${user}\t`)) return undefined;
  if (readlinkSync(`/proc/${id}/cwd`) !== realpathSync(directory)) return undefined;
  if (SERVER_NAME.test(read('status', /^PPid:\s+(\d+)/m.exec(status)?.[1]))) return undefined;
  // Redis overwrites its variables with its title.
  const entries = /^Name:.*-server$/m.test(status) ? [] : read('environ').split('\0');
  return {
    unit: /\/([^/\n]+\.service)$/m.exec(read('cgroup'))?.[1],
    names: entries.flatMap((entry) => /^(\w+)=./s.exec(entry)?.[1] ?? []),
  };
}

/**
 * Returns the server with the names of the environment variables and limits that it gets from its unit and files, and
 * with what it would lose when koi starts it.
 */
export function withStartEnvironment(service: CopiedService, server: FoundServer): FoundServer {
  const { uid } = ownerOf(service);
  const ids = server.isRunning && !server.isMarked ? readdirSync('/proc').filter(Number) : [];
  const [running] = ids.flatMap(
    (id) => orNothing(() => runningStart(id, server.directory, uid)) ?? [],
  );
  const [unit] = usualUnits(service, server).flatMap((name) => unitStart(name) ?? []);
  // With another configuration, the usual unit may belong to another server.
  const isOwn = textIn(service.settings, 'configuration') === '' || running?.unit === unit?.name;
  return {
    ...server,
    ...compareStartEnvironment(server.variables ?? [], isOwn ? unit : undefined, running),
  };
}

/** Returns the path of the file `environment` if the service has a PostgreSQL cluster of Debian's. */
function environmentFileOf({ agent, settings }: CopiedService): string | undefined {
  const cluster = textIn(settings, 'cluster');
  if (agent !== 'postgresql' || !cluster.includes('/')) return undefined;
  return `${textIn(settings, 'configuration') || `/etc/postgresql/${cluster}`}/environment`;
}

/** Returns the names of the variables, and the limits as `LimitNOFILE=`, that koi gives a service's server. */
export function startNamesOf(service: CopiedService): string[] {
  if (service.agent === 'pgbouncer') return [];
  const file = environmentFileOf(service);
  const text =
    file && orNothing(() => guardedText(file) ?? guardedText('/etc/postgresql-common/environment'));
  const key = textIn(service.settings, 'cluster');
  const usual = new Set([true, false].flatMap((isPgdg) => usualUnits(service, { key, isPgdg })));
  // With another configuration, the usual unit may belong to another server.
  const [unit] =
    textIn(service.settings, 'configuration') === ''
      ? [...usual].flatMap((name) => unitStart(name) ?? [])
      : [];
  const filed = text?.match(/(?<=^[ \t]*)\w+/gm) ?? [];
  const { variables = [], limits = [] } = compareStartEnvironment(filed, unit, undefined);
  return [...variables, ...limits];
}

/** Returns notes on the primary's variables and limits (`wanted`) that this host's server lacks. */
export function startNotes(service: CopiedService, wanted: readonly string[]): readonly string[] {
  const own = startNamesOf(service);
  const placeOf = (name: string) =>
    (!name.endsWith('=') && environmentFileOf(service)) ||
    "a drop-in for the package's systemd unit";
  const lacking = Map.groupBy(
    wanted.filter((name) => !own.includes(name)),
    placeOf,
  );
  return [...lacking].map(
    ([place, names]) =>
      `does not set ${names.join(', ')}, but the primary does: ` +
      `add the same settings to ${place}, and run \`koi-admin restart HOST\``,
  );
}
