// Tests which services name the same resource, with koi's own agents and real files (M17).
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { agentFoldersOf } from '../settings/agent-folders.ts';
import { objectionByOthers } from './service-clashes.ts';
import { readLoneService } from './services-folder.ts';

const FILES = {
  'data/inner/file': '',
  'pg/postgresql.conf': "#data_directory = '/old'\ndata_directory = 'HERE/data' # moved\n",
  'one.cnf': '[mysqld]\ndatadir = /old\n!includedir HERE/conf.d\n[client]\ndatadir = /other\n',
  'conf.d/50-server.cnf': '[mariadb]\ndatadir=HERE/data/\n',
  'two.cnf': '[mysqld]\ndatadir = "HERE/link"\n',
  'three.cnf': '[mysqld]\ndatadir = HERE/data3\n',
  'one.conf': 'dir HERE/data\n',
  'two.conf': 'dir HERE/data\ndbfilename dump.rdb\n',
  'three.conf': 'dir HERE/data\ndbfilename three.rdb\n',
  'one.ini': '[databases]\n* = port=5432\n[pgbouncer]\nlisten_addr = *\nlisten_port = 6432\n',
  'two.ini': '[pgbouncer]\nlisten_addr = *\nlisten_port = 6432\n',
};

/** Returns the objection to a new service with the settings `second`, next to one in a group with `first`. */
async function objectionTo(t: ExecutionContext, first: string, second: string) {
  const top = mkdtempSync(join(tmpdir(), 'koi-clash-'));
  t.teardown(() => rmSync(top, { recursive: true }));
  const services = {
    'services/db.group/50-first/koi-service.yaml': `{ ${first} }`,
    'new/second/koi-service.yaml': `{ ${second} }`,
  };
  for (const [path, text] of Object.entries({ ...FILES, ...services })) {
    mkdirSync(dirname(join(top, path)), { recursive: true });
    writeFileSync(join(top, path), text.replaceAll('HERE', top));
  }
  symlinkSync('data', join(top, 'link'));
  const directory = join(top, 'services');
  const entry = await readLoneService(join(top, 'new/second'), agentFoldersOf(directory), []);
  if (entry === undefined || entry.objection?.includes('is invalid'))
    throw new Error(entry?.objection);
  return await objectionByOthers(entry, directory);
}

const PG = 'agent: postgresql, first-host: a, passfile: /p';
const PG2 = `${PG}, port: 5433, cluster: 15/second`;
const MARIADB = 'agent: mariadb, first-host: a, password-file: /p';
const MYSQL = 'agent: mysql, first-host: a, password-file: /p';
const REDIS = 'agent: redis, password-file: /p';
const UNIT = 'agent: systemd-unit, unit:';
const ADDRESS = 'agent: virtual-ip, interface: eth0, addresses:';
const DNS = 'agent: dns, key-file: /k, server: 192.0.2.53, name:';
const MOUNT = 'agent: ocf, resource-agent: heartbeat/Filesystem, parameters:';

/** Returns the settings of a DRBD service that shares nothing with that of another number, apart from `changes`. */
function drbd(number: number, changes: Readonly<Record<string, string | number>> = {}): string {
  const own = {
    device: `/dev/x${number}`,
    directory: `/v${number}`,
    volume: `u${number}`,
    minor: number,
    port: 7788 + number,
  };
  const settings = Object.entries({ ...own, ...changes }).map((pair) => pair.join(': '));
  return `agent: drbd, hosts: [a, b], password-file: /p, ${settings.join(', ')}`;
}

for (const [first, second, kind] of [
  [drbd(0, { device: 'HERE/data' }), drbd(1, { device: 'HERE/link' }), 'device'],
  [drbd(0), drbd(1, { minor: 0 }), 'device \\(/dev/drbd0\\)'],
  [drbd(0), drbd(1, { port: 7788 }), 'port'],
  [drbd(0), drbd(1, { volume: 'u0' }), 'volume'],
  [drbd(0), drbd(1, { directory: '/v0/' }), 'mount point'],
  [drbd(0), drbd(1, { directory: '/v0/inner' }), 'mount point'],
  [drbd(0), 'agent: files, directory: /v0', 'data directory'],
  [drbd(0), 'agent: files, directory: /v0/inner', 'data directory'],
  [drbd(0), 'agent: files, directory: /srv/a, port: 7788', 'port'],
  [drbd(0), `${PG}, data: /v0/pg`, 'data directory'],
  [drbd(0), `${MOUNT} [device=/dev/x0, directory=/a]`, 'device'],
  [drbd(0), `${MOUNT} [device=/dev/drbd0, directory=/a]`, 'device'],
  [drbd(0), `${MOUNT} [device=/dev/y, directory=/v0]`, 'mount point'],
  [drbd(0), `${MOUNT} [device=/dev/y, directory=/v0/a]`, 'mount point(?=.* can hide)'],
  [
    'agent: files, directory: /srv/a',
    drbd(0, { directory: '/srv/a/v' }),
    'mount point(?=.* can hide)',
  ],
  [PG, PG, '(data directory|port)'],
  [`${PG}, data: HERE/data`, `${PG2}, data: HERE/link/`, 'data directory'],
  [`${PG}, configuration: HERE/pg`, `${PG2}, data: HERE/data`, 'data directory'],
  [`${PG}, data: HERE/data`, `${PG2}, data: HERE/link/new`, 'data directory'],
  [`${PG}, data: /a`, `${PG}, data: /b, cluster: 15/second`, 'port'],
  [`${PG}, data: /a, configuration: /c`, `${PG2}, data: /b, configuration: /c/`, 'configuration'],
  [`${PG}, data: HERE/data`, 'agent: files, directory: HERE/data/inner', 'data directory'],
  [MARIADB, MYSQL, '(data directory|port)'],
  [
    `${MARIADB}, configuration: HERE/one.cnf`,
    `${MYSQL}, port: 3307, configuration: HERE/two.cnf`,
    'data directory',
  ],
  [REDIS, `${REDIS}, port: 6380`, '(configuration|unit)'],
  [
    `${REDIS}, configuration: HERE/one.conf`,
    `${REDIS}, port: 6380, configuration: HERE/two.conf`,
    'data file',
  ],
  ['agent: pgbouncer', 'agent: pgbouncer', 'configuration'],
  [
    'agent: pgbouncer, configuration: HERE/one.ini',
    'agent: pgbouncer, configuration: HERE/two.ini',
    'port',
  ],
  [`${UNIT} nginx`, `${UNIT} nginx.service`, 'unit'],
  [`${UNIT} a, triggers: a.socket`, `${UNIT} b, triggers: a.socket`, 'unit'],
  [`${UNIT} a`, `${UNIT} b, base-unit: a`, 'unit'],
  [MARIADB, `${UNIT} mariadb`, 'unit'],
  [`${ADDRESS} 192.0.2.1/24`, `${ADDRESS} [192.0.2.2/32, 192.0.2.1/32]`, 'address'],
  [`${ADDRESS} "2001:db8::1/64"`, `${ADDRESS} "2001:DB8:0::01/128"`, 'address'],
  [
    `${ADDRESS} 192.0.2.1/24`,
    'agent: ocf, resource-agent: heartbeat/IPaddr2, parameters: ip=192.0.2.1',
    'address',
  ],
  [`${DNS} db.example.com`, `${DNS} DB.example.com.`, 'DNS name'],
  ['agent: files, directory: /srv/a', 'agent: files, directory: /srv/b', 'port'],
  [
    'agent: files, directory: /srv/a/b',
    'agent: files, directory: /srv/a/, port: 42014',
    'data directory',
  ],
  [
    'agent: command, command: [/bin/shop, x]',
    'agent: command, command: [/bin//shop, x], user: root',
    'command',
  ],
  [
    `${MOUNT} [device=/dev/x, directory=/a]`,
    `${MOUNT} [device=/dev/y, directory=/a/]`,
    'mount point',
  ],
  [`${MOUNT} [device=/dev/x, directory=/a]`, `${MOUNT} [device=/dev/x, directory=/b]`, 'device'],
  [
    'agent: ocf, resource-agent: a/b, parameters: [x=1, y=2]',
    'agent: ocf, resource-agent: a/b, parameters: [y=2, x=1]',
    'resource agent',
  ],
] as const) {
  test(`M17: { ${second} } clashes with { ${first} }`, async (t) => {
    const expected = new RegExp(`^second has (the same|a) ${kind}.*/50-first, .*move it out`);
    t.regex((await objectionTo(t, first, second)) ?? '', expected);
  });
}

for (const [first, second] of [
  [drbd(0), drbd(1, { directory: '/v01' })],
  [drbd(0), 'agent: ocf, resource-agent: heartbeat/mysql, parameters: datadir=/v0/mysql'],
  [`${PG}, data: /a, configuration: /c`, `${PG2}, data: /ab, configuration: /d`],
  [PG, 'agent: pgbouncer, configuration: HERE/one.ini'],
  [`${UNIT} a, base-unit: c`, `${UNIT} b, base-unit: c`],
  [
    `${MARIADB}, configuration: HERE/one.cnf`,
    `${MARIADB}, port: 3307, configuration: HERE/three.cnf`,
  ],
  [
    `${REDIS}, configuration: HERE/one.conf`,
    `${REDIS}, port: 6380, configuration: HERE/three.conf`,
  ],
  [`${UNIT} shop@a`, `${UNIT} shop@b`],
  [`${ADDRESS} 192.0.2.1/24`, `${ADDRESS} 192.0.2.2/24`],
  [`${ADDRESS} "fe80::1/64"`, 'agent: virtual-ip, interface: eth1, addresses: "fe80::1/64"'],
  [`${DNS} a.example.com`, `${DNS} b.example.com`],
  [`${MOUNT} [device=/dev/x, directory=/srv]`, 'agent: files, directory: /srv/a'],
  [`${MOUNT} [device=/dev/x, directory=/a]`, `${MOUNT} [device=/dev/y, directory=/a/b]`],
  [
    'agent: command, command: [/bin/shop, a], directory: /srv',
    'agent: command, command: [/bin/shop, b], directory: /srv',
  ],
  ['agent: command, command: /bin/shop, user: a', 'agent: command, command: /bin/shop, user: b'],
  ['agent: ocf, resource-agent: heartbeat/Dummy', 'agent: ocf, resource-agent: heartbeat/Dummy'],
] as const) {
  test(`M17: { ${second} } may run next to { ${first} }`, async (t) => {
    t.is(await objectionTo(t, first, second), undefined);
  });
}

test('M17: a clash shows no argument of a command', async (t) => {
  const command = 'agent: command, command: [/bin/shop, hunter]';
  t.notRegex((await objectionTo(t, command, command)) ?? 'hunter', /hunter/);
});
