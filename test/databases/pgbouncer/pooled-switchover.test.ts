// Tests the agent pgbouncer with real servers, poolers and clients. All tests share one cluster.
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CheckResult } from '@koi/gen/koi/cluster/v1/service_pb';
import { testsOn } from '../common/shared-cluster.ts';
import { BIN } from '../postgresql/postgres-files.ts';
import type { PooledClient } from './pooled-client.ts';
import { PooledCluster, poolerIn, SERVERS, serverAfter } from './pooled-cluster.ts';

// A slow machine must not cause a failover, after which clients do get errors.
const cluster = new PooledCluster('shared_buffers = 16MB\nfsync = off\n', { masterLease: 4_000 });
const test = testsOn(cluster);

const psql = (host: string, ...words: readonly string[]) =>
  cluster.client(host, 'psql', '-XAt', ...words);

function untilPrints(client: PooledClient, pattern: RegExp) {
  return cluster.koi.until(`a client prints ${pattern}`, () => pattern.test(client.output));
}

/** What a new client of a host's pooler prints. It shows whether a failed check is a true alarm. */
async function answerOn(host: string): Promise<string> {
  const client = psql(host, '-c', 'select 6 * 7');
  await client.ended;
  return client.output;
}

/** A client of `app` in the middle of a transaction. */
async function openTransaction(...words: readonly string[]): Promise<PooledClient> {
  const client = psql('app', ...words).type('begin; insert into row values (0);');
  await untilPrints(client, /INSERT/);
  return client;
}

/** Resolves with the text of the check. */
async function untilCheck(host: string, name: string, result: CheckResult): Promise<string> {
  const find = (view: Parameters<typeof poolerIn>[0]) =>
    poolerIn(view, host)?.checks.find((one) => one.name === name && one.result === result);
  return (
    find(
      await cluster.koi.until(
        `${name} on ${host} has the result ${result}`,
        (view) => find(view) !== undefined,
      ),
    )?.text ?? ''
  );
}

/** Changes files of a pooler, and waits until they are in force. */
async function load(host: string, change: () => unknown): Promise<void> {
  const loads = () =>
    cluster.koi
      .host(host)
      .lines('runner')
      .filter((line) => line.includes('ini is now in effect')).length;
  const before = loads();
  change();
  await cluster.koi.until(`${host} has loaded its files`, () => loads() > before);
}

/** How often the log of `app`'s PgBouncer has a word. */
function timesLogged(word: string): number {
  const log = readFileSync(join(cluster.files.folder, 'app/sockets/pgbouncer.log'), 'utf8');
  return log.split(word).length - 1;
}

/** Orders a switchover, and waits until `app` holds its clients. */
async function announce(): Promise<string> {
  const { master } = await cluster.untilSettled();
  const before = timesLogged('SIGUSR1');
  await cluster.koi.admin.of('app').promoteRunner({ runner: serverAfter(master), force: true });
  await cluster.koi.until('app holds its clients', () => timesLogged('SIGUSR1') > before);
  return master;
}

/** Runs `work` while clients on `app` and on a server write, some with a new connection for each transaction. */
async function underLoad(work: () => Promise<unknown>) {
  const first = (await cluster.untilSettled()).master;
  cluster.servers.ask(first, 'truncate row');
  const clients = [['app'], ['app', '-C'], ['a']].map(([host = '', ...words], index) =>
    cluster
      .client(host, 'pgbench', '-n', '-c4', '-j4', '-T900', '-f-', ...words)
      .type(`begin;\ninsert into row values (${index});\n\\sleep 30 ms\ncommit;`)
      .endInput(),
  );
  await cluster.koi.until(
    'all clients write',
    () => cluster.servers.ask(first, 'select count(distinct n) from row') === '3',
  );
  await work();
  const { master } = await cluster.untilSettled();
  const ends = await Promise.all(clients.map((client) => client.finish()));
  const committed = ends.reduce((sum, one) => sum + one.committed, 0);
  return {
    errors: ends.flatMap(({ errors }) => errors),
    lost: committed - Number(cluster.servers.ask(master, 'select count(*) from row')),
  };
}

test('no client gets an error in a switchover', async (t) => {
  const result = await underLoad(async () => {
    for (const _ of SERVERS) await cluster.switchToNext();
  });
  t.deepEqual(result, { errors: [], lost: 0 });
});

test('a pause breaks off no login, after which PgBouncer would refuse new transactions', async (t) => {
  const slow = "* =\nslow = dbname=postgres connect_query='select pg_sleep(0.4)'";
  await load('app', () => cluster.configure('app', (text) => text.replace('* =', slow)));
  const { master } = await cluster.untilSettled();
  const idle = psql('app', 'slow').type('select 6 * 7;');
  await untilPrints(idle, /42/);
  // For these clients, the pooler opens one connection after the other.
  const busy = cluster.client('app', 'pgbench', '-n', '-c20', '-T900', '-f-', 'slow');
  busy.type('select pg_sleep(0.1);').endInput();
  const count = "select count(*) > 0 from pg_stat_activity where query = 'select pg_sleep(0.1);'";
  await cluster.koi.until('they work', () => cluster.servers.ask(master, count) === 't');
  const resumes = timesLogged('RESUME');
  await cluster.switchToNext();
  await cluster.koi.until('the pause is over', () => timesLogged('RESUME') > resumes);
  t.is(await idle.type('select 1;').endInput().ended, 0, idle.output);
  t.deepEqual((await busy.finish()).errors, []);
});

test('a rolling restart leaves the poolers running, except one that waits for a restart', async (t) => {
  cluster.configure('b', (text) => `${text}listen_backlog = 200\n`);
  await cluster.koi.until(
    'b waits for a restart',
    (view) => poolerIn(view, 'b')?.pendingRestart === 'listen_backlog',
  );
  const before = SERVERS.map((host) => cluster.poolerOf(host));
  t.deepEqual(await underLoad(() => cluster.admin('restart')), { errors: [], lost: 0 });
  t.deepEqual(
    SERVERS.filter((host) => !before.includes(cluster.poolerOf(host))),
    ['b'],
  );
});

test('a mistake in pgbouncer.ini is named with its line, and does not stop a switchover', async (t) => {
  const file = cluster.configure('app', (text) => `${text}\n; more\nmax_clients = 5\n`);
  const text = await untilCheck('app', 'configuration-starts', CheckResult.WARNING);
  t.true(text.startsWith(`${file}:13: `) && text.includes('max_clients'), text);
  t.deepEqual(await underLoad(() => cluster.switchToNext()), { errors: [], lost: 0 });
});

test('no part of a line that PgBouncer refuses appears in a check or in the log', async (t) => {
  const line = 'shop = postgres://app:hunter@db/shop?sslmode=require';
  cluster.configure('app', (text) => text.replace('* =', `* =\n${line}`));
  const view = await cluster.koi.until('the line is named', (now) =>
    (poolerIn(now, 'app')?.checks ?? []).some(({ text }) => /ini:3: unrecognized /.test(text)),
  );
  const texts = poolerIn(view, 'app')?.checks.map(({ text }) => text) ?? [];
  t.notRegex([...texts, ...cluster.koi.host('app').lines('runner')].join(), /hunter/);
});

test('an included file in Latin-1 with the line ends of Windows keeps its bytes', async (t) => {
  const file = join(cluster.files.folder, 'app/latin.ini');
  const line =
    "latin = dbname=postgres client_encoding=latin1 connect_query='set my.word = ''\xe4\xa0'''";
  cluster.files.write(file, '');
  writeFileSync(file, `; \xe4\r\n[databases] ${line}\r\n`, 'latin1');
  await load('app', () => cluster.configure('app', (text) => `${text}%include latin.ini\r\n`));
  const query = "select encode(convert_to(current_setting('my.word'), 'latin1'), 'hex')";
  const client = psql('app', 'latin', '-c', query);
  await client.ended;
  t.is(client.output.trim(), 'e4a0');
});

test("T5: a standby's pooler that would refuse the clients of the master's fails a check", async (t) => {
  const { master } = await cluster.untilSettled();
  const standby = serverAfter(master);
  const withClients = (text: string) => `${text}max_client_conn = 150\n`;
  cluster.configure(master, (text) => withClients(text).replace('127.0.0.1', '*'));
  t.regex(
    await untilCheck(standby, 'serves-same-clients', CheckResult.FAILED),
    /^listen_addr is loopback here, and all addresses on \w+\..* max_client_conn$/,
  );
  cluster.configure(master, (text) => text);
  await cluster.koi.until('no pooler is compared', (view) =>
    [...SERVERS, 'app'].every((host) =>
      poolerIn(view, host)?.checks.every(({ name }) => name !== 'serves-same-clients'),
    ),
  );
});

test('session mode is named, and nobody waits for its clients', async (t) => {
  cluster.configure('app', (text) =>
    text.replace('* =', '* =\nold = dbname=postgres pool_mode=session'),
  );
  t.regex(
    await untilCheck('app', 'holds-clients', CheckResult.WARNING),
    /the database old \(.*ini:3\)/,
  );
  await openTransaction('old');
  await cluster.switchToNext();
  t.notRegex(cluster.koi.host('app').lines('runner').join('\n'), /still open/);
});

test('a transaction that stays open is ended, and the held clients continue', async (t) => {
  const slow = await openTransaction();
  const master = await announce();
  const held = psql('app', '-c', 'insert into row values (0) returning inet_server_addr()');
  t.is(await held.ended, 0, held.output);
  t.true(held.output.startsWith(cluster.network.addressOf(serverAfter(master))), held.output);
  t.is(await slow.type('commit;').endInput().ended, 2);
});

test('a switchover that is called off lets the clients continue with the same primary', async (t) => {
  await cluster.set('app', 'before-switchover: { timeout: 25s }');
  const slow = await openTransaction();
  const master = await announce();
  const held = psql('app', '-c', 'select inet_server_addr()');
  await cluster.admin('promote', master);
  await held.ended;
  t.is(held.output.trim(), cluster.network.addressOf(master));
  t.is(await slow.type('commit;').endInput().ended, 0);
});

test('a pooler that ends is started again, and one that cannot start moves no master', async (t) => {
  const { master, epoch } = await cluster.untilSettled();
  cluster.configure(master, (text) => text.replace('127.0.0.1', '127.0.0.1\nlisten_port = 5432'));
  await cluster.koi.until('the port is pending', (view) =>
    /listen_port/.test(poolerIn(view, master)?.pendingRestart ?? ''),
  );
  process.kill(cluster.poolerOf(master), 'SIGKILL');
  await cluster.koi.until('koi says why', ({ warnings }) =>
    /another program is already listening on 127.0.0.1:5432/.test(warnings.join()),
  );
  await untilCheck(master, 'answers', CheckResult.FAILED);
  t.regex(await answerOn(master), /Connection refused/);
  cluster.configure(master, (text) => text);
  t.is((await cluster.untilSettled()).epoch, epoch);
  t.is(await psql(master, '-c', 'insert into row values (0)').ended, 0);
});

test('the cluster warns if the pooler of a passive host cannot reach the primary', async (t) => {
  const impatient = 'client_login_timeout = 1\nquery_wait_timeout = 1\nserver_login_retry = 1\n';
  cluster.configure('app', (text) => `${text.replace('* =', '* = port=5433')}${impatient}`);
  const { warnings } = await cluster.koi.until('it warns', (view) =>
    /clients of app/.test(view.warnings.join()),
  );
  t.regex(warnings.join(), /reaches-primary.*ECONNREFUSED.*5433/);
  t.regex(await answerOn('app'), /_timeout|cannot connect|login has been failing/);
  cluster.configure('app', (text) => text);
  await cluster.untilSettled();
});

test('a broken user list or certificate is refused, and a skipped rule is named', async (t) => {
  const write = (name: string, text: string) =>
    cluster.files.write(join(cluster.files.folder, 'c', name), text);
  const untilWarns = (pattern: RegExp) =>
    cluster.koi.until(`c warns of ${pattern}`, (view) =>
      (poolerIn(view, 'c')?.checks ?? []).some(({ text }) => pattern.test(text)),
    );
  write('userlist.txt', 'app secret\n');
  await untilWarns(/broken auth file/);
  await cluster.switchToNext();
  await cluster.untilSettled();
  t.is(await psql('c', '-c', 'select 1').ended, 0);
  write('userlist.txt', '"app" "secret"\n');
  write('wrong', 'host all all 127.0.0.1/32 md55\n');
  cluster.configure(
    'c',
    (text) =>
      `${text}client_tls_sslmode = allow\nclient_tls_cert_file = wrong\nclient_tls_key_file = wrong\n`,
  );
  await untilWarns(/TLS setup failed.*previous configuration/);
  cluster.configure('c', (text) => `${text}auth_type = hba\nauth_hba_file = wrong\n`);
  await untilWarns(/is ignoring.*line 1.*md55/);
  await cluster.set('c', 'tls-domain: koi.invalid');
  cluster.configure('c', (text) => `${text}server_tls_sslmode = verify-full\n`);
  await untilWarns(/cannot reach the primary at [abc]\.koi\.invalid/);
  cluster.configure('c', (text) => text);
  await cluster.untilSettled();
});

test('clients that wait for a pause by hand are reported', async (t) => {
  process.kill(cluster.poolerOf('app'), 'SIGUSR1');
  const held = psql('app', '-c', 'select 1');
  t.regex(
    await untilCheck('app', 'serves-clients', CheckResult.WARNING),
    /app in database postgres/,
  );
  process.kill(cluster.poolerOf('app'), 'SIGUSR2');
  t.is(await held.ended, 0);
});

test('a pooler that has met the primary as a standby no longer calls it read-only', async (t) => {
  const { master } = await cluster.untilSettled();
  await cluster.admin('demote', '--wait');
  const probe = ['-h', join(cluster.files.folder, master, 'sockets')];
  await cluster.koi.until('it stands by', () => spawnSync(`${BIN}/pg_isready`, probe).status === 0);
  // A new process holds nobody, and still knows the last primary.
  await cluster.admin('stop', 'app', '--wait');
  await cluster.admin('start', 'app', '--wait');
  await untilPrints(psql('app', '-c', 'show in_hot_standby'), /^on/);
  await cluster.admin('promote', master, '--wait');
  await cluster.untilSettled();
  const client = psql('app', 'target_session_attrs=read-write', '-c', 'select 1');
  t.is(await client.ended, 0, client.output);
});

test('a new password in the user list applies without a reload by hand', async (t) => {
  await cluster.untilSettled();
  await load('c', () =>
    cluster.files.write(join(cluster.files.folder, 'c/userlist.txt'), '"app" "another"\n'),
  );
  const client = psql('c', '-c', 'select 1');
  await client.ended;
  t.regex(client.output, /password authentication failed/);
});

test('a pause ends automatically if koi-runner and the agent die', async (t) => {
  await cluster.set('app', 'pause-limit: 8s');
  const fixed = `* =\nfixed = dbname=postgres host=${cluster.network.addressOf('a')}`;
  await load('app', () => cluster.configure('app', (text) => text.replace('* =', fixed)));
  if ((await cluster.untilSettled()).master === 'a') await cluster.switchToNext();
  await cluster.untilSettled();
  await openTransaction();
  await announce();
  const view = await cluster.koi.until('the agent that takes the action is known', (now) => {
    const { action, processId = 0 } = poolerIn(now, 'app') ?? {};
    return action === 'before-switchover' && processId > 0;
  });
  cluster.koi.host('app').signal('runner', 'SIGKILL');
  process.kill(-(poolerIn(view, 'app')?.processId ?? Number.NaN), 'SIGKILL');
  const held = psql('app', 'fixed', '-c', 'select 6 * 7');
  await untilPrints(held, /42/);
  cluster.koi.host('app').startDaemon('runner');
  await cluster.untilSettled();
  t.is(await held.ended, 0);
});

test('after a power cut, a client that waits for the dead host is disconnected', async (t) => {
  const { master } = await cluster.untilSettled();
  const waiting = (await openTransaction()).type('select pg_sleep(600);').endInput();
  cluster.cutPower(master);
  await untilPrints(waiting, /connection to server was lost/);
  const next = psql('app', '-c', 'insert into row values (0)');
  t.is(await next.ended, 0, next.output);
});
