// Makes a layer that adds packages to the guests' Debian 13. It is made once on each machine, which needs the network.
// If it is removed, the next test makes it again.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { CACHE, guestBase } from '../booted/guest-base.ts';
import { downloadPackages } from '../booted/guest-packages.ts';
import { alone } from '../booted/one-maker.ts';

export const DEBIAN = 'trixie';

/** $1: the Debian system, $2: the directory of the work, $3: the script. Packages would set this machine's sysctls. */
const ENTER = `
mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" "$2/root"
mount --bind "$2/packages" "$2/root/mnt"
mount -t proc -o ro proc "$2/root/proc"
exec chroot "$2/root" env -i PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive sh -ec "$3"
`;

/**
 * Returns the directories of the file system, the uppermost first. `install` is the script that makes the layer. It
 * finds the packages in /mnt.
 */
export function packageLayers(
  name: string,
  packages: readonly string[],
  install: string,
  downloadMore?: (debs: string) => void,
) {
  const base = guestBase(DEBIAN);
  const recipe = createHash('sha256').update([base, install, ...packages].join('\n'));
  const folder = join(CACHE, name);
  const layer = join(folder, recipe.digest('hex').slice(0, 8));
  alone(folder, () => {
    if (existsSync(layer)) return;
    const place = `${layer}.new`;
    rmSync(place, { recursive: true, force: true });
    for (const part of ['upper', 'work', 'root']) mkdirSync(join(place, part), { recursive: true });
    downloadPackages(DEBIAN, join(place, 'packages'), ['--no-install-recommends', ...packages]);
    downloadMore?.(join(place, 'packages'));
    const own = ['unshare', '--mount', '--net', '--pid', '--fork', '--kill-child'];
    const words = ['--pdeathsig', 'KILL', ...own, 'sh', '-ec', ENTER, 'sh', base, place, install];
    execFileSync('setpriv', words, { stdio: 'pipe' });
    renameSync(join(place, 'upper'), layer);
    rmSync(place, { recursive: true });
  });
  return [layer, base];
}
