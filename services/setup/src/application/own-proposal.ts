// Collects on this host what the proposal for a new service's key `same` is made from.
import { statSync } from 'node:fs';
import { MISSING, unless } from '@koi/lib/base/files';
import type { SameSetting } from '@koi/lib/base/service-action';
import {
  filesOfPackages,
  packageManager,
  queryPackages,
} from '@koi/lib/installation/installed-packages';
import { managedPaths } from '@koi/lib/installation/managed-paths';
import { placeOf } from '@koi/lib/installation/tree-walk';
import type { InventoryQuestion } from '@koi/lib/services/adding-request';
import { tidyPath } from '@koi/lib/services/file-directories';
import { listIn } from '@koi/lib/services/host-inventory';
import { findProgram, tryProgram } from '../own-host/local-programs.ts';
import { loginNamesHere } from './database-logins.ts';
import { servicesHere } from './own-services.ts';
import { proposeSame } from './same-proposal.ts';

/** Returns a unit's programs, and its file. For a generated unit, that is its source, such as an init script. */
function describeUnit(unit: string) {
  const show = (name: string) =>
    tryProgram(['systemctl', 'show', '--value', `--property=${name}`, '--', unit]).out;
  const programs = show('ExecStart').match(/(?<=\{ path=)\/\S+/g) ?? [];
  // /usr/bin/php is a link that no package lists.
  const places = programs.map(placeOf);
  return { file: show('SourcePath') || show('FragmentPath'), programs: [...programs, ...places] };
}

function kindOf(path: string) {
  const stats = path.startsWith('/etc/') ? unless(MISSING, () => statSync(path)) : undefined;
  return stats && (stats.isDirectory() ? 'directory' : 'file');
}

function loginNamesOf(name: string): readonly string[] {
  if (packageManager() !== 'dpkg') return [];
  const [source = ''] = queryPackages(`\${source:Package}\n`, [name]).split('\n');
  return loginNamesHere({ name, source });
}

/** Returns what this host proposes for a new service. Only units and copied directories lead to a proposal. */
export async function proposalHere(
  servicesDirectory: string,
  { agent, settings }: InventoryQuestion,
): Promise<SameSetting> {
  const units = {
    'systemd-unit': [...listIn(settings, 'unit'), ...listIn(settings, 'base-unit')],
    'systemd-timer': listIn(settings, 'unit').map((unit) => unit.replace(/(\.timer)?$/, '.timer')),
  }[agent];
  const directories = agent === 'files' ? listIn(settings, 'directory').map(tidyPath) : [];
  const hasManager = packageManager() === 'dpkg' || findProgram('rpm') !== undefined;
  if (!hasManager || (units === undefined && directories.length === 0))
    return { packages: [], paths: [] };
  const described = (units ?? []).map(describeUnit).filter(({ file }) => file);
  return proposeSame({
    files: filesOfPackages([]),
    units: described,
    directories,
    managed: await managedPaths(await servicesHere(servicesDirectory)),
    kindOf,
    loginNamesOf,
  });
}
