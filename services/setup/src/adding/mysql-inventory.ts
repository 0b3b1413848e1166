// Finds this host's server of MariaDB or MySQL, as its own program reads the configuration.
import { statSync } from 'node:fs';
import { join } from 'node:path';
import {
  type AgentInventory,
  type FoundServer,
  textIn,
  type Written,
} from '@koi/lib/services/host-inventory';
import { becomeUser, call, findProgram } from '../own-host/local-programs.ts';
import { listeningPorts, namesIn, runningAmong, sizesOf, textOf } from './server-facts.ts';

const OF_THE_SERVER = /^(koi\..*|#.*|\..*|mysql|sys|performance_schema|lost\+found)$/;

const UNCOPIED = ['*-bin.[0-9]*', 'binlog.[0-9]*'];

/** The programs by which MariaDB is copied, and their packages. */
const MARIADB_TOOLS = { 'mariadb-backup': 'mariadb-backup', openssl: 'openssl' };

/** What the files in a data directory are. Some installations create an empty database `test`. */
export function mysqlDataIn(
  directory: string,
): Pick<FoundServer, 'data' | 'databases' | 'isMarked'> {
  const names = namesIn(directory);
  const inside = (name: string) => join(directory, name);
  const databases = names
    .filter((name) => !OF_THE_SERVER.test(name))
    .filter((name) => statSync(inside(name), { throwIfNoEntry: false })?.isDirectory())
    .filter((name) => name !== 'test' || namesIn(inside(name)).some((file) => file !== 'db.opt'));
  // MySQL keeps its source in a table. But without one, it has at most one relay log.
  const isReplica =
    textOf(inside('master.info')) !== '' ||
    names.some(
      (name) => /relay.*\.index$/.test(name) && textOf(inside(name)).trim().includes('\n'),
    );
  const unfilled = names.includes('mysql') ? 'empty' : 'none';
  const filled = databases.length > 0 ? 'own' : unfilled;
  return {
    data: isReplica ? 'standby' : filled,
    databases: databases.map((name) => ({ name, owner: '' })),
    isMarked: names.includes('koi.role'),
  };
}

export function mysqlFindings(agent: string, written: Written): AgentInventory {
  const programs = textIn(written, 'programs');
  const lacked = Object.entries(MARIADB_TOOLS).filter(([program]) => !findProgram(program));
  const packages = agent === 'mariadb' ? lacked.map(([, name]) => name) : [];
  const program = ['mariadbd', 'mysqld']
    .map((name) => findProgram(join(programs, name)))
    .find(Boolean);
  if (program === undefined || !becomeUser('mysql')) return { servers: [], versions: [], packages };
  const banner = call([program, '--no-defaults', '--version']).out;
  const installed = banner.includes('MariaDB') ? 'mariadb' : 'mysql';
  if (installed !== agent)
    return { obstacle: `${program} is for the agent ${installed}, not ${agent}` };
  const configuration = textIn(written, 'configuration');
  const command = [
    program,
    ...(configuration === '' ? [] : [`--defaults-file=${configuration}`]),
    '--verbose',
    '--help',
  ];
  const help = call(command).out;
  const option = (name: string) => new RegExp(`^${name} +(.*)$`, 'm').exec(help)?.[1] ?? '';
  const directory = option('datadir').replace(/\/+$/, '');
  if (directory === '')
    return { obstacle: `the server refuses its configuration: \`${command.join(' ')}\` shows why` };
  const version = /Ver (\d+\.\d+)/.exec(banner)?.[1] ?? '';
  const port = Number(option('port')) || 3306;
  const files = mysqlDataIn(directory);
  const hasProcess = runningAmong(['mariadbd', 'mysqld']) !== undefined;
  const isGalera = option('wsrep-on') === 'TRUE';
  const bind = option('bind-address');
  const server: FoundServer = {
    key: agent,
    version,
    directory,
    port,
    isRunning:
      hasProcess && (listeningPorts().includes(port) || option('skip-networking') === 'TRUE'),
    ...files,
    contents: files.databases.map(({ name }) => `the database ${name}`),
    ...sizesOf(directory, UNCOPIED),
    settings: {},
    // As in the agent's start-server.ts.
    bind: ['', '(No default value)', '127.0.0.1'].includes(bind) ? undefined : bind.split(','),
    obstacle: isGalera
      ? 'the server is part of a Galera cluster: turn wsrep_on off first'
      : undefined,
  };
  return { servers: [server], versions: [version], packages };
}
