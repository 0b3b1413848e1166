// M8: identifies this machine and its present boot, so that the leader can tell a reboot from a clone. A clone has the
// same files, so the identity comes from the hardware: a hypervisor gives each clone its own UUID and MAC addresses.
import { createHash } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { unless } from '@koi/lib/base/files';
import type { Boot } from '@koi/lib/protocol/report';
import { readText } from './process/text-file.ts';

/** Values of a network interface's `type` and `addr_assign_type` in sysfs. */
const ETHERNET = '1';
const RANDOM_ADDRESS = '1';

/** Identifies this machine and the boot with the kernel's ID `bootId`. Undefined if a clone would look the same. */
export function identifyBoot(bootId: string, root = '/'): Boot | undefined {
  const uuid = readValue(root, 'sys/class/dmi/id/product_uuid');
  const addresses = macAddresses(join(root, 'sys/class/net'));
  if (uuid === '' && addresses.length === 0) return undefined;
  const machine = digestOf([readValue(root, 'etc/machine-id'), uuid, ...addresses].join(' '));
  return { machine, id: digestOf(bootId) };
}

/**
 * Returns the MAC addresses of the network cards. A container has no cards, so its first Ethernet interface counts.
 * Bridges and other virtual interfaces come and go, and some cards get a random address at each boot.
 */
function macAddresses(directory: string): readonly string[] {
  const interfaces = interfacesIn(directory)
    .filter((path) => readValue(path, 'type') === ETHERNET && /[1-9a-f]/.test(addressOf(path)))
    .toSorted(
      (one, other) => Number(readValue(one, 'ifindex')) - Number(readValue(other, 'ifindex')),
    );
  const cards = interfaces.filter((path) => existsSync(join(path, 'device')));
  if (cards.length === 0) return interfaces.slice(0, 1).map(addressOf);
  return cards
    .filter((path) => readValue(path, 'addr_assign_type') !== RANDOM_ADDRESS)
    .map(addressOf)
    .toSorted();
}

function interfacesIn(directory: string): readonly string[] {
  const names = unless(['ENOENT', 'EACCES'], () => readdirSync(directory)) ?? [];
  return names.map((name) => join(directory, name));
}

/** Returns an interface's own MAC address. A member of a bond normally shows the bond's, which may be any member's. */
function addressOf(path: string): string {
  return readValue(path, 'bonding_slave/perm_hwaddr') || readValue(path, 'address');
}

function readValue(directory: string, file: string): string {
  return readText(join(directory, file)).trim();
}

/** Returns a digest, which is short because every report contains it. */
function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}
