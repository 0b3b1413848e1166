// Tests the guide to deploying an application by typing it for two hosts and a witness. Another client keeps one
// session with PostgreSQL through all that happens to the application.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { MarkedPage, typedLinesIn } from '../static/man/marked-page.ts';
import { missingForGuests } from './guest-base.ts';
import { trialPackage } from './trial-package.ts';
import { DESK, PAIR, Workstation } from './workstation.ts';

const here = skipIfMissing(test.serial, missingForGuests());
const page = new MarkedPage('guides/deploying.md', PAIR);
const ADDRESS = '192.0.2.10';
const LIBRARIES = ['python3-psycopg2', 'python3-redis'];

const INSTALL_SHOP = `set -e
apt-get install -y --no-install-recommends ${LIBRARIES.join(' ')}
useradd --system shop
install -D '${join(import.meta.dirname, 'shop.py')}' /opt/shop/1/shop
cd /opt/shop
echo 'create table orders (number serial)' >1/1.sql
cp -r 1 2 && echo 'alter table orders add note text' >2/2.sql
cp -r 2 3 && echo 'alter table oders add price int' >3/3.sql
ln -s 1 current
printf 'PGPASSWORD="change me"\\nREDIS_PASSWORD=%s\\n' "$(cat /etc/koi/redis.password)" >/etc/shop.env
echo '${page.block('unit')}' >/etc/systemd/system/shop.service`;

/** The start of a client with default settings, which ends with its only session. */
const CONNECT = `import psycopg2, select, time
session = psycopg2.connect("postgresql://shop@${ADDRESS}/shop", password="change me")
session.autocommit = True
ask = session.cursor().execute`;

const WRITE = `ask("create table deeds ()")
while True: ask("insert into deeds default values"); time.sleep(0.2)`;

/** These clients send nothing while they wait. */
const WAITING = {
  listener: 'ask("listen news")\nwhile True: select.select([session], [], []); session.poll()',
  report: 'ask("select pg_sleep(3600)")',
};

let desk: Workstation;
/** The orders that the shop has confirmed. */
let orders = 0;

const clients = () => desk.guests.guest(DESK);
const psql = (statement: string) => `runuser -u postgres -- psql -XAt shop -c "${statement}"`;
const epoch = async () => (await desk.guests.membership()).epoch;

async function startClient(name: string, program: string): Promise<void> {
  await clients().type(`systemd-run --unit=${name} python3 -c '${CONNECT}\n${program}'`);
}

/** The lines of a block's output that a text lacks. In the guide, `…` stands for any text. */
function lackingIn(said: string, mark: string): readonly string[] {
  return page
    .block(mark)
    .split('\n')
    .filter((line) => typedLinesIn(line).length === 0)
    .filter((line) => !line.split('…').every((part) => said.includes(part)));
}

/** Types a block, and compares the output with the guide's. */
async function typeBlock(t: ExecutionContext, mark: string, lines = page.lines(mark)) {
  const said = (await desk.typeLines(lines)).join('');
  t.log(said);
  t.deepEqual(lackingIn(said, mark), []);
}

/** Waits until the shop takes an order, and checks that it has all earlier ones. */
async function assertShop(t: ExecutionContext, host: string, version: string): Promise<void> {
  const order = `curl --fail --silent --show-error --max-time 10 http://${ADDRESS}:8000`;
  const answer = JSON.parse(await clients().untilSucceeds(order, 300));
  t.like(answer, { host, version });
  t.true(answer.orders > orders);
  orders = answer.orders;
}

async function assertSessionWrites(t: ExecutionContext): Promise<void> {
  const count = psql('select count(*) from deeds');
  const before = Number(await desk.host('a').untilSucceeds(count, 300));
  await desk.host('a').untilSucceeds(`[ $(${count}) -gt ${before + 1} ]`, 300);
  t.is(await clients().property('writer', 'ActiveState'), 'active');
}

test.before('install', async (t) => {
  t.timeout(900_000);
  const packages = ['postgresql', 'redis-server', 'curl', ...LIBRARIES];
  desk = await Workstation.open(trialPackage(), ['a', 'b', 'c'], packages);
  await clients().type('apt-get install -y --no-install-recommends curl python3-psycopg2');
  await desk.install();
});
test.afterEach.always('explain', async (t) => {
  if (t.passed) return;
  t.log((await desk.host('c').attempt('koi-admin get-cluster; koi-admin events | tail -n 30')).out);
});
test.after.always('remove', async () => await desk?.guests.close());

here('the application joins its databases and their address', async (t) => {
  t.timeout(1_200_000);
  await desk.typeLines(page.lines('databases'));
  if ((await desk.untilReady()) !== 'a') await desk.host('a').type('koi-admin promote a --wait');
  await desk.typeLines(new MarkedPage('guides/postgresql.md').lines('database'));
  await startClient('writer', WRITE);
  await desk.typeOnPair(INSTALL_SHOP);
  await typeBlock(t, 'add');
  const [keys = 'the keys'] = /failed: \{.*?\}/.exec(page.text) ?? [];
  await desk.typeOnPair(`grep -Fx '${keys}' /etc/koi/services/*-shop/koi-service.yaml`);
  await assertShop(t, 'a', '1');
  await assertSessionWrites(t);
  t.is(await desk.untilReady(), 'a');
});

here('a crash restarts only the application', async (t) => {
  const before = await epoch();
  await typeBlock(t, 'crash');
  await assertShop(t, 'a', '1');
  await assertSessionWrites(t);
  t.is(await desk.untilReady(), 'a');
  t.is(await epoch(), before);
});

here('a deployment migrates the schema, and is no failure', async (t) => {
  const since = Date.now();
  await typeBlock(t, 'deploy');
  await assertShop(t, 'a', '2');
  await desk.host('a').type(psql('select note from orders'));
  await assertSessionWrites(t);
  t.notRegex(await desk.host('a').journal('koi-runner', since), /shop: (failed|stop)/);
});

here('a broken deployment is named, and the databases continue', async (t) => {
  t.timeout(300_000);
  const failing = page.lines('broken').map(({ host, line }) => {
    return { host, line: line.startsWith('systemctl') ? `! ${line} 2>&1` : line };
  });
  await typeBlock(t, 'broken', failing);
  const master = desk.host('a');
  // By then its quick restarts are used up.
  await master.untilSucceeds("koi-admin events | grep -F '(restart 6)'", 2_000);
  const { code, out } = await master.attempt(page.line('verdict'));
  t.log(out);
  t.not(code, 0);
  t.deepEqual(lackingIn(out, 'verdict'), []);
  await assertSessionWrites(t);
});

here('a rollback brings the application back', async (t) => {
  t.timeout(300_000);
  await typeBlock(t, 'rollback');
  await assertShop(t, 'a', '2');
  await assertSessionWrites(t);
  t.is(await desk.untilReady(), 'a');
});

here('the session outlives 15 s without the switch', async (t) => {
  t.timeout(300_000);
  const since = Date.now();
  const startSwitch = desk.guests.network.stopSwitch();
  await sleep(15_000);
  startSwitch();
  await assertShop(t, 'a', '2');
  await assertSessionWrites(t);
  t.regex(await desk.host('a').journal('koi-runner', since), /its suspended primary continues/);
  t.is(await desk.untilReady(), 'a');
});

here('after a power cut the application answers from the other host', async (t) => {
  t.timeout(600_000);
  await desk.guests.cutPower('a');
  await assertShop(t, 'b', '2');
  await clients().untilSucceeds('systemctl is-failed writer', 300);
  await desk.guests.switchOn('a');
  t.is(await desk.untilReady(), 'b');
});

here('a reboot of all hosts leaves no client waiting', async (t) => {
  t.timeout(600_000);
  const { guests } = desk;
  for (const [name, program] of Object.entries(WAITING)) await startClient(name, program);
  const waiting = "select count(*) from pg_stat_activity where query ~ '^(listen|select pg_sleep)'";
  await desk.host('b').untilSucceeds(`${psql(waiting)} | grep -x 2`, 300);
  const hosts = guests.others(DESK).map(({ name }) => name);
  await Promise.all(hosts.map((host) => guests.shutDown(host)));
  for (const name of Object.keys(WAITING))
    await clients().untilSucceeds(`systemctl is-failed ${name}`, 300);
  await Promise.all(hosts.map((host) => guests.switchOn(host)));
  await assertShop(t, await desk.untilReady(), '2');
});
