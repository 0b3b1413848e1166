// Finds this host's server of Redis or Valkey. A running one may have keys that are in no file yet.
import { existsSync, readFileSync, statSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import {
  type AgentInventory,
  type FoundServer,
  textIn,
  type Written,
} from '@koi/lib/services/host-inventory';
import { becomeUser, call, findProgram } from '../own-host/local-programs.ts';
import { accountOf } from '../own-host/pack-passwords.ts';
import { guardedText } from './guarded-file.ts';
import { digestOfPassword } from './new-password.ts';
import {
  isLocalOnly,
  type RedisConf,
  readRedisConf,
  redisFileOf,
  redisOwnerOf,
  whyOtherPassword,
} from './redis-conf.ts';
import { listeningPorts, namesIn, runningAmong, sizesOf } from './server-facts.ts';

const USUAL_PROGRAM = 'redis-server';

/** A file without keys is shorter. */
const EMPTY_MAX = 4_096;

/** Without keys, a dump selects no database, and a log has no command. */
export function hasSavedKeys(directory: string, conf: RedisConf): boolean {
  const named = (setting: string, usual: string) =>
    join(directory, conf.get(setting)?.[0] ?? usual);
  const logs = named('appenddirname', 'appendonlydir');
  const files = [
    named('dbfilename', 'dump.rdb'),
    named('appendfilename', 'appendonly.aof'),
    ...namesIn(logs).flatMap((name) => (name.endsWith('.manifest') ? [] : join(logs, name))),
  ];
  return files.some((file) => {
    const stats = statSync(file, { throwIfNoEntry: false });
    if (!stats?.isFile()) return false;
    return stats.size > EMPTY_MAX || /\xfe.\xfb|(^|\n)\$/s.test(readFileSync(file, 'latin1'));
  });
}

type Memory = Pick<FoundServer, 'data' | 'contents' | 'obstacle'> & { readonly bytes?: number };

/** What a running server has. `passwords`: those that it may have. */
function askServer(
  login: readonly string[],
  passwords: readonly string[],
  conf: RedisConf,
): Memory {
  const ask = (password: string, ...command: readonly string[]) =>
    call(
      ['timeout', '10', ...login, ...command],
      password === '' ? {} : { env: { REDISCLI_AUTH: password } },
    ).out.trimEnd();
  for (const password of new Set(passwords)) {
    const info = ask(password, 'info');
    if (!/^role:/m.test(info)) continue;
    const keys = [...info.matchAll(/^db\d+:keys=(\d+)/gm)].reduce(
      (sum, [, n]) => sum + Number(n),
      0,
    );
    if (/^role:slave/m.test(info)) return { data: 'standby', contents: [] };
    if (keys === 0) return { data: 'empty', contents: [] };
    const points = ask(password, 'config', 'get', 'save');
    // CONFIG may be renamed.
    const hasNoPoints = points.startsWith('save')
      ? points === 'save'
      : conf.get('save')?.[0] === '';
    const savesNothing = /^aof_enabled:0/m.test(info) && hasNoPoints;
    return {
      data: 'own',
      contents: [keys === 1 ? 'one key' : `${keys} keys`],
      bytes: Number(/^used_memory_dataset:(\d+)/m.exec(info)?.[1] ?? 0),
      obstacle: savesNothing
        ? 'Redis saves nothing, so its restart would lose all keys: first type CONFIG SET save "3600 1" there'
        : undefined,
    };
  }
  const remedy = 'write its password to the password-file, and name its user= if it has ACLs';
  return {
    data: 'own',
    contents: ['unknown keys'],
    obstacle: `Redis does not answer koi: ${remedy}`,
  };
}

/** The options with which a client reaches the server. Undefined: nothing listens there. */
function placeOf(conf: RedisConf, directory: string, port: number): readonly string[] | undefined {
  const [socket = ''] = conf.get('unixsocket') ?? [];
  if (conf.get('port')?.[0] === '0' && socket !== '') {
    const path = resolve(directory, socket);
    return existsSync(path) ? ['-s', path] : undefined;
  }
  const address = conf.get('bind')?.find((one) => /^\d/.test(one)) ?? '127.0.0.1';
  return listeningPorts().includes(port) ? ['-h', address, '-p', `${port}`] : undefined;
}

function serverOf(written: Written, version: string): FoundServer {
  const program = textIn(written, 'program');
  const user = textIn(written, 'user');
  const passwordFile = textIn(written, 'password-file');
  const conf = readRedisConf(redisFileOf(written));
  const get = (name: string) => conf.get(name)?.[0] ?? '';
  const [stored = ''] = (guardedText(passwordFile) ?? '').split(/\r?\n/);
  const passwords = [get('requirepass'), stored].map((one) =>
    Buffer.from(one, 'latin1').toString(),
  );
  const password = stored || get('requirepass');
  const lockOut = whyOtherPassword(redisFileOf(written), { user, password, passwordFile });
  becomeUser(redisOwnerOf(written));
  const directory = resolve('/', get('dir'));
  const port = Number(get('port')) || 6379;
  const place = placeOf(conf, directory, port);
  const isRunning = place !== undefined && runningAmong([basename(program)]) !== undefined;
  const login = [
    program.replace(/server$/, 'cli'),
    ...(place ?? []),
    ...(user === '' ? [] : ['--user', user]),
  ];
  const saved: Memory = hasSavedKeys(directory, conf)
    ? { data: 'own', contents: ['saved keys'] }
    : { data: 'empty', contents: [] };
  const isReplica = ['replicaof', 'slaveof'].some((name) => !/^(no)?$/i.test(get(name)));
  const stopped: Memory = isReplica ? { data: 'standby', contents: [] } : saved;
  return {
    key: basename(program),
    version,
    directory,
    port,
    isRunning,
    databases: [],
    isMarked: false,
    ...sizesOf(directory),
    settings: program === USUAL_PROGRAM ? {} : { program },
    isLocalOnly: isLocalOnly(conf),
    bind: isLocalOnly(conf) ? undefined : conf.get('bind'),
    password: digestOfPassword(get('requirepass')),
    ...(isRunning ? askServer(login, passwords, conf) : stopped),
    ...(lockOut !== undefined && { obstacle: lockOut }),
    ...(get('cluster-enabled') === 'yes' && { obstacle: 'koi cannot manage a Redis Cluster' }),
  };
}

export function redisFindings(written: Written): AgentInventory {
  const named = textIn(written, 'program');
  // Valkey's packages may have Redis' programs as links, but not its user.
  const [program, second] = (named === '' ? [USUAL_PROGRAM, 'valkey-server'] : [named]).filter(
    (one) => findProgram(one) && accountOf('passwd', redisOwnerOf({ program: one })),
  );
  if (second !== undefined)
    return { obstacle: 'both Redis and Valkey are installed: name one with program=' };
  if (program === undefined) return { servers: [], versions: [] };
  const manager = runningAmong(['redis-sentinel', 'valkey-sentinel']);
  const version = /v=(\d+\.\d+)/.exec(call([program, '--version']).out)?.[1] ?? '';
  return { servers: [serverOf({ ...written, program }, version)], versions: [version], manager };
}
