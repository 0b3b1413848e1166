// The keys and the priority that `add-service` gives an application next to a database.
import test from 'ava';
import type { AddingOptions } from '../../../../services/setup/src/adding/add-service.ts';
import { usualPriority } from '../../../../services/setup/src/adding/start-order.ts';
import { SHOP, type Sketch, server, serviceAt, withServers } from './adding-world.ts';
import { tryAdding } from './memory-adding.ts';

type Services = Readonly<Record<string, string>>;

const DATABASE = { '50-db': 'agent: postgresql' };
const STACK = { ...DATABASE, '60-address': 'agent: virtual-ip' };
const UNIT = 'systemd-unit unit=shop';
const BARE = 'agent: systemd-unit\nunit: shop.service\n';
const KEYS = 'failed: { restarts: 3, failover: false }';

/** `shop`: the priority and the line `failed` that b has for this service afterwards. */
async function add(
  services: Services,
  line: string,
  options: AddingOptions = {},
  sketch: Partial<Sketch> = {},
) {
  const hosts = { a: { services }, b: { services } };
  const result = await tryAdding({ hosts, ...sketch }, line, options);
  const found = result.world.host('b').services.find(({ name }) => name === 'shop');
  return { ...result, shop: [found?.priority, found?.text.match(/^failed.*/m)?.[0]] };
}

/** `layout`: words such as `50-postgresql`, each with an agent's name. */
function priorityIn(layout: string, agent: string): number {
  const services = layout
    .split(' ')
    .map((path) => serviceAt(path, `agent: ${path.replace(/^\d+-/, '')}`, 0));
  return usualPriority(agent, services) ?? Number.NaN;
}

test('a unit or command next to a database gets the keys, and starts after its address', async (t) => {
  for (const line of [UNIT, 'command command=/bin/shop']) {
    const { shop, said } = await add(STACK, line);
    t.deepEqual(shop, [70, KEYS]);
    t.regex(
      said,
      /shop starts after db, address\n.*restarts it in place, without failing over db\n/,
    );
    t.notRegex(said, /to change/);
  }
});

test('a unit in any other group gets only the restarts, and starts before its address', async (t) => {
  const { shop, said } = await add({ ...STACK, 'web.group/40-name': 'agent: dns' }, UNIT, {
    group: 'web',
  });
  t.deepEqual(shop, [30, 'failed: { restarts: 3 }']);
  t.notRegex(said, /failover|starts after|does not wait/);
});

test('an application starts after an address of any priority that leaves room', (t) => {
  for (let address = 0; address < 99; address++) {
    const priority = priorityIn(`50-redis ${address}-dns`, 'command');
    t.true(priority > Math.max(50, address) && priority <= 99, `${address}`);
  }
});

test('an address that is added later starts between the database and its application', (t) => {
  for (let database = 0; database < 98; database++) {
    const application = priorityIn(`${database}-mariadb`, 'command');
    const address = priorityIn(`${database}-mariadb ${application}-command`, 'virtual-ip');
    t.true(database < address && address < application, `${database}`);
  }
  t.is(priorityIn('50-mysql 70-command 80-ocf', 'virtual-ip'), 60);
  t.is(priorityIn('50-mysql 40-command', 'virtual-ip'), 60);
  t.is(priorityIn('70-command', 'virtual-ip'), 80);
});

test('the plan names an address for which the application cannot wait', async (t) => {
  for (const path of ['99-address', 'address']) {
    const { said } = await add({ ...DATABASE, [path]: 'agent: virtual-ip' }, UNIT);
    t.regex(said, /shop starts after db\n.*shop does not wait for address to start\..*READY: /s);
  }
});

test("a user's own choice wins, key by key", async (t) => {
  const early = await add(STACK, `${UNIT} failed.restarts=0 failed.timeout=5s`, { priority: 55 });
  t.deepEqual(early.shop, [55, 'failed: { restarts: 0, failover: false, timeout: 5s }']);
  const moving = await add(STACK, `${UNIT} failed.failover=true`);
  t.deepEqual(moving.shop, [70, 'failed: { restarts: 3, failover: true }']);
  t.regex(moving.said, /if shop fails more than 3 times, koi also fails over db/);
});

test('the keys are written although the witness is off', async (t) => {
  const { shop } = await add(STACK, UNIT, { via: 'a' }, { isWitnessOff: true });
  t.deepEqual(shop, [70, KEYS]);
});

test('a database that joins applications names the keys for those that lack them', async (t) => {
  const services = {
    '50-shop': BARE,
    '70-worker': `agent: command\n${KEYS}`,
    'web.group/50-site': 'agent: command',
  };
  const a = { ...withServers(server(SHOP)), services };
  const b = { ...withServers(server()), services };
  const { said } = await tryAdding({ hosts: { a, b } }, 'postgresql');
  t.true(said.includes(`add \`${KEYS}\` to the koi-service.yaml of shop\n`), said);
  t.regex(said, /shop does not wait for postgresql to start\..*READY: /s);
});

test('an existing service without the keys stays as it is', async (t) => {
  const services = { ...STACK, '50-shop': BARE };
  for (const ofB of [STACK, services]) {
    const hosts = { a: { services }, b: { services: ofB } };
    const { shop, said } = await add({}, UNIT, {}, { hosts });
    t.deepEqual(shop, [50, undefined]);
    t.regex(said, /a failure of shop takes db down too.*READY: /s);
  }
});

test('the result is not READY while another service of the master is down', async (t) => {
  const services = { ...STACK, '70-worker': `agent: command\n${KEYS}` };
  const hosts = { a: { services, down: 'worker' }, b: { services } };
  const { said } = await add({}, UNIT, {}, { hosts });
  t.regex(said, /shop runs on a\. Not READY: worker on a: it keeps failing/);
});
