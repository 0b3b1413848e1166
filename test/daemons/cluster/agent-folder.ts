// Writes the directory of a service that uses an agent.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Writes the directory with a koi-service.yaml that runs the status script each second. Empty settings are left
 * out.
 */
export function writeAgentFolder(
  services: string,
  agent: string,
  settings: Readonly<Record<string, unknown>>,
): void {
  const folder = join(services, `50-${agent}`);
  const set = Object.entries(settings).filter(([, value]) => value !== '');
  const content = { agent, ...Object.fromEntries(set), status: { every: '1s' } };
  mkdirSync(folder);
  // JSON is valid YAML.
  writeFileSync(join(folder, 'koi-service.yaml'), JSON.stringify(content));
}

export const VIRTUAL_ADDRESS = '192.0.2.10';

/** Gives a host the service of a virtual address, which is promoted after its database. */
export function addVirtualAddress(_host: string, services: string): void {
  const address = { agent: 'virtual-ip', interface: 'eth0', addresses: `${VIRTUAL_ADDRESS}/32` };
  mkdirSync(join(services, '60-address'));
  writeFileSync(join(services, '60-address/koi-service.yaml'), JSON.stringify(address));
}
