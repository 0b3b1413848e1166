// Tests which changes of a machine's sysfs make it another machine (M8).
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { identifyBoot } from './machine-identity.ts';

type Files = Readonly<Record<string, string>>;

function link(name: string, ifindex: number, address: string, more: Files = {}): Files {
  const files = Object.entries({ type: '1', ifindex: String(ifindex), address, ...more });
  return Object.fromEntries(files.map(([file, text]) => [`sys/class/net/${name}/${file}`, text]));
}

const UUID = 'sys/class/dmi/id/product_uuid';
const CARD = { device: '' };
const DISK = { 'etc/machine-id': 'a1', ...link('lo', 1, '00:00:00:00:00:00', { type: '772' }) };
const SERVER = { ...DISK, [UUID]: 'b2', ...link('eth0', 2, '52:54:00:00:00:01', CARD) };
const CONTAINER = {
  ...DISK,
  ...link('gretap0', 2, '00:00:00:00:00:00'),
  ...link('eth0', 9, '02:00:00:00:00:01'),
};

function bootOf(t: ExecutionContext, files: Files, bootId = 'first') {
  const root = mkdtempSync(join(tmpdir(), 'koi-machine-'));
  t.teardown(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), `${text}\n`);
  }
  return identifyBoot(bootId, root);
}

const CHANGES: Readonly<Record<string, readonly [before: Files, change: Files, isSame: boolean]>> =
  {
    'another UUID': [SERVER, { [UUID]: 'c3' }, false],
    'another card': [SERVER, link('eth0', 2, '52:54:00:00:00:02'), false],
    'another installation': [SERVER, { 'etc/machine-id': 'd4' }, false],
    'another address of a container': [CONTAINER, link('eth0', 9, '02:00:00:00:00:02'), false],
    'a new bridge': [SERVER, link('docker0', 3, '02:42:00:00:00:01'), true],
    'a new bridge in a container': [CONTAINER, link('br0', 10, '02:42:00:00:00:01'), true],
    'a card with a random address': [
      SERVER,
      link('vf0', 3, '02:00:00:00:00:09', { ...CARD, addr_assign_type: '1' }),
      true,
    ],
    'the address of a bond': [
      SERVER,
      link('eth0', 2, '02:00:00:00:00:07', { 'bonding_slave/perm_hwaddr': '52:54:00:00:00:01' }),
      true,
    ],
  };

for (const [title, [before, change, isSame]] of Object.entries(CHANGES))
  test(`M8: a boot with ${title} is ${isSame ? 'a reboot' : 'another machine'}`, (t) => {
    const first = bootOf(t, before);
    const second = bootOf(t, { ...before, ...change }, 'second');
    t.not(first?.id, second?.id);
    t.is(first?.machine === second?.machine, isSame);
  });

test('M8: the files on a disk do not identify a machine, since a clone has them too', (t) => {
  t.is(bootOf(t, DISK), undefined);
  t.is(bootOf(t, { 'etc/machine-id': 'a1' }), undefined);
});
