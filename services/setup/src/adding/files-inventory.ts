// Finds what this host has for a new service of the agent `files`.
import { existsSync, realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { rawOf } from '@koi/lib/base/raw-path';
import type { Config } from '@koi/lib/config/config';
import { tidyPath } from '@koi/lib/services/file-directories';
import {
  NEEDS_CERTIFICATES,
  objectionByConfig,
  objectionToRsync,
} from '@koi/lib/services/files-rules';
import { type AgentInventory, listIn, type Written } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import { tryProgram } from '../own-host/local-programs.ts';
import { installerHere, installPackages } from '../own-host/package-installer.ts';
import { sizeOf } from '../own-host/user-files.ts';

function rsyncFault(): string | undefined {
  return objectionToRsync(tryProgram(['rsync', '--version']).out);
}

/** Installs or upgrades rsync, unless koi can use the present one. Throws if the distribution's is too old as well. */
export async function installRsync(): Promise<void> {
  if (rsyncFault() !== undefined && installerHere() !== undefined)
    await installPackages(['rsync'], '');
  const fault = rsyncFault();
  if (fault !== undefined) throw refused(fault);
}

function objectionToPlace(path: string): string | undefined {
  const present = [path, dirname(path)].find((one) => existsSync(one));
  if (present === undefined)
    return (
      `does not exist, and neither does ${dirname(path)}: ` +
      'correct the path, install the application, or create the parent directory'
    );
  const real = realpathSync(present);
  if (real !== present)
    return `goes through a symbolic link: use ${real}${path.slice(present.length)} instead`;
  return statSync(present).isDirectory()
    ? undefined
    : 'is not a directory: name the directory that contains it';
}

export function filesInventory(settings: Written, config: Config): AgentInventory {
  if (typeof config.tls === 'string') return { obstacle: NEEDS_CERTIFICATES };
  const paths = listIn(settings, 'directory').map(tidyPath);
  for (const path of paths) {
    const objection = objectionByConfig(path, config) ?? objectionToPlace(path);
    if (objection !== undefined) return { obstacle: `${path} ${objection}` };
  }
  return {
    directories: {
      lacksRsync: rsyncFault() !== undefined,
      missing: paths.filter((path) => !existsSync(path)),
      ...sizeOf(...paths.map(rawOf)),
    },
  };
}
