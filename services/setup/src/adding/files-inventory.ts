// Finds what this host has for a new service of the agent `files`.
import { existsSync, realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { rawOf } from '@koi/lib/base/raw-path';
import type { Config } from '@koi/lib/config/config';
import { tidyPath } from '@koi/lib/services/file-directories';
import { NEEDS_CERTIFICATES, objectionByConfig } from '@koi/lib/services/files-rules';
import { type AgentInventory, listIn, type Written } from '@koi/lib/services/host-inventory';
import { tryProgram } from '../own-host/local-programs.ts';
import { sizeOf } from '../own-host/user-files.ts';

const OLDEST_RSYNC = '3.2.5';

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
  const version = /version v?(\d+\.\d+\.\d+)/.exec(tryProgram(['rsync', '--version']).out)?.[1];
  if (version !== undefined && version.localeCompare(OLDEST_RSYNC, 'en', { numeric: true }) < 0)
    return {
      obstacle: `rsync ${version} is too old: install ${OLDEST_RSYNC} or later, for example in /usr/local/bin`,
    };
  return {
    directories: {
      missing: paths.filter((path) => !existsSync(path)),
      ...sizeOf(...paths.map(rawOf)),
    },
  };
}
