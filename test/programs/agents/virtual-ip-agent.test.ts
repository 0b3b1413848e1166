// Tests the agent `virtual-ip` on a network of its own: addresses appear and disappear with the role, neighbours
// learn of it without asking, and an address that another host uses is never taken.

import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { missingNetwork, TestNetwork } from '../../daemons/cluster/test-network.ts';
import { ON_MASTER, type Settings, TrialService } from './trial-service.ts';

const test = skipIfMissing(anyTest.serial, missingNetwork());

const addresses = ['192.0.2.20/32', '192.0.2.21/24', '2001:db8::20/128'] as const;
const bare = addresses.map((address) => address.replace(/\/.*/, ''));

let network: TestNetwork;

anyTest.before('plug in', async () => {
  network = await TestNetwork.open(['a', 'b', 'neighbour']);
});
anyTest.after.always('unplug', () => network?.close());

/** The agent on a host. */
function open(t: ExecutionContext, host: string, settings: Settings = {}): TrialService {
  const service = new TrialService({
    agent: 'virtual-ip',
    settings: { interface: 'eth0', addresses, ...settings },
    enter: network.enter(host),
  });
  t.teardown(() => {
    service.run('stop');
    service.remove();
  });
  return service;
}

/** The addresses in `of` that a host has. */
function held(host: string, of: readonly string[] = bare): readonly string[] {
  const shown = network.run(host, 'ip', '-o', 'address', 'show', 'dev', 'eth0');
  return of.filter((address) => shown.includes(` ${address}/`));
}

/** Runs a status, and returns its exit code with the checks that it reports. */
function checked(service: TrialService, changes: Readonly<Record<string, string>>) {
  const file = join(service.tell, 'health');
  writeFileSync(file, '');
  return { code: service.run('status', changes).code, checks: readFileSync(file, 'utf8') };
}

/** Changes a network setting of a host's kernel. */
function set(host: string, name: string, value: number): void {
  network.run(host, 'sh', '-c', `echo ${value} >/proc/sys/net/${name}`);
}

/** After this time the neighbour would follow the regular announcement, too. */
const announcedEvery = 10_000;

/** Waits until the neighbour believes that these addresses are on a host. */
async function untilFollowed(t: ExecutionContext, host: string, of: readonly string[]) {
  const mac = network.macOf(host);
  const follows = () => of.every((address) => network.neighbour('neighbour', address) === mac);
  const explain = () => network.run('neighbour', 'ip', 'neigh', 'show');
  await t.notThrowsAsync(
    until(follows, {
      what: `the neighbour follows ${host}`,
      limit: announcedEvery,
      every: 20,
      explain,
    }),
  );
}

test('all addresses are added and removed, and each script reports the real state', (t) => {
  const service = open(t, 'a');
  t.deepEqual(service.run('start'), { code: 0, said: '' });
  t.is(service.run('status').code, 0);
  for (const _ of [1, 2]) t.deepEqual(service.runPromoted('promote'), { code: 0, said: '' });
  t.deepEqual(held('a'), bare);
  t.is(service.runPromoted('status').code, 90);
  // A backup that has the address must report that, so that it is demoted.
  t.is(service.run('status').code, 90);
  network.run('a', 'ip', 'address', 'del', addresses[0], 'dev', 'eth0');
  t.deepEqual(service.runPromoted('status'), {
    code: 90,
    said: 'another program removed 192.0.2.20/32 from eth0: koi has added it back',
  });
  t.deepEqual(held('a'), bare);
  network.run('a', 'ip', 'address', 'del', addresses[0], 'dev', 'eth0');
  network.run('b', 'ip', 'address', 'add', addresses[0], 'dev', 'eth0');
  const taken = service.runPromoted('status');
  network.run('b', 'ip', 'address', 'del', addresses[0], 'dev', 'eth0');
  t.is(taken.code, 1);
  t.regex(
    taken.said,
    /^eth0 has 192.0.2.21\/24 2001:db8::20\/128 but not 192.0.2.20\/32: .*192.0.2.20/,
  );
  for (const _ of [1, 2]) t.deepEqual(service.runPromoted('demote'), { code: 0, said: '' });
  t.deepEqual(held('a'), []);
  t.deepEqual(held('a', ['192.0.2.1', '2001:db8::1']), ['192.0.2.1', '2001:db8::1']);
  t.is(service.runPromoted('status').code, 91);
});

test('a neighbour learns the new place of each address without asking', async (t) => {
  for (const address of bare) {
    const elsewhere = ['lladdr', '02:00:00:00:00:01', 'dev', 'eth0', 'nud', 'reachable'];
    network.run('neighbour', 'ip', 'neigh', 'replace', address, ...elsewhere);
  }
  for (const host of ['a', 'b']) {
    const service = open(t, host);
    t.is(service.runPromoted('promote').code, 0);
    await untilFollowed(t, host, bare);
    t.is(service.runPromoted('demote').code, 0);
  }
});

test('a neighbour is told that the host is a router if it forwards IPv6, and only then', async (t) => {
  const [, , address] = bare;
  const service = open(t, 'a', { addresses: [addresses[2]] });
  for (const forwards of [1, 0]) {
    set('a', 'ipv6/conf/eth0/forwarding', forwards);
    // The neighbour first knows the sender as a router, or as a host that is none.
    const flags = forwards === 1 ? [] : ['router'];
    const elsewhere = ['lladdr', '02:00:00:00:00:01', 'dev', 'eth0', 'nud', 'reachable', ...flags];
    network.run('neighbour', 'ip', 'neigh', 'replace', address ?? '', ...elsewhere);
    t.is(service.runPromoted('promote').code, 0);
    await untilFollowed(t, 'a', [address ?? '']);
    const known = network.run('neighbour', 'ip', 'neigh', 'show', 'to', address ?? '');
    t.is(known.includes(' router '), forwards === 1, known);
    t.is(service.runPromoted('demote').code, 0);
  }
});

test('removing an address of koi removes no other, even if the kernel would do that', (t) => {
  for (const place of ['all', 'eth0']) set('a', `ipv4/conf/${place}/promote_secondaries`, 0);
  const ip = (...words: readonly string[]) => network.run('a', 'ip', ...words);
  const service = open(t, 'a', { addresses: ['192.0.2.20/24', '2001:db8::20/64'] });
  const other = open(t, 'a', { addresses: ['192.0.2.21/24'] });
  // As if a DHCP lease had expired and been renewed: the host's own address now comes after those of the services.
  ip('address', 'del', '192.0.2.1/24', 'dev', 'eth0');
  for (const one of [service, other]) t.is(one.runPromoted('promote').code, 0);
  const lease = ['brd', '+', 'label', 'eth0:dhcp', 'valid_lft', '3000', 'preferred_lft', '2000'];
  ip('address', 'add', '192.0.2.1/24', 'dev', 'eth0', ...lease);
  const route = ['default', 'via', '192.0.2.254', 'dev', 'eth0', 'src', '192.0.2.1'];
  ip('route', 'add', ...route);
  t.is(service.runPromoted('demote').code, 0);
  t.deepEqual(held('a', ['192.0.2.1', '192.0.2.20', '192.0.2.21']), ['192.0.2.1', '192.0.2.21']);
  const own = ip('-o', 'address', 'show', 'dev', 'eth0', 'to', '192.0.2.1/32');
  t.regex(own, / 192\.0\.2\.1\/24 brd 192\.0\.2\.255 .*eth0:dhcp\\/);
  t.regex(own, /valid_lft [23]\d{3}sec preferred_lft [12]\d{3}sec/);
  t.is(other.runPromoted('status').code, 90);
  t.is(other.runPromoted('demote').code, 0);
  t.deepEqual(held('a', ['192.0.2.1', '192.0.2.21', '2001:db8::1']), ['192.0.2.1', '2001:db8::1']);
  t.regex(ip('route'), /^default via 192\.0\.2\.254 .*src 192\.0\.2\.1/m);
  t.regex(ip('route'), /^192\.0\.2\.0\/24 .*src 192\.0\.2\.1/m);
  ip('route', 'del', ...route);
  ip('address', 'replace', '192.0.2.1/24', 'dev', 'eth0');
});

test("a host's own address stays where it is", (t) => {
  for (const [address, changes, sentence] of [
    ['192.0.2.1/24', {}, /^eth0 already has 192\.0\.2\.1\/24, and koi did not add it: /],
    ['192.0.2.1/32', { KOI_ELECTORS: 'a=192.0.2.1' }, /^192\.0\.2\.1 is host a's own address: /],
    ['192.0.2.2/24', { KOI_ELECTORS: 'b=192.0.2.2' }, /^192\.0\.2\.2 is host b's own address: /],
    ['2001:db8::1/64', {}, /^eth0 already has 2001:db8::1\/64/],
  ] as const) {
    const service = open(t, 'a', { addresses: [address] });
    const before = network.run('a', 'ip', '-br', 'address', 'show', 'dev', 'eth0');
    for (const [action, code] of Object.entries({ start: 1, promote: 94 })) {
      const ended = service.run(action, changes);
      t.is(ended.code, code, `${action} ${address}`);
      t.regex(ended.said, sentence);
    }
    const { code, checks } = checked(service, changes);
    t.is(code, 93);
    t.regex(checks, /addresses failed .* choose an address that no host has/);
    for (const action of ['demote', 'stop']) t.is(service.run(action, changes).code, 0);
    t.is(network.run('a', 'ip', '-br', 'address', 'show', 'dev', 'eth0'), before);
  }
});

test('an address that koi left behind is removed, even if /run was emptied since', (t) => {
  const service = open(t, 'a');
  t.is(service.runPromoted('promote').code, 0);
  rmSync(service.memory);
  t.is(service.run('status').code, 90);
  t.deepEqual(service.run('start'), { code: 0, said: '' });
  t.deepEqual(held('a'), []);
});

test('a master removes an address without a label, even if /run was emptied since', (t) => {
  const name = 'enx020000000001';
  network.run('a', 'ip', 'link', 'add', name, 'up', 'type', 'veth', 'peer', 'name', 'other');
  network.run('a', 'ip', 'link', 'set', 'other', 'up');
  t.teardown(() => void network.run('a', 'ip', 'link', 'del', name));
  const service = open(t, 'a', { interface: name, addresses: [addresses[0]] });
  t.is(service.runPromoted('promote').code, 0);
  rmSync(service.memory);
  t.is(service.runPromoted('demote').code, 0);
  t.notRegex(network.run('a', 'ip', '-o', '-4', 'address', 'show', 'dev', name), /inet/);
});

test('if another host uses one of the addresses, none of them is added', (t) => {
  const service = open(t, 'a');
  for (const address of [addresses[1], addresses[2]]) {
    const flags = address.includes(':') ? ['nodad'] : [];
    network.run('neighbour', 'ip', 'address', 'add', address, 'dev', 'eth0', ...flags);
    const sentence = `${address} is already in use: ${network.macOf('neighbour')} answers for it`;
    t.deepEqual(service.runPromoted('promote'), { code: 94, said: sentence });
    t.deepEqual(held('a'), []);
    network.run('neighbour', 'ip', 'address', 'del', address, 'dev', 'eth0');
  }
  t.is(service.runPromoted('promote').code, 0);
});

test('a host without a carrier is not chosen, and a master that loses it has failed', (t) => {
  const service = open(t, 'b');
  t.is(service.runPromoted('promote').code, 0);
  network.setCarrier('b', false);
  const lost = service.runPromoted('status');
  t.is(service.runPromoted('demote').code, 0);
  t.is(service.run('status').code, 93);
  t.is(service.run('status', { KOI_STATE: 'stopped' }).code, 0);
  t.deepEqual(service.runPromoted('promote'), { code: 94, said: 'eth0 has no carrier' });
  network.setCarrier('b', true);
  t.is(lost.code, 1);
  t.regex(lost.said, /^eth0 has .* but no carrier, so nobody can reach it here$/);
});

test('a database that does not listen on the addresses fails a check', async (t) => {
  const service = open(t, 'b');
  const ports = { '192.0.2.2': 5_001, '0.0.0.0': 5_002, '::': 5_003 };
  for (const [host, port] of Object.entries(ports)) {
    const server = network.start(
      'b',
      process.execPath,
      '-e',
      `net.createServer().listen(${port}, '${host}', console.log)`,
    );
    t.teardown(() => void server.kill());
    if (server.stdout !== null) await once(server.stdout, 'data');
  }
  const checksWith = (list: string) => checked(service, { KOI_SERVER_PORTS: list }).checks;
  t.regex(
    checksWith('5001'),
    /^check has-listener failed 0 no server is listening on 192.0.2.20 .*\nprevents has-listener serving/,
  );
  t.regex(
    checksWith('5001 5002'),
    /^check has-listener warning 0 no server is listening on 2001:db8::20,/,
  );
  t.regex(checksWith('5003'), /^check has-listener passed/);
  t.is(checksWith('5004'), '', 'the server is down');
  const proxied = service.with({ 'foreign-listener': 'yes' });
  t.is(checked(proxied, { KOI_SERVER_PORTS: '5001' }).checks, '');

  // The alarm is true: after a takeover, clients are refused.
  t.is(service.runPromoted('promote').code, 0);
  const connect = (port: number) =>
    network.run('b', 'bash', '-c', `: </dev/tcp/${bare[0]}/${port}`);
  t.notThrows(() => connect(5_002));
  t.throws(() => connect(5_001), { message: /Connection refused/ });
});

test('T5: a standby names an interface that could not take the addresses', (t) => {
  const missing = checked(open(t, 'b', { interface: 'ens3' }), {});
  t.is(missing.code, 93);
  t.regex(missing.checks, /^check interface failed \d+ this host has no interface ens3: /);
  network.run('b', 'sh', '-c', 'ip link add plain up type veth peer other && ip link set other up');
  t.teardown(() => void network.run('b', 'ip', 'link', 'del', 'plain'));
  const service = open(t, 'b', { interface: 'plain' });
  t.deepEqual(checked(service, {}), { code: 0, checks: '' });
  set('b', 'ipv6/conf/plain/disable_ipv6', 1);
  t.regex(
    checked(service, {}).checks,
    /^check interface failed \d+ IPv6 is not enabled on plain: /,
  );
});

test('addresses are removed even if the configuration has changed meanwhile', (t) => {
  const before = open(t, 'a');
  t.is(before.runPromoted('promote').code, 0);
  const changed = before.with({ interface: 'eth9', addresses: ['192.0.2.30/32'] });
  t.is(changed.run('status').code, 90);
  t.deepEqual(changed.runPromoted('demote'), { code: 0, said: '' });
  t.deepEqual(held('a'), []);
  const { code, said } = changed.run('start');
  t.is(code, 1);
  t.regex(said, /this host has no interface eth9, which is named in koi-service\.yaml$/);
});

test("the master's status adds and removes addresses, and leaves the others alone", async (t) => {
  const [kept, dropped, added] = addresses;
  const before = open(t, 'a', { addresses: [kept, dropped] });
  t.is(before.runPromoted('promote').code, 0);
  // An address that is removed and added again would lose this.
  network.run(
    'a',
    'ip',
    'address',
    'change',
    kept,
    'dev',
    'eth0',
    'valid_lft',
    '3000',
    'preferred_lft',
    '3000',
  );
  const [, , address = ''] = bare;
  const elsewhere = ['lladdr', '02:00:00:00:00:01', 'dev', 'eth0', 'nud', 'reachable'];
  network.run('neighbour', 'ip', 'neigh', 'replace', address, ...elsewhere);
  const changed = before.with({ addresses: [kept, added] });
  t.is(changed.runPromoted('status').code, 90);
  t.deepEqual(held('a'), [bare[0], address]);
  t.regex(network.run('a', 'ip', '-o', 'address', 'show', 'to', kept), /valid_lft \d+sec/);
  await untilFollowed(t, 'a', [address]);
  t.deepEqual(changed.runPromoted('status'), { code: 90, said: '' });
  t.is(before.runPromoted('demote').code, 0);
  t.deepEqual(held('a'), []);
});

test('new settings that cannot be applied take no address away', (t) => {
  const before = open(t, 'a');
  t.is(before.runPromoted('promote').code, 0);
  for (const [settings, cause] of [
    [{ interface: 'eth9' }, /: this host has no interface eth9$/m],
    [{ addresses: ['192.0.2.30/32', '192.0.2.2/32'] }, /192\.0\.2\.2\/32 is already in use/],
    [{ addresses: ['192.0.2.1/24'] }, /eth0 already has 192\.0\.2\.1\/24/],
  ] as const) {
    const { code, checks } = checked(before.with(settings), ON_MASTER);
    t.is(code, 90);
    t.regex(checks, cause);
    t.deepEqual(held('a', [...bare, '192.0.2.30']), bare);
  }
});

test('a status adds no address after the lease has ended', (t) => {
  const before = open(t, 'a', { addresses: [addresses[0]] });
  t.is(before.runPromoted('promote').code, 0);
  writeFileSync(join(before.folder, 'lease'), '1 1 0\n');
  const changed = before.with({ addresses });
  t.is(changed.runPromoted('status', { KOI_LEASE: before.folder }).code, 90);
  t.deepEqual(held('a'), [bare[0]]);
});

/** Gives host a two interfaces of its own, `front` and `back`. Returns a function that renames one. */
function plugTwo(t: ExecutionContext) {
  const ip = (line: string) => network.run('a', 'ip', ...line.split(' '));
  ip('link add front group 7 up type veth peer name back');
  ip('link set back up');
  t.teardown(() => ip('link del group 7'));
  return (from: string, to: string) => {
    ip(`link set ${from} down`);
    ip(`link set ${from} name ${to} up`);
  };
}

const FRONT = { interface: 'front', addresses: ['198.51.100.20/24'] };
const holders = () => network.run('a', 'ip', '-brief', 'address', 'show', 'to', '198.51.100.20');

test('a master keeps its address on a renamed interface, and says what to correct', (t) => {
  const rename = plugTwo(t);
  const service = open(t, 'a', FRONT);
  t.is(service.runPromoted('promote').code, 0);
  rename('front', 'lan0');
  const { code, checks } = checked(service, ON_MASTER);
  t.is(code, 90);
  t.regex(checks, /no interface front/);
  t.deepEqual(checked(service.with({ interface: 'lan0' }), ON_MASTER), { code: 90, checks: '' });
  t.regex(holders(), /^lan0/);
  t.is(service.runPromoted('demote').code, 0);
  t.is(holders().trim(), '');
});

for (const [title, renames] of Object.entries({
  'a renamed interface': [['front', 'lan0']],
  'an interface whose name another one has taken': [
    ['front', 'lan0'],
    ['back', 'front'],
  ],
} as const)) {
  test(`a demotion removes the address from ${title}`, (t) => {
    const rename = plugTwo(t);
    const service = open(t, 'a', FRONT);
    t.is(service.runPromoted('promote').code, 0);
    for (const [from, to] of renames) rename(from, to);
    t.is(service.runPromoted('demote').code, 0);
    t.is(holders().trim(), '');
  });
}

test('a standby with a renamed interface cannot be promoted, and says why', (t) => {
  const rename = plugTwo(t);
  const service = open(t, 'a', FRONT);
  t.is(service.run('start').code, 0);
  rename('front', 'lan0');
  const { code, checks } = checked(service, {});
  t.is(code, 93);
  t.regex(checks, /^check interface failed 0 this host has no interface front/);
});
