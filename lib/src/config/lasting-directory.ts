// Finds the directory for root's files that must survive a reboot. It is not /var/lib/koi, which belongs to the
// elector's user.
import { basename, join } from 'node:path';
import type { Config } from './config.ts';

/** Returns /var/lib/koi-NAME if `runner.stateDirectory` is below /run, and otherwise its subdirectory NAME. */
export function lastingDirectory({ runner }: Config, name: 'runner' | 'former'): string {
  const { stateDirectory } = runner;
  return /^(\/var)?\/run\//.test(stateDirectory)
    ? `/var/lib/${basename(stateDirectory)}-${name}`
    : join(stateDirectory, name);
}
