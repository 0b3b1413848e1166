// The questions and steps of `add-service` on real files and sockets.
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { AddingRequest } from '@koi/lib/services/adding-request';
import type { FoundServer } from '@koi/lib/services/host-inventory';
import type { Logins } from '@koi/lib/services/inventory-request';
import test from 'ava';
import { dataIn } from '../../../../services/agent/src/mysql/inventory.ts';
import { MARIADB, MYSQL } from '../../../../services/agent/src/mysql/server/dialect.ts';
import { placesIn } from '../../../../services/agent/src/mysql/server/places.ts';
import { answerInventory as askPooler } from '../../../../services/agent/src/pgbouncer/inventory.ts';
import { contentsOfCluster } from '../../../../services/agent/src/postgresql/inventory.ts';
import { whyOtherPassword } from '../../../../services/agent/src/redis/filed-users.ts';
import { answerInventory as askRedis } from '../../../../services/agent/src/redis/inventory.ts';
import { makePassword } from '../../../../services/setup/src/adding/new-password.ts';
import { draftedService } from '../../../../services/setup/src/adding/server-inventory.ts';
import { whyNotOffered } from '../../../../services/setup/src/own-host/package-installer.ts';
import { builtPrograms } from '../../../daemons/cluster/built-programs.ts';
import { type Files, HostDirectory } from '../host-directory.ts';

function step(host: HostDirectory, request: AddingRequest) {
  return host.setup(['add-service-step', JSON.stringify(request)]);
}

async function requestFor(agent: string, configuration: string) {
  const service = await draftedService(dirname(configuration), agent, { configuration });
  return { step: 'configure', service, password: '', ports: [], logins: [] } as const;
}

function filesOf(...paths: readonly string[]): Files {
  return Object.fromEntries(paths.map((path) => [path, 'x']));
}

test("a new cluster of PostgreSQL has no contents, and a user's objects count wherever they are", (t) => {
  const host = new HostDirectory(t);
  const rows: readonly (readonly [path: string, contents: readonly string[]])[] = [
    ['base/pgsql_tmp/99999', []],
    ['base/16384/1259', ['a database']],
    ['base/5/16390_fsm', ['tables in postgres or template1']],
    ['pg_tblspc/16400/x', ['a tablespace']],
  ];
  for (const [index, [path, contents]] of rows.entries()) {
    host.write(`${index}`, filesOf('base/1/1259', 'base/5/13390', path));
    t.deepEqual(contentsOfCluster(join(host.folder, `${index}`)), contents, path);
  }
});

test('the files of MariaDB and MySQL show databases and replicas', async (t) => {
  const host = new HostDirectory(t);
  const rows: readonly (readonly [Files, FoundServer['data']])[] = [
    [filesOf('lost+found/x'), 'none'],
    [filesOf('mysql/x', 'sys/x', 'test/db.opt', '#innodb_redo/x', 'ibdata1'), 'empty'],
    [filesOf('mysql/x', 'test/t.ibd'), 'own'],
    [filesOf('mysql/x', 'shop/db.opt'), 'own'],
    [filesOf('mysql/x', 'shop/db.opt', 'master.info'), 'standby'],
    [{ ...filesOf('shop/t.ibd'), 'b-relay-bin.index': './b.1\n./b.2\n' }, 'standby'],
  ];
  for (const [index, [files, data]] of rows.entries()) {
    host.write(`${index}`, files);
    const places = {
      ...placesIn(`${host.folder}/${index}\n${host.folder}/socket`),
      relayLog: 'b-relay-bin',
    };
    const dialect = 'master.info' in files ? MARIADB : MYSQL;
    t.is((await dataIn(places, dialect, 'false')).data, data, Object.keys(files).join());
  }
});

test("the users in Redis' files count instead of requirepass", (t) => {
  const host = new HostDirectory(t);
  const acl = 'dir HERE\naclfile users.acl\n';
  const rows = [
    ['user shop on >other', '', '', true],
    ['user default on nopass ~* &* +@all', '', '', false],
    [`user default on #${hash('sha256', 'hunter2')}\nuser shop off`, '', '', true],
    [acl, 'user shop on >hunter2', '', false],
    [acl, 'user default on >other', '', false],
    [acl, 'user default on >hunter2 nopass', '', false],
    [acl, 'user default on nopass >hunter2', '', true],
    [acl, 'user default off\nuser koi on >hunter2', 'koi', true],
  ] as const;
  for (const [conf, users, user, isKept] of rows) {
    host.write('.', { 'redis.conf': `requirepass hunter2\n${conf}`, 'users.acl': users });
    const login = { user, password: 'hunter2', passwordFile: '/password' };
    const why = whyOtherPassword(join(host.folder, 'redis.conf'), login);
    t.is(why === undefined, isKept, `${conf} ${users}`);
    t.notRegex(why ?? '', /hunter2/);
  }
});

test("a password is made once, for its owner alone, and Redis keeps its clients' one", async (t) => {
  const host = new HostDirectory(t);
  const [file, configuration] = [join(host.folder, 'password'), join(host.folder, 'redis.conf')];
  await makePassword(file, 'mysql');
  const made = readFileSync(file, 'utf8');
  t.regex(made, /^Ko1-\w{28}\n$/);
  t.is(statSync(file).mode & 0o777, 0o600);
  await makePassword(file, 'mysql');
  t.is(readFileSync(file, 'utf8'), made);
  host.write('.', { password: '', 'redis.conf': 'requirepass a" \\"b\\x21"\n' });
  const { password } = await askRedis({
    ...(await requestFor('redis', configuration)),
    step: 'secrets',
  });
  await makePassword(file, 'redis', password);
  t.is(readFileSync(file, 'utf8'), 'a "b!\n');
});

test("PgBouncer's first configuration keeps the users that it has, and is written once", async (t) => {
  const host = new HostDirectory(t);
  const ini = '[databases]\n; x =\n[users]\n[pgbouncer]\nlisten_port = 7000\nauth_type = trust\n';
  host.write('pooler', { 'pgbouncer.ini': ini, 'userlist.txt': '"shop" "own"' });
  const file = join(host.folder, 'pooler/pgbouncer.ini');
  const request = await requestFor('pgbouncer', file);
  t.deepEqual((await askPooler({ ...request, step: 'find' })).found?.pooler, {
    port: 7000,
    isConfigured: false,
  });
  const logins: Logins = [
    ['shop', 'hash'],
    ['b"ü', 'hash'],
    ['x\n"postgres', 'hash'],
  ];
  await askPooler({ ...request, logins });
  const written = host.read('pooler');
  t.is(written['userlist.txt'], '"shop" "own"\n"b""ü" "hash"\n');
  t.regex(
    written['pgbouncer.ini'] ?? '',
    /^\[databases\]\n\* =\n.*pool_mode = transaction\nauth_type = md5\n/s,
  );
  t.notRegex(written['pgbouncer.ini'] ?? '', /trust/);
  await askPooler({ ...request, logins: [['late', 'hash']] });
  t.deepEqual(host.read('pooler'), written);
  const { err } = host.setup(
    ['add-service-step', JSON.stringify({ kind: 'configure-pooler', file })],
    '[["shop", "secret',
  );
  t.regex(err, /users is not complete/);
  t.notRegex(err, /secret/);
});

test('apt must offer the version of the other hosts', (t) => {
  const policy = 'mariadb-server:\n  Installed: (none)\n  Candidate: 1:10.11.6-0+deb12u1\n';
  t.is(whyNotOffered('mariadb-server', '10.11', policy), undefined);
  t.regex(whyNotOffered('mariadb-server', '10.1', policy) ?? '', /offers mariadb-server 10.11.6/);
  t.is(
    whyNotOffered('mysql-server', '', '  Candidate: (none)'),
    'apt cannot find the package mysql-server',
  );
});

test('a service arrives with its group, and leaves the others and no stage behind', (t) => {
  const host = new HostDirectory(t);
  host.write('services', { '10-own/koi-service.yaml': 'agent: [' });
  const place = { kind: 'place', path: 'web.group/50-job', text: 'agent: command\n' } as const;
  t.like(step(host, place), { exit: 0, err: '' });
  t.like(step(host, { ...place, text: 'other' }), { exit: 0, err: '' });
  t.deepEqual(host.read('services'), {
    '10-own/koi-service.yaml': 'agent: [',
    'web.group/50-job/koi-service.yaml': 'agent: command\n',
  });
  t.deepEqual(readdirSync(host.folder).toSorted(), ['koi.yaml', 'services']);
  const { services, agent } = JSON.parse(step(host, { kind: 'catalog', agent: 'redis' }).out);
  t.like(services, [{ name: 'own' }, { name: 'job', group: 'web', priority: 50 }]);
  t.like(agent, { passwords: ['password-file'], status: { every: '1s' } });
});

test('K1: only root can read the file of a service whose check may have a secret', (t) => {
  const host = new HostDirectory(t);
  const checks = [
    'http://localhost/',
    '[nginx, -t]',
    'http://me:pw@localhost/',
    '{ url: "http://localhost/?t=sesame" }',
    '[probe, sesame]',
  ];
  const modes = checks.map((check, index) => {
    step(host, { kind: 'place', path: `s${index}`, text: `status:\n  master: ${check}\n` });
    return statSync(join(host.folder, `services/s${index}/koi-service.yaml`)).mode & 0o777;
  });
  t.deepEqual(modes, [0o644, 0o644, 0o600, 0o600, 0o600]);
});

test('M17: a check refuses a service with the address of an installed one', (t) => {
  const host = new HostDirectory(t);
  const text = 'agent: virtual-ip\ninterface: eth0\naddresses: 192.0.2.10/32\n';
  host.write('bin', { 'koi-admin': '#!/bin/sh\n' });
  host.write('services', { '60-address/koi-service.yaml': text.replace('/32', '/24') });
  const about = { agent: 'virtual-ip', passwords: [], data: 'unasked' } as const;
  const { err } = step(host, { kind: 'check', path: 'web.group/60-second', text, ...about });
  t.regex(err, /second has the same address \(192.0.2.10\) as .*60-address/);
});

test("a check has a stand-in for a missing password, and refuses to lose a standby's data", (t) => {
  const host = new HostDirectory(t);
  const admin = `#!/bin/sh
[ "$1" = try ] || exec test "$(ls -A "$3")" = 50-db
test -s "$(sed -n 's/^password-file: //p' "$2/koi-service.yaml")" && echo 'rewound: changes are lost'`;
  host.write('bin', { 'koi-admin': admin });
  const file = join(host.folder, 'missing');
  const check = {
    kind: 'check',
    path: '50-db',
    text: `password-file: ${file}\n`,
    agent: 'mariadb',
    passwords: [file],
  } as const;
  t.like(step(host, { ...check, data: 'accepted' }), {
    exit: 0,
    out: 'rewound: changes are lost\n',
  });
  t.regex(step(host, { ...check, data: 'kept' }).err, /would have to change the data on this host/);
  t.deepEqual(readdirSync(host.folder).toSorted(), ['bin', 'koi.yaml']);
});

test('an answer that is longer than a pipe holds arrives whole', (t) => {
  const host = new HostDirectory(t);
  host.write('services', { 'long/koi-service.yaml': `# ${'x'.repeat(200_000)}` });
  const question = JSON.stringify({ kind: 'catalog', agent: 'redis' });
  const command = [process.execPath, builtPrograms.setup, 'add-service-step', question];
  // The reader takes one byte at a time, so the pipe is full when the program is done.
  const { stdout } = spawnSync('sh', ['-c', '"$@" | dd bs=1 status=none', 'sh', ...command], {
    env: { PATH: process.env['PATH'], KOI_CONFIG: host.config },
  });
  t.like(JSON.parse(stdout.toString()).services, [{ name: 'long' }]);
});
