// Makes the layer that adds Debian's kernel, PostgreSQL and rsync to the guests' Debian 13.
import { join } from 'node:path';
import { type Missing, missingProgram } from '@koi/lib/base/needs.fixture';
import { missingForGuests } from '../booted/guest-base.ts';
import { packageLayers } from './package-layers.ts';

const PACKAGES = ['linux-image-amd64', 'busybox-static', 'cpio', 'xz-utils', 'postgresql', 'rsync'];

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
  const layers = packageLayers('kernel', PACKAGES, INSTALL);
  const [layer = ''] = layers;
  return { layers, kernel: join(layer, 'boot/kernel'), initrd: join(layer, 'boot/small-initrd') };
}
