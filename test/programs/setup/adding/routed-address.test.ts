// What `add-service` does for a virtual address that a provider or BGP routes, and what it refuses.
import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseServiceFile } from '@koi/lib/settings/service-file';
import test from 'ava';
import { ROOT } from '../../../../packaging/bundles.ts';
import { addressFindings } from '../../../../services/setup/src/adding/script-agent-inventory.ts';
import { MarkedPage } from '../../../static/man/marked-page.ts';
import { tryAdding } from './memory-adding.ts';

const FILE = '/etc/koi/hetzner.env';
const LINE = `virtual-ip address=203.0.113.10/32 interface=eth0 provider=/etc/koi/move environment-file=${FILE}`;
const HOST = { interfaces: { lo: ['127.0.0.1/8'], eth0: ['192.0.2.1/32'] } };
const HOSTS = { a: HOST, b: { ...HOST, passwords: { [FILE]: 'token' } } };

test("add-service copies a provider's credentials from the host that has them", async (t) => {
  const { said, failure, world } = await tryAdding({ hosts: HOSTS }, LINE);
  t.is(failure, '');
  t.regex(said, /provider: \/etc\/koi\/move\n.*copies it to a\n.*READY/s);
  t.is(world.passwordsMade, 0);
});

for (const mark of ['hetzner', 'aws']) {
  test(`the guide's commands for ${mark} install an example, and add a service with it`, async (t) => {
    const page = new MarkedPage('guides/hosters.md', ['a']);
    const [, install = '', add = ''] = page.lines(mark).map(({ line }) => line);
    const [, program = ''] = /examples\/hosters\/(\S+) \/etc\/koi\/$/.exec(install) ?? [];
    t.true(program !== '' && existsSync(join(ROOT, 'examples/hosters', program)), install);
    const host = { interfaces: { eth0: [], ens5: [] } };
    const hosts = { a: { ...host, passwords: { [`/etc/koi/${mark}.env`]: 'token' } }, b: host };
    const words = add.replace('koi-setup add-service ', '').replace(/\\\s+/, '');
    const { said, failure } = await tryAdding({ hosts }, words);
    t.is(failure, '');
    t.regex(said, new RegExp(`provider: /etc/koi/${program}\n.*READY`, 's'));
  });
}

test('a service cannot have both a provider and BGP', async (t) => {
  const text =
    '{ agent: virtual-ip, interface: lo, addresses: 192.0.2.9/32, provider: move, bgp-sessions: up }';
  const reading = parseServiceFile(text, '/x/koi-service.yaml', { shipped: join(ROOT, 'agents') });
  await t.throwsAsync(reading, { message: /either a provider or BGP/ });
});

test('add-service makes up no credentials for a provider', async (t) => {
  const { failure, world } = await tryAdding({ hosts: { a: HOST, b: HOST } }, LINE);
  t.regex(failure, /hetzner\.env is missing or empty on all hosts/);
  t.deepEqual(world.moments.trace, []);
});

test("add-service is not held up by the provider's time that an earlier address has stored", async (t) => {
  t.like(await tryAdding({ hosts: HOSTS, remembered: ['address'] }, LINE), { failure: '' });
});

test('add-service puts an address for BGP on lo, and refuses a whole network', async (t) => {
  const add = (address: string) =>
    tryAdding({ hosts: HOSTS }, `virtual-ip address=${address} bgp-sessions=uplink`);
  t.regex((await add('198.51.100.10/32')).said, /interface: lo\n.*READY/s);
  for (const wide of ['198.51.100.10/24', '2001:db8::10/32'])
    t.regex((await add(wide)).failure, /would announce a whole network/);
});

test('A1: a host objects to a program that its agent would not run', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'koi-provider-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const provider = join(folder, 'programs/move');
  const question = { kind: 'inventory', agent: 'virtual-ip', settings: { provider } } as const;
  const obstacle = () => addressFindings({ ...question, passwords: [] }).obstacle ?? 'none';
  t.regex(obstacle(), /is missing/);
  mkdirSync(join(folder, 'programs'));
  writeFileSync(provider, '');
  for (const [directoryMode, mode, sentence] of [
    [0o755, 0o755, /^none$/],
    [0o755, 0o644, /is not an executable file/],
    [0o755, 0o775, /a user other than root/],
    [0o777, 0o755, /a user other than root/],
  ] as const) {
    chmodSync(join(folder, 'programs'), directoryMode);
    chmodSync(provider, mode);
    t.regex(obstacle(), sentence);
  }
});
