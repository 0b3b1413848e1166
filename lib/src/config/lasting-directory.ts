// Finds where root keeps files of this host that must outlast a boot. /var/lib/koi belongs to the elector's user.
import { basename, join } from 'node:path';
import type { Config } from './config.ts';

/** Returns /var/lib/koi-NAME, or a directory inside a `runner.stateDirectory` that is not below /run. */
export function lastingDirectory({ runner }: Config, name: 'runner' | 'former'): string {
  const { stateDirectory } = runner;
  return /^(\/var)?\/run\//.test(stateDirectory)
    ? `/var/lib/${basename(stateDirectory)}-${name}`
    : join(stateDirectory, name);
}
