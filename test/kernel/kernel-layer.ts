// Makes the layer that adds Debian's kernel and PostgreSQL to the guests' Debian 13. It is made once on each machine,
// which needs the network. If it is removed, the next test makes it again.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type Missing, missingProgram } from '@koi/lib/base/needs.fixture';
import { CACHE, guestBase, missingForGuests } from '../booted/guest-base.ts';
import { downloadPackages } from '../booted/guest-packages.ts';
import { alone } from '../booted/one-maker.ts';

export const DEBIAN = 'trixie';

const PACKAGES = ['linux-image-amd64', 'busybox-static', 'cpio', 'xz-utils', 'postgresql'];

/** Runs in the layer. Its initrd only mounts the disk: Debian's starts udev, which takes long in an emulator. */
const INSTALL = `
printf '#!/bin/sh\\nexit 101\\n' | install /dev/stdin /usr/sbin/policy-rc.d
mkdir -p /etc/postgresql-common/createcluster.d
echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/none.conf
INITRD=No apt-get install -y --no-install-recommends /mnt/*.deb
rm /usr/sbin/policy-rc.d /etc/postgresql-common/createcluster.d/none.conf
: >/etc/machine-id

cd "$(mktemp -d)"
mkdir dev disk modules
cp /usr/bin/busybox .
modprobe --set-version "$(ls /usr/lib/modules)" --show-depends --all \\
  crc32c_generic virtio_pci virtio_blk virtio_net virtio_console ext4 |
  awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
  { n=10; while read -r module; do xz -dc "$module" >"modules/$((n += 1)).ko"; done; }
install /dev/stdin init <<'END'
#!/busybox sh
for module in /modules/*; do /busybox insmod "$module"; done
/busybox mount -t devtmpfs dev /dev
/busybox mount -t ext4 /dev/vda /disk
exec /busybox switch_root /disk /sbin/init
END
find . | cpio --quiet -o -H newc >/boot/small-initrd
cp /boot/vmlinuz-* /boot/kernel
rm -r "$PWD"
`;

/** $1: the Debian system, $2: the directory of the work, $3: the script. Packages would set this machine's sysctls. */
const ENTER = `
mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" "$2/root"
mount --bind "$2/packages" "$2/root/mnt"
mount -t proc -o ro proc "$2/root/proc"
exec chroot "$2/root" env -i PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive sh -ec "$3"
`;

export interface KernelLayer {
  /** The directories of the file system, the uppermost first. */
  readonly layers: readonly string[];
  readonly kernel: string;
  readonly initrd: string;
}

/** What this machine lacks to boot a kernel. */
export function missingForKernel(): Missing {
  return (
    missingForGuests() ??
    missingProgram('qemu-system-x86_64', 'qemu-system-x86') ??
    missingProgram('mke2fs', 'e2fsprogs') ??
    (process.arch === 'x64' ? undefined : 'an x86-64 processor')
  );
}

export function kernelLayer(): KernelLayer {
  const base = guestBase(DEBIAN);
  const recipe = createHash('sha256').update([base, INSTALL, ...PACKAGES].join('\n'));
  const folder = join(CACHE, 'kernel');
  const layer = join(folder, recipe.digest('hex').slice(0, 8));
  alone(folder, () => {
    if (!existsSync(layer)) make(base, layer);
  });
  const [kernel, initrd] = [join(layer, 'boot/kernel'), join(layer, 'boot/small-initrd')];
  return { layers: [layer, base], kernel, initrd };
}

function make(base: string, layer: string): void {
  const place = `${layer}.new`;
  rmSync(place, { recursive: true, force: true });
  for (const name of ['upper', 'work', 'root']) mkdirSync(join(place, name), { recursive: true });
  downloadPackages(DEBIAN, join(place, 'packages'), ['--no-install-recommends', ...PACKAGES]);
  const own = ['unshare', '--mount', '--net', '--pid', '--fork', '--kill-child'];
  const words = ['--pdeathsig', 'KILL', ...own, 'sh', '-ec', ENTER, 'sh', base, place, INSTALL];
  execFileSync('setpriv', words, { stdio: 'pipe' });
  renameSync(join(place, 'upper'), layer);
  rmSync(place, { recursive: true });
}
