// Finds what this host has for a new service of the agents `virtual-ip`, `command` and `ocf`.
import { accessSync, constants, existsSync, readdirSync, readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { unless } from '@koi/lib/base/files';
import type { InventoryQuestion } from '@koi/lib/services/adding-request';
import { type AgentInventory, listIn, textIn } from '@koi/lib/services/host-inventory';
import { accountOf, findProgram } from '../own-host/local-programs.ts';
import { providerObstacle } from './provider-inventory.ts';

function isLocked(sysctl: string): boolean {
  const file = `/proc/sys/${sysctl.replaceAll('.', '/')}`;
  const isWritable = unless(['EROFS', 'EACCES'], () => accessSync(file, constants.W_OK) ?? true);
  return !isWritable && readFileSync(file, 'utf8').trim() === '0';
}

/** Returns this host's network interfaces, and why it could not run the provider's program. */
export function addressFindings({ settings }: InventoryQuestion): AgentInventory {
  const addresses = networkInterfaces();
  // `networkInterfaces` omits the interfaces without an address.
  const all = existsSync('/sys/class/net') ? readdirSync('/sys/class/net') : [];
  const names = new Set([...Object.keys(addresses), ...all]);
  const networksOf = (name: string) => addresses[name]?.flatMap(({ cidr }) => cidr ?? []) ?? [];
  return {
    obstacle: providerObstacle(textIn(settings, 'provider')),
    lockedSysctls: ['ipv4', 'ipv6']
      .filter((family) => existsSync(`/proc/sys/net/${family}`))
      .map((family) => `net.${family}.ip_nonlocal_bind`)
      .filter(isLocked),
    interfaces: Object.fromEntries([...names].map((name) => [name, networksOf(name)])),
  };
}

export function commandFindings({ settings }: InventoryQuestion): AgentInventory {
  const [program = ''] = listIn(settings, 'command');
  const user = textIn(settings, 'user');
  // A relative path starts at the working directory.
  const isRelative = /^[^/].*\//.test(program);
  if (program !== '' && !isRelative && findProgram(program) === undefined) {
    const remedy = program.includes(' ')
      ? 'give each argument as a separate command='
      : 'install it';
    return { obstacle: `the program ${program} was not found: ${remedy}` };
  }
  const isKnown = user === '' || accountOf('passwd', user) !== undefined;
  return isKnown ? {} : { obstacle: `the user ${user} does not exist: create it` };
}

export function ocfFindings({ settings }: InventoryQuestion): AgentInventory {
  const top = '/usr/lib/ocf/resource.d';
  const name = textIn(settings, 'resource-agent');
  if (existsSync(join(top, name))) return {};
  const isPackaged = name.startsWith('heartbeat/') && !existsSync(join(top, 'heartbeat'));
  return isPackaged
    ? { packages: ['resource-agents'] }
    : { obstacle: `there is no resource agent ${name} in ${top}` };
}
