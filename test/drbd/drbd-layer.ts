// Makes the layer that adds User-Mode Linux, DRBD's tools and the applications of these tests to the guests' Debian 13.
import { type Missing, missingProgram } from '@koi/lib/base/needs.fixture';
import { missingForGuests } from '../booted/guest-base.ts';
import { downloadForeignPackage } from '../booted/guest-packages.ts';
import { DEBIAN, packageLayers } from '../kernel/package-layers.ts';

const PACKAGES = [
  ...['kmod', 'dmsetup'],
  ...['drbd-utils', 'psmisc', 'e2fsprogs'],
  ...['sqlite3', 'git', 'dovecot-imapd', 'radicale', 'curl'],
];

/** Runs in the layer. DRBD's usage counter is off before any of its programs runs. */
const INSTALL = `
printf '#!/bin/sh\\nexit 101\\n' | install /dev/stdin /usr/sbin/policy-rc.d
apt-get install -y --no-install-recommends /mnt/*.deb
rm /usr/sbin/policy-rc.d
sed -i 's/usage-count yes/usage-count no/' /etc/drbd.d/global_common.conf
grep -q 'usage-count no' /etc/drbd.d/global_common.conf
systemctl disable dovecot radicale
mkdir -p /usr/lib/modules
ln -s /usr/lib/uml/modules/* /usr/lib/modules/
: >/etc/machine-id
`;

/** What this machine lacks to boot hosts with DRBD. */
export function missingForDrbd(): Missing {
  return (
    missingForGuests() ??
    missingProgram('mke2fs', 'e2fsprogs') ??
    (process.arch === 'x64' ? undefined : 'an x86-64 processor')
  );
}

/** Returns the directories of the file system, the uppermost first. */
export function drbdLayers(): readonly string[] {
  // Debian 13's own User-Mode Linux, 6.12, corrupts its page tables under Node, and panics within seconds.
  return packageLayers('drbd', PACKAGES, INSTALL, (debs) =>
    downloadForeignPackage(DEBIAN, 'bookworm', debs, 'user-mode-linux'),
  );
}
