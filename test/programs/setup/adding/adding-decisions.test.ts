// What `add-service` decides for the hosts that it finds, and what it refuses before it has changed anything.

import type { FoundServer } from '@koi/lib/services/host-inventory';
import test from 'ava';
import type { AddingOptions } from '../../../../services/setup/src/adding/add-service.ts';
import { Moments, quietSession } from '../memory/interruptions.ts';
import {
  AddingWorld,
  type HostSketch,
  MIB,
  SHOP,
  type Sketch,
  server,
  withServers,
} from './adding-world.ts';
import { addService, tryAdding } from './memory-adding.ts';

interface Row extends Omit<Sketch, 'hosts'> {
  readonly title: string;
  readonly a?: HostSketch;
  readonly b?: HostSketch;
  readonly c?: HostSketch;
  /** By default `postgresql`. */
  readonly line?: string;
  readonly options?: AddingOptions;
  readonly says: RegExp;
  readonly omits?: RegExp;
}

const EMPTY = withServers(server());
const FILLED = withServers(server(SHOP));
const STANDBY = withServers(server({ data: 'standby' }));
const PASSFILE = '/etc/koi/postgresql.pass';
const POSTGRESQL = {
  '50-postgresql': `agent: postgresql\nfirst-host: a\npassfile: ${PASSFILE}\ndelay: 2h\n`,
};
const RUNNING = { ...withServers(server({ ...SHOP, isMarked: true })), services: POSTGRESQL };
const ADDRESS = { '60-address': 'agent: virtual-ip\ninterface: eth0\naddresses: 192.0.2.10/32\n' };
const APPLICATIONS = { runner: { mode: 'passive', differs: ['postgresql'] } };
const RED_HAT = { installer: 'dnf' } as const;

function other(key: string, version: string, port: number, changes: Partial<FoundServer> = {}) {
  return withServers(
    server({ key, version, port, directory: `/var/lib/${key}`, settings: {}, ...changes }),
  );
}

const mariadb = (changes?: Partial<FoundServer>) => other('mariadb', '10.11', 3306, changes);
const redis = (changes?: Partial<FoundServer>) =>
  other('redis-server', '7.0', 6379, { isLocalOnly: true, ...changes });
const network = (name: string, last: number) => ({
  interfaces: { lo: ['127.0.0.1/8'], [name]: [`192.0.2.${last}/24`] },
});
const NETWORK = { a: network('eth0', 1), b: network('eth0', 2) };

const ONLY_ACCOUNTS = {
  data: 'own',
  hasOnlyAccounts: true,
  accounts: ['the account x', 'the account y'],
} as const;
const OPEN_REDIS = redis({ data: 'own', losses: ['the server has no password'] });

/** A host with PostgreSQL under koi. */
function listening(last: number, ...bind: readonly string[]): HostSketch {
  const found = server({ ...SHOP, isMarked: true, bind, bindPlace: 'postgresql.conf:60' });
  return { ...RUNNING, ...network('eth0', last), ...withServers(found) };
}

/** A host with a PostgreSQL under koi that is configured for localhost. */
function local(last: number): HostSketch {
  const found = server({ ...SHOP, isMarked: true, isLocalOnly: true });
  return { ...RUNNING, ...network('eth0', last), ...withServers(found) };
}

const UNLOGGED = { kind: 'unlogged-tables', text: 'they are emptied', remedy: 'convert them' };
const AT_RISK = withServers(server({ ...SHOP, risks: [UNLOGGED] }));

const PLANS: readonly Row[] = [
  {
    title: 'servers that are configured for localhost need a restart, which is left to the user',
    a: local(1),
    b: local(2),
    line: 'virtual-ip address=192.0.2.9/32',
    says: /adds \S+ on b.*runs on a\. Not READY: .* only after a restart\n.*run `koi-admin restart`/s,
  },
  {
    title: 'next to an application they stay off the address, which may be meant for that',
    a: { ...local(1), services: { ...POSTGRESQL, '50-web': 'agent: command' } },
    b: { ...local(2), services: { ...POSTGRESQL, '50-web': 'agent: command' } },
    line: 'virtual-ip address=192.0.2.9/32',
    says: /\nREADY.*does not listen on this address.*for-databases: true/s,
  },
  {
    title: 'so they do next to a web server that koi does not manage yet',
    a: { ...local(1), ports: [443] },
    b: local(2),
    line: 'virtual-ip address=192.0.2.9/32',
    says: /a web server runs on a.*\n {2}for-databases: false\n.*\nREADY.*does not listen on this address/s,
  },
  {
    title: 'for-databases overrules the web server',
    a: { ...local(1), ports: [443] },
    b: local(2),
    line: 'virtual-ip address=192.0.2.9/32 for-databases=true',
    says: /for-databases: true\n.*To finish, run `koi-admin restart`/s,
    omits: /web server|do not restart/,
  },
  {
    title: 'a loss that the command line accepts needs no question',
    a: AT_RISK,
    line: 'postgresql may-lose=unlogged-tables',
    says: /may-lose: .*unlogged-tables.*READY/s,
  },
  {
    title: 'a server with accounts alone is the first, not an empty one',
    a: mariadb(),
    b: mariadb(ONLY_ACCOUNTS),
    line: 'mariadb',
    says: /runs on b/,
  },
  {
    title: 'accounts that the copy brings back need no question',
    a: mariadb(ONLY_ACCOUNTS),
    b: mariadb(ONLY_ACCOUNTS),
    line: 'mariadb',
    says: /copies the configuration from a to b.*runs on a/s,
  },
  {
    title: '--yes discards accounts, and names them',
    a: withServers(server(ONLY_ACCOUNTS)),
    b: FILLED,
    options: { yes: true },
    says: /on a: .* from b discards the account x, the account y\n.*configuration from b to a.*runs on b/s,
  },
  {
    title: 'a dry run names a lock-out without a question',
    a: OPEN_REDIS,
    line: 'redis',
    options: { dryRun: true },
    says: /# on a: the server has no password/,
  },
  {
    title: 'people learn what to do with cron jobs',
    a: FILLED,
    options: { group: 'shop' },
    says: /READY.*Cron jobs.*`koi-admin is-master --group shop && COMMAND`/s,
  },
  {
    title: 'an address needs no edit if the servers listen on it',
    a: listening(1, '*'),
    b: listening(2, '192.0.2.2', '192.0.2.9'),
    line: 'virtual-ip address=192.0.2.9/32',
    says: /READY/,
    omits: /listens only/,
  },
  {
    title: 'an address that may be for another service is added, with the edit for the database',
    a: listening(1, '0.0.0.0'),
    b: { ...listening(2, '192.0.2.2'), services: { ...POSTGRESQL, '50-web': 'agent: command' } },
    line: 'virtual-ip address=192.0.2.9/32',
    says: /READY.*\nOn b, PostgreSQL listens only.*\nThen run `koi-admin restart`/,
  },
  {
    title: 'so is an address for a foreign listener',
    a: listening(1, '192.0.2.1'),
    b: listening(2, '192.0.2.2'),
    line: 'virtual-ip address=192.0.2.9/32 foreign-listener=yes',
    says: /READY/,
  },
  {
    title: 'the host with the data becomes master, and the other copies it',
    a: EMPTY,
    b: FILLED,
    says: /restarts once.*first-host: b\n.*makes b master\n.*25% of 40\.0 MiB.*READY: postgresql runs on b, and a /s,
  },
  {
    title: 'the last line is the connection string, without the witness',
    a: FILLED,
    says: /\n {2}postgresql:\/\/clerk@a,b\/shop\?target_session_attrs=read-write&\S+\n$/,
  },
  {
    title: 'without any package, all hosts get one, and the master starts',
    says: /postgresql on a\ninstalls postgresql on b\n.*first-host: a\n.*cluster: 15\/main.*USER@a,b\/DATABASE/s,
    omits: /makes a master/,
  },
  {
    title: 'first-host chooses among empty hosts',
    a: EMPTY,
    b: EMPTY,
    line: 'postgresql first-host=b',
    says: /runs on b/,
  },
  {
    title: "a standby gets the primary's version, and its own empty cluster makes way",
    a: withServers(server({ ...SHOP, key: '17/shop' })),
    b: EMPTY,
    says: /postgresql-17 on b\nstops [^\n]* 15\/main on b.*\ncreates [^\n]* 17\/shop on b\n.*cluster: 17\/shop/s,
  },
  {
    title: 'of several clusters, the one with data counts, with its port',
    a: withServers(server(), server({ ...SHOP, key: '17/main', port: 5433 })),
    b: EMPTY,
    says: /cluster: 17\/main\n {2}port: 5433\n.*a:5433,b:5433/s,
    omits: /stops the empty/,
  },
  {
    title: "another cluster's data stay as they are",
    a: FILLED,
    b: withServers(server(), server({ ...SHOP, key: '14/old', port: 5433 })),
    line: 'postgresql cluster=15/main',
    says: /runs on a/,
    omits: /14\/old/,
  },
  {
    title: 'the packages of extensions come before the configuration',
    a: FILLED,
    b: { ...EMPTY, extensions: ['postgresql-15-cron'] },
    says: /installs postgresql-15-cron on b\n.*copies the configuration from a to b\n.*adds 50-postgresql on a/s,
  },
  {
    title: 'a standby keeps its data and its configuration',
    a: STANDBY,
    b: FILLED,
    says: /a keeps its data/,
    omits: /copies the configuration from . to a/,
  },
  {
    title: 'a standby that a hand-back has stopped is compared when koi runs the primary',
    a: FILLED,
    b: withServers(server({ data: 'standby', isParked: true, isRunning: false })),
    says: /is working on a.*compares the data on b with the data on a\nadds 50-postgresql on b/s,
  },
  {
    title: 'so is the standby of a primary that is stopped',
    a: withServers(server({ ...SHOP, isRunning: false })),
    b: STANDBY,
    says: /is working on a.*compares the data on b/s,
  },
  {
    title: 'people learn that the server opens to the network, and that all hosts need its archive',
    a: withServers(server({ ...SHOP, isLocalOnly: true, archives: true })),
    b: EMPTY,
    says: /on 192.0.2.1 and on .* nowhere else.*must be able to reach that archive.*adds 50-postgresql on a/s,
  },
  {
    title: '--keep-config only compares',
    a: FILLED,
    b: EMPTY,
    options: { keepConfig: true },
    says: /checks that b has/,
    omits: /copies the configuration from . to b/,
  },
  {
    title: 'a password that any host has is kept',
    a: FILLED,
    b: { ...EMPTY, passwords: { [PASSFILE]: 'old' } },
    says: /keeps the existing password.*\ncopies it to a/,
    omits: /generates the password/,
  },
  {
    title: 'room for one copy is enough, with a warning',
    a: withServers(server({ ...SHOP, bytes: 5_000 * MIB })),
    b: EMPTY,
    says: /which is not enough for the second copy.*READY/s,
  },
  {
    title: "Red Hat's family gets the package of postgresql.org that the primary has",
    a: { ...RED_HAT, ...withServers(server({ ...SHOP, key: '17', isPgdg: true })) },
    b: RED_HAT,
    options: { dryRun: true },
    says: /installs postgresql17-server on b/,
  },
  {
    title: 'a read replica is not in the connection string',
    a: FILLED,
    b: EMPTY,
    c: EMPTY,
    line: 'postgresql read-replica=c status.fall=3',
    says: /read-replicas: \[ c \]\n.*status: \{ every: 1s, fall: 3 \}.*@a,b\//s,
  },
  {
    title: 'in maintenance the service is only put in place, next to Patroni',
    a: { ...STANDBY, manager: 'patroni' },
    b: FILLED,
    maintenance: true,
    says: /patroni is running on a.*adds 50-postgresql on a.*when you run `koi-admin maintenance off`/s,
    omits: /makes b master|waits/,
  },
  {
    title: 'a service that exists with these settings is only awaited',
    a: RUNNING,
    b: RUNNING,
    line: 'postgresql delay=120m port=5432',
    says: /all hosts already have postgresql.*READY/s,
    omits: /adds|password|checks/,
  },
  {
    title: 'a service that names no cluster brings the version in use to a further host',
    a: { ...RUNNING, ...withServers(server({ ...SHOP, key: '17/main', isMarked: true })) },
    says: /installs postgresql-17 on b/,
    omits: /postgresql-15/,
  },
  {
    title: 'a host for applications gets no database',
    a: mariadb(SHOP),
    b: mariadb(),
    c: APPLICATIONS,
    line: 'mariadb',
    says: /records on c that mariadb is left out on purpose.*jdbc:mariadb:\/\/ADDRESS\/shop/s,
    omits: /(installs|adds).* on c/,
  },
  {
    title: "MariaDB comes in the primary's version, and with its tool for copies",
    a: { ...mariadb(SHOP), packages: ['mariadb-backup'] },
    b: { packages: ['mariadb-backup'] },
    line: 'mariadb',
    options: { dryRun: true },
    says: /installs mariadb-backup on a\n.*installs mariadb-server 10.11, mariadb-backup on b/s,
  },
  {
    title: 'clients of a database connect to the address of its group',
    a: { ...mariadb(SHOP), services: ADDRESS },
    b: { ...mariadb(), services: ADDRESS },
    line: 'mariadb',
    says: /runs on a.*\/\/192\.0\.2\.10\/shop/s,
  },
  {
    title: "Red Hat's MariaDB gets its first data",
    a: { ...RED_HAT, ...mariadb({ data: 'none' }) },
    b: { ...RED_HAT, ...mariadb({ data: 'none' }) },
    line: 'mariadb',
    options: { dryRun: true },
    says: /creates an empty database on a/,
    omits: /creates an empty database on b/,
  },
  {
    title: 'Redis works on the host with the keys before another one gets it',
    a: redis(),
    b: redis({ data: 'own', contents: ['3 keys'] }),
    line: 'redis first-host=b',
    says: /need the password.*is working on b.*adds 50-redis on a.*redis:\/\/ADDRESS:6379/s,
    omits: /first-host:/,
  },
  {
    title: 'a server that listens on one address would miss a virtual one',
    a: mariadb({ ...SHOP, bind: ['192.0.2.1'] }),
    b: mariadb(),
    line: 'mariadb',
    says: /listens only on 192\.0\.2\.1: to use a virtual address, set `bind-address = \*`.*\nDo the same on b/,
  },
  {
    title: 'a Redis without keys keeps its password',
    a: redis(),
    b: redis({ password: 'one' }),
    line: 'redis',
    says: /generates the password file \S+ on b/,
  },
  {
    title: 'Valkey is found',
    a: other('valkey-server', '8.0', 6379, { data: 'own', settings: { program: 'valkey-server' } }),
    line: 'redis',
    options: { dryRun: true },
    says: /installs valkey-server 8.0 on b.*program: valkey-server/s,
  },
  {
    title: 'a pooler has no priority, and reaches hosts for applications',
    a: RUNNING,
    b: RUNNING,
    c: { ...APPLICATIONS, packages: ['pgbouncer'] },
    line: 'pgbouncer',
    says: /pgbouncer on c.*PgBouncer on a.*from a to c.*adds pgbouncer on c.*clerk@localhost:6432\/shop/s,
  },
  {
    title: "a pooler's own configuration stays, and is the model",
    a: RUNNING,
    b: { ...RUNNING, pooler: { port: 7000, isConfigured: true } },
    line: 'pgbouncer',
    says: /copies the configuration from b to a.*localhost:7000/s,
    omits: /configures PgBouncer/,
  },
  {
    title: 'an address finds its interface, and comes after the other services',
    a: { ...NETWORK.a, services: { '70-web': '{}' } },
    b: NETWORK.b,
    line: 'virtual-ip address=192.0.2.100/24',
    says: /80-address.*interface: eth0\n {2}addresses: \[ 192.0.2.100\/24 \].*\n {2}192.0.2.100\n$/s,
  },
  {
    title: 'a new group starts on the host with the least to do',
    ...NETWORK,
    line: 'virtual-ip addresses=192.0.2.11/32',
    options: { name: 'second', group: 'web' },
    says: /adds web.group\/60-second on b.*READY: second runs on b/s,
  },
  {
    title: 'a unit stays where it runs, and comes before an address',
    a: {
      unit: { isActive: true, isEnabled: true },
      services: { '50-address': 'agent: virtual-ip' },
    },
    b: { unit: { isActive: false, isEnabled: true } },
    line: 'systemd-unit unit=nginx',
    says: /unit: nginx.service.*\ndisables nginx.service on a\n.*\ndisables nginx.service on b\nadds 40-nginx on b/s,
  },
  {
    title: 'a unit that runs everywhere stops on the standbys',
    a: { unit: { isActive: true, isEnabled: false } },
    b: { unit: { isActive: true, isEnabled: true } },
    line: 'systemd-unit unit=nginx.service',
    says: /stops and disables nginx.service on b/,
    omits: /disables nginx.service on a/,
  },
  {
    title: 'a command is named after its program, and keeps its arguments as they are',
    line: 'command command=[/bin/My.app,--port] command=0x1F command=a=b,c',
    says: /50-my_app.*command: \[ \/bin\/My.app, --port, 0x1F, "a=b,c" \]/s,
  },
  {
    title: 'an OCF agent gets its package',
    b: { packages: ['resource-agents'] },
    line: 'ocf resource-agent=heartbeat/Dummy',
    says: /installs resource-agents on b.*50-dummy/s,
    omits: /status:/,
  },
  {
    title: 'a local agent is copied, and gets its password and its first host',
    a: { lacksAgent: true },
    line: 'local/mariadb',
    says: /agent: local\/mariadb\n {2}first-host: a.*from b to a.*generates .* \/etc\/koi\/mariadb.password/s,
  },
];

const REFUSALS: readonly Row[] = [
  {
    title: 'an address on which a standby in a container could not listen',
    a: local(1),
    b: { ...local(2), lockedSysctls: ['net.ipv4.ip_nonlocal_bind'] },
    line: 'virtual-ip address=192.0.2.9/32',
    says: /cannot set the sysctl net.ipv4.ip_nonlocal_bind on b\n.*listen_addresses = '\*'/s,
  },
  {
    title: 'a loss that is not accepted by its name, even with --yes',
    a: AT_RISK,
    options: { yes: true },
    says: /they are emptied\n.*convert them\n.*adding may-lose=unlogged-tables to this command/,
  },
  {
    title: 'with all obstacles of all hosts at once',
    a: { ...FILLED, mistakes: ['a mistake'], passwords: { [PASSFILE]: 'one' } },
    b: { ...withServers(server({ freeBytes: MIB, isRunning: false })), ports: [5432] },
    c: { ...FILLED, extensions: ['cron'], passwords: { [PASSFILE]: 'two' } },
    line: 'postgresql first-host=a',
    says: /b, another program.*MiB free.*free up.*c has the database.*differs between.*a mistake.*c lacks cron/s,
  },
  {
    title: 'with each host that lacks a unit',
    a: { obstacle: 'no unit' },
    b: { obstacle: 'no unit' },
    line: 'systemd-unit unit=web',
    says: /on a: no unit.*on b: no unit/s,
  },
  {
    title: "to take over an account with one of koi's names without a question",
    a: mariadb({ ...SHOP, koiNames: ['koi', 'koi-b', 'koi-monitor'] }),
    b: mariadb(),
    line: 'mariadb',
    says: /needs --yes\n.*on a: koi takes over the account koi,.*\n.*the account koi-b,.*rename it first\n$/,
  },
  {
    title: 'to discard an account without a question',
    a: mariadb({ ...SHOP, accounts: ['the account x'] }),
    b: mariadb(ONLY_ACCOUNTS),
    line: 'mariadb',
    says: /needs --yes\n.*on b: copying the data from a discards the account y\n$/,
  },
  {
    title: 'to discard accounts that it cannot read without a question',
    a: mariadb(SHOP),
    b: mariadb({ accounts: undefined, accountsError: 'the table is encrypted' }),
    line: 'mariadb',
    says: /needs --yes\n.*on b: copying the data from a discards all its accounts.*: the table is encrypted\n$/,
  },
  {
    title: 'to lock clients out without a question, before it installs anything',
    a: OPEN_REDIS,
    line: 'redis',
    says: /needs --yes\n.*on a: the server has no password/,
  },
  {
    title: 'accounts alone next to the standby of another primary',
    a: withServers(server(ONLY_ACCOUNTS)),
    b: STANDBY,
    says: /no primary with data/,
  },
  {
    title: 'an address on which the database does not listen',
    a: listening(1, 'localhost', '192.0.2.1'),
    b: listening(2, 'localhost', '::'),
    line: 'virtual-ip address=192.0.2.9/32',
    says: /on a, PostgreSQL.*`listen_addresses = '\*'` in postgresql.conf:60.*on b, PostgreSQL.*koi-admin restart/s,
  },
  {
    title: 'a database that would not listen on the address',
    a: { ...mariadb({ ...SHOP, bind: ['192.0.2.1'] }), services: ADDRESS },
    b: { ...mariadb(), services: ADDRESS },
    line: 'mariadb',
    says: /refused at 192.0.2.10\n.*on a, MariaDB .*`bind-address = \*`.*\n.*which restarts the servers/,
  },
  {
    title: 'two hosts with data, even if one is stopped',
    a: FILLED,
    b: withServers(server({ ...SHOP, contents: ['2 databases'], isRunning: false })),
    says: /a has the database shop in \S+ \(40\.0 MiB\).*b has 2 databases .* is stopped.*first-host=HOST/s,
  },
  {
    title: "first-host with another host's data",
    a: FILLED,
    b: FILLED,
    line: 'postgresql first-host=a',
    says: /data on a would overwrite that.*if you do not need the data on b/s,
  },
  {
    title: 'first-host without the data',
    a: FILLED,
    b: EMPTY,
    line: 'postgresql first-host=b',
    says: /first-host=a/,
  },
  {
    title: 'two hosts with keys',
    a: redis({ data: 'own' }),
    b: redis({ data: 'own' }),
    line: 'redis first-host=a',
    says: /would overwrite/,
  },
  {
    title: 'a first-host that is the witness',
    line: 'postgresql first-host=w',
    says: /w is not one of this service's hosts, which are a, b/,
  },
  {
    title: 'two clusters with data',
    a: withServers(server(SHOP), server({ ...SHOP, key: '17/main' })),
    says: /cluster=15\/main or cluster=17\/main/,
  },
  {
    title: 'a primary that would not start again, also if the standby keeps its files',
    a: { ...FILLED, mistakes: ['pg_hba.conf:9: invalid authentication method'] },
    b: STANDBY,
    says: /pg_hba.conf:9.*would not work after the restart/s,
  },
  { title: 'standbys alone', a: STANDBY, b: EMPTY, says: /no primary with data/ },
  {
    title: 'a host that is off',
    a: FILLED,
    b: { isOff: true },
    says: /cannot log in to b.*bring b back/s,
  },
  {
    title: 'Patroni',
    a: FILLED,
    b: { ...STANDBY, manager: 'patroni' },
    says: /patroni is running on b.*postgresql-takeover/s,
  },
  {
    title: 'an old version',
    a: withServers(server({ ...SHOP, key: '13/main' })),
    says: /PostgreSQL 13, and koi needs 15/,
  },
  {
    title: 'another version of MariaDB',
    a: mariadb(SHOP),
    b: mariadb({ version: '11.4' }),
    line: 'mariadb',
    says: /b has MariaDB 11.4, but needs MariaDB 10.11/,
  },
  { title: 'two families of distributions', a: FILLED, b: RED_HAT, says: /same family/ },
  {
    title: 'a host without a package manager',
    a: mariadb(SHOP),
    b: { installer: undefined },
    line: 'mariadb',
    says: /b needs mariadb-server 10.11/,
  },
  {
    title: 'a full disk',
    a: FILLED,
    b: withServers(server({ freeBytes: 50 * MIB })),
    says: /b has 50\.0 MiB free.*needs 104\.0 MiB/,
  },
  {
    title: 'a port of another program',
    a: FILLED,
    b: { ports: [5432] },
    says: /on b, another program is already listening on port 5432/,
  },
  {
    title: 'a port of another cluster with data',
    a: FILLED,
    b: withServers(server({ ...SHOP, key: '16/main' })),
    line: 'postgresql first-host=a',
    says: /16\/main already uses port 5432/,
  },
  {
    title: 'marked data without a service',
    a: withServers(server({ ...SHOP, isMarked: true })),
    says: /was never handed back/,
  },
  {
    title: 'a name that the electors remember',
    a: FILLED,
    remembered: ['postgresql'],
    says: /still has records.*--name/s,
  },
  {
    title: 'data on a passive host',
    a: EMPTY,
    b: { ...FILLED, runner: { mode: 'passive' } },
    says: /b must be the first master/,
  },
  {
    title: 'passwords that differ',
    a: { ...FILLED, passwords: { [PASSFILE]: 'one' } },
    b: { ...EMPTY, passwords: { [PASSFILE]: 'two' } },
    says: /differs between a and b/,
  },
  {
    title: 'a password that would lock the clients of Redis out',
    a: redis({ data: 'own', password: 'one' }),
    b: { ...redis(), passwords: { '/etc/koi/redis.password': 'two' } },
    line: 'redis',
    says: /differs from requirepass on a/,
  },
  {
    title: 'Redis in maintenance',
    a: redis(),
    line: 'redis',
    maintenance: true,
    says: /maintenance off/,
  },
  {
    title: "a server's own obstacle",
    a: redis({ obstacle: 'it saves nothing' }),
    line: 'redis',
    says: /on a: it saves nothing/,
  },
  {
    title: 'a service with other settings',
    a: RUNNING,
    b: RUNNING,
    line: 'postgresql synchronous=strict',
    says: /exists with a different synchronous/,
  },
  {
    title: 'a service in another group',
    a: RUNNING,
    options: { group: 'shop' },
    says: /exists with a different --group/,
  },
  {
    title: 'a name of another agent',
    a: RUNNING,
    line: 'redis',
    options: { name: 'postgresql' },
    says: /does not use the agent redis/,
  },
  {
    title: 'a second service for one server',
    a: RUNNING,
    options: { name: 'db' },
    says: /add --name postgresql/,
  },
  { title: 'a misspelt agent', line: 'postgres', says: /did you mean postgresql/ },
  {
    title: 'a misspelt setting',
    line: 'postgresql prot=1',
    says: /no setting prot: did you mean port/,
  },
  { title: 'a word that is no setting', line: 'postgresql 17', says: /17: must be SETTING=VALUE/ },
  {
    title: 'a port out of range',
    line: 'postgresql port=70000',
    says: /port: must be a whole number from 1 to 65535/,
  },
  { title: 'a setting that is given twice', line: 'postgresql port=1 port=2', says: /given twice/ },
  { title: 'a relative path', line: 'postgresql passfile=pass', says: /absolute path/ },
  { title: 'a cluster without a name', line: 'postgresql cluster=17', says: /like 17\/main/ },
  {
    title: 'a missing setting',
    line: 'systemd-unit',
    says: /needs the setting unit.*add unit=nginx.service/s,
  },
  { title: 'a pooler without PostgreSQL', line: 'pgbouncer', says: /add-service postgresql/ },
  {
    title: 'a missing interface',
    ...NETWORK,
    line: 'virtual-ip address=192.0.2.9/32 interface=ens3',
    says: /a has no interface named ens3.*eth0 192.0.2.1\/24/s,
  },
  {
    title: 'interfaces with different names',
    a: NETWORK.a,
    b: network('ens3', 2),
    line: 'virtual-ip address=192.0.2.9/32',
    says: /no interface that has the same name/,
  },
  {
    title: "a host's own address",
    ...NETWORK,
    line: 'virtual-ip address=192.0.2.2/32',
    says: /the address 192.0.2.2 is already in use on b/,
  },
  {
    title: 'a missing unit',
    b: { obstacle: 'web.service is missing' },
    line: 'systemd-unit unit=web',
    says: /on b: web.service is missing/,
  },
];

function type({ a = {}, b = {}, c, line = 'postgresql', options, ...sketch }: Row) {
  return tryAdding({ ...sketch, hosts: { a, b, ...(c && { c }) } }, line, options);
}

for (const row of PLANS) {
  test(`add-service: ${row.title}`, async (t) => {
    const { said, failure, world } = await type(row);
    t.is(failure, '');
    t.regex(said, row.says);
    if (row.omits) t.notRegex(said, row.omits);
    if (row.options?.dryRun) t.deepEqual(world.moments.trace, []);
  });
}

for (const row of REFUSALS) {
  test(`add-service refuses ${row.title}`, async (t) => {
    const { failure, world } = await type(row);
    t.regex(failure, row.says);
    t.deepEqual(
      world.moments.trace.filter((effect) => !/^(check|try-port) /.test(effect)),
      [],
    );
  });
}

test('add-service: after an obstacle, the ports and the other hosts are still checked', async (t) => {
  const { world } = await tryAdding({ hosts: { a: FILLED, b: FILLED } }, 'postgresql first-host=a');
  t.deepEqual(world.moments.trace, ['try-port on a', 'try-port on b', 'check on a']);
});

test('add-service: a question is asked once, also if packages are installed after it', async (t) => {
  const hosts = { a: { ...OPEN_REDIS, packages: ['tool'] }, b: redis() };
  const world = new AddingWorld(new Moments(), { hosts });
  const answers = ['no', 'add'];
  const quiet = quietSession();
  const session = {
    ...quiet,
    terminal: { ...quiet.terminal, ask: async () => answers.shift() ?? '' },
  };
  await t.throwsAsync(addService(world, session, 'redis'), { message: /not confirmed/ });
  t.deepEqual(world.moments.trace, []);
  await addService(world, session, 'redis');
  t.is(world.firstMasters.get('redis'), 'a');
});

test('add-service asks for a loss, and writes the answer into the settings', async (t) => {
  const world = new AddingWorld(new Moments(), { hosts: { a: AT_RISK, b: EMPTY } });
  const answers = ['yes', 'lose'];
  const quiet = quietSession();
  const session = {
    ...quiet,
    terminal: { ...quiet.terminal, ask: async () => answers.shift() ?? '' },
  };
  await t.throwsAsync(addService(world, session, 'postgresql'), { message: /not confirmed/ });
  await addService(world, session, 'postgresql');
  t.regex(world.host('b').services[0]?.text ?? '', /may-lose: .*unlogged-tables/);
});

test("add-service keeps a check's secret out of command lines and of a dry run", async (t) => {
  const line = 'systemd-unit unit=web status.master=http://localhost/?token=hunter2';
  const host = { unit: { isActive: true, isEnabled: true } };
  const { world } = await tryAdding({ hosts: { a: host, b: host } }, line);
  t.regex(world.host('b').services[0]?.text ?? '', /hunter2/);
  t.notRegex(world.commandLines.join('\n'), /hunter2/);
  const { said } = await tryAdding({ hosts: { a: host, b: host } }, line, { dryRun: true });
  t.regex(said, /left out, because a check may contain a secret/);
  t.notRegex(said, /hunter2/);
});

test('add-service: a database that grows during an installation is described once', async (t) => {
  let bytes = MIB;
  const a = {
    ...FILLED,
    get servers() {
      bytes += MIB;
      return [server({ ...SHOP, bytes })];
    },
  };
  const { said } = await tryAdding({ hosts: { a, b: {} } }, 'postgresql');
  t.is(said.match(/a has the database shop/g)?.length, 1);
});

test('add-service: a dry run takes the checks, and nothing else', async (t) => {
  const { world, said } = await tryAdding({ hosts: { a: FILLED, b: EMPTY } }, 'postgresql', {
    dryRun: true,
  });
  t.deepEqual(world.moments.trace, ['check on a', 'check on b']);
  t.regex(said, /# adds 50-postgresql on b\nssh root@b /);
});

test('add-service: each line of -o json is an object, and the last has the result', async (t) => {
  const { lines } = await tryAdding({ hosts: { a: mariadb(SHOP), b: mariadb() } }, 'mariadb', {
    json: true,
  });
  t.deepEqual(lines.map((line) => JSON.parse(line)).at(-1), {
    service: 'mariadb',
    master: 'a',
    hosts: ['a', 'b'],
    ready: true,
    connection: 'jdbc:mariadb://ADDRESS/shop',
  });
});

test('add-service: a service that fails on the first host reaches no other', async (t) => {
  const { failure, world } = await tryAdding(
    { hosts: { a: { ...FILLED, fault: 'no luck' }, b: EMPTY } },
    'postgresql',
  );
  t.regex(failure, /postgresql has failed on a: no luck/);
  t.deepEqual(world.host('b').services, []);
});

test('add-service: a copy that fails each time ends the wait, with its cause', async (t) => {
  const hosts = { a: FILLED, b: { ...EMPTY, copyFault: 'permission denied' } };
  const { failure } = await tryAdding({ hosts }, 'postgresql', { timeout: 20_000 });
  t.regex(failure, /b has no copy of the data yet: permission denied/);
});

test('add-service: a cluster that stays BLOCKED is a failure, with the reason', async (t) => {
  const { failure, said } = await tryAdding(
    { hosts: { a: FILLED, b: EMPTY }, blocked: 'b is slow' },
    'postgresql',
  );
  t.regex(failure, /b is slow.*cannot fail over yet/s);
  t.notRegex(said, /READY: /);
});

test('add-service: a fault that it has not caused ends the wait, and is named', async (t) => {
  const services = { '70-web': 'agent: command' };
  const add = (host: 'a' | 'b', service: string) => {
    const hosts = { a: { ...FILLED, services }, b: { ...EMPTY, services } };
    const faulty = { ...hosts[host], fails: { service, check: 'sorts-correctly' } };
    return tryAdding({ hosts: { ...hosts, [host]: faulty }, blocked: 'run REINDEX' }, 'postgresql');
  };
  for (const { said, failure } of [await add('a', 'postgresql'), await add('b', 'web')]) {
    t.is(failure, '');
    t.regex(said, /postgresql runs on a\. Not READY: run REINDEX/);
  }
  t.regex((await add('b', 'postgresql')).failure, /run REINDEX.*cannot fail over yet/s);
});

test('add-service: a single host is not READY, and is not waited for', async (t) => {
  const { said } = await tryAdding({ hosts: { a: FILLED }, blocked: 'a is alone' }, 'postgresql');
  t.regex(said, /postgresql runs on a\. Not READY: /);
});
