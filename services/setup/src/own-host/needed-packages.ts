// Turns the key `needs` of an agent's traits.yaml into the names of packages.
import { join } from 'node:path';
import type { Inventory } from '@koi/lib/services/host-inventory';
import { shippedAgents } from '@koi/lib/settings/agent-folders';
import { type Needs, readTraits } from '@koi/lib/settings/agent-traits';
import { findProgram } from './local-programs.ts';
import { installerHere } from './package-installer.ts';

export async function needsOfShipped(agent: string): Promise<Needs> {
  return (await readTraits(join(shippedAgents(), agent))).needs;
}

/** Returns the packages of all these programs for a package manager. */
export function packagesFor(needs: Needs, installer: Inventory['installer']): readonly string[] {
  return Object.values(needs).map(({ apt, dnf }) => (installer === 'apt-get' ? apt : dnf));
}

/** Returns the packages of the programs that this host lacks. */
export function missingPackages(needs: Needs): readonly string[] {
  const missing = Object.entries(needs).filter(([program]) => findProgram(program) === undefined);
  return packagesFor(Object.fromEntries(missing), installerHere());
}
