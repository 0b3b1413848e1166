// Tests the examples for Hetzner Cloud with the real `hcloud`, and a stand-in for the API.
import { join } from 'node:path';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { missingNetwork, TestNetwork } from '../../daemons/cluster/test-network.ts';
import { FLOATING_IP, HetznerProject } from './hetzner-project.ts';
import { EXAMPLES, runOffline } from './offline-run.ts';

const test = skipIfMissing(
  anyTest.serial,
  missingNetwork(),
  missingProgram('hcloud', 'hcloud-cli'),
);

const ROUTED = '10.0.9.10';
const ADDRESSES = { 'hetzner-floating-ip': FLOATING_IP, 'hetzner-route': ROUTED };

let network: TestNetwork;
let project: HetznerProject;

anyTest.before('start', async () => {
  network = await TestNetwork.open(['host']);
  network.run('host', 'ip', 'address', 'add', '10.0.0.2/32', 'dev', 'lo');
  project = await HetznerProject.open(network, 'host');
});
anyTest.beforeEach('reset', () => project.reset());
anyTest.after.always('remove', () => {
  network?.close();
  project?.remove();
});

/** An example with an address, as a function of the host and the action. */
function example(name: string, address: string, changes: Readonly<Record<string, string>> = {}) {
  return (host: string, action: string) =>
    runOffline(network, 'host', [join(EXAMPLES, name), action, address], {
      ...project.variables,
      KOI_NODE: host,
      ...changes,
    });
}

for (const [name, address] of Object.entries(ADDRESSES)) {
  test(`${name}: the address moves, and only its owner hears "here"`, (t) => {
    const run = example(name, address);
    t.like(run('a', 'owner'), { code: 0, output: 'no server' });
    for (const host of ['a', 'c', 'c']) t.like(run(host, 'take'), { code: 0 });
    t.like(run('c', 'owner'), { code: 0, output: 'here' });
    t.regex(run('a', 'owner').output, /^(the server db-3|10\.0\.0\.4)$/);
    t.is(project.ownerOf('203.0.113.100'), 'b');
    t.deepEqual(project.now.routes[0], { destination: '10.0.9.100/32', gateway: '10.0.0.3' });
  });

  test(`${name}: check changes nothing, and the calls are as few as the guide says`, (t) => {
    const run = example(name, address);
    t.like(run('b', 'take'), { code: 0 });
    const [before, start] = [project.now, project.requests.length];
    t.like(run('a', 'owner'), { code: 0 });
    t.is(project.requests.length - start, 2);
    t.like(run('a', 'check'), { code: 0 });
    const requests = project.requests.slice(start + 2);
    t.true(requests.length <= 5, requests.join('\n'));
    t.regex(requests.filter((line) => !line.startsWith('GET')).join(), /^PUT \S+ \{\}$/);
    t.deepEqual(project.now, before);
  });

  test(`${name}: check finds what a takeover would lack`, (t) => {
    for (const [changes, sentence] of [
      [{ HCLOUD_TOKEN: 'made-up-reader' }, /token_readonly/],
      [{ HCLOUD_TOKEN: 'made-up-stranger' }, /unauthorized/],
      [{ HCLOUD_TOKEN: '' }, /HCLOUD_TOKEN is not set/],
      [{ SERVERS: 'a=db-1' }, /not found: db-1/],
    ] as const) {
      const { code, errors } = example(name, address, changes)('a', 'check');
      t.is(code, 1);
      t.regex(errors, sentence);
    }
  });

  test(`${name}: an API that is down fails each action`, (t) => {
    project.change({ isDown: true });
    for (const action of ['owner', 'take', 'check'])
      t.like(example(name, address)('a', action), { code: 1, output: '' });
  });
}

test('hetzner-floating-ip: an address is unassigned only if the API demands that', (t) => {
  const run = example('hetzner-floating-ip', FLOATING_IP);
  for (const host of ['a', 'b']) run(host, 'take');
  t.notRegex(project.requests.join(), /unassign/);
  project.change({ isStrict: true });
  t.like(run('a', 'take'), { code: 0 });
  t.is(project.ownerOf(FLOATING_IP), 'a');
});

test('hetzner-floating-ip: an IPv6 address finds its network, and an unknown one nothing', (t) => {
  t.like(example('hetzner-floating-ip', '2001:db8:1:2::1')('b', 'take'), { code: 0 });
  t.is(project.ownerOf('2001:db8:1:2::/64'), 'b');
  const { errors } = example('hetzner-floating-ip', '203.0.113.1')('b', 'take');
  t.regex(errors, /has no floating IP 203\.0\.113\.1: /);
});

test('hetzner-route: check notices that the server is another host', (t) => {
  const { errors } = example('hetzner-route', ROUTED)('b', 'check');
  t.regex(errors, /b has 10\.0\.0\.3, and this host has not/);
});

test('hetzner-floating-ip: check notices that the server is another host', (t) => {
  project.change({ servers: project.now.servers.map((one) => ({ ...one, publicIp: one.ip })) });
  t.like(example('hetzner-floating-ip', FLOATING_IP)('a', 'check'), { code: 0 });
  const { code, errors } = example('hetzner-floating-ip', FLOATING_IP, { SERVERS: 'a=b' })(
    'a',
    'check',
  );
  t.is(code, 1);
  t.regex(errors, /b has 10\.0\.0\.3, and this host has not/);
});
