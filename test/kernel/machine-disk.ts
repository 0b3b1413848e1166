// Turns the files of a booted host into the disk of a virtual machine. So a test installs and configures at full
// speed, and only koi's work is emulated.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Guest } from '../booted/guest.ts';

/** The machine's address on its second interface, which has ssh and stays when the cable is cut. */
export const CONTROL_ADDRESS = '203.0.113.1';

/** These only cost time in an emulator. The kernel itself fills /dev. */
const MASKED = [
  'systemd-udevd.service',
  'systemd-udevd-control.socket',
  'systemd-udevd-kernel.socket',
  'systemd-udev-trigger.service',
  'systemd-udev-load-credentials.service',
  'systemd-logind.service',
  'systemd-binfmt.service',
  'proc-sys-fs-binfmt_misc.automount',
  'modprobe@.service',
  'timers.target',
  'logd.service',
  'dev-hugepages.mount',
  'sys-kernel-debug.mount',
  'sys-kernel-tracing.mount',
];

const networkUnit = (address: string) => `[Unit]
DefaultDependencies=no
Before=network.target network-online.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -ec 'ip address add ${address}/24 dev eth0; ip link set eth0 up; \\
  ip address add ${CONTROL_ADDRESS}/24 dev eth1; ip link set eth1 up'
[Install]
WantedBy=multi-user.target`;

/** A reset loses the end of a journal on the disk, so a copy leaves the machine at once. */
const JOURNAL = '[Journal]\nForwardToConsole=yes\nTTYPath=/dev/hvc0';

/** $1: the layers, $2: a place for them, $3: the disk. */
const COPY = `
mount -t overlay overlay -o "lowerdir=$1" "$2"
mke2fs -q -t ext4 -E lazy_itable_init=0 -d "$2" "$3" 4G
`;

/** Shuts the host down, and returns the file of its disk. `layers`: those below its own changes. */
export async function makeDisk(
  host: Guest,
  layers: readonly string[],
  address: string,
): Promise<string> {
  await host.type(`set -e
    cd /etc/systemd
    cat >system/interfaces.service <<'END'\n${networkUnit(address)}\nEND
    echo '${JOURNAL}' | install -D -m 644 /dev/stdin journald.conf.d/console.conf
    echo 'UsePAM no' >/etc/ssh/sshd_config.d/quick.conf
    systemctl enable --no-reload interfaces.service
    systemctl mask --no-reload ${MASKED.join(' ')}`);
  const { ended } = host;
  // The shutdown may kill the process that runs this command.
  await host.attempt('systemctl poweroff');
  await ended;
  const [root, disk] = [join(host.upper, '../root'), join(host.upper, '../disk')];
  const words = ['sh', '-ec', COPY, 'sh', [host.upper, ...layers].join(':'), root, disk];
  await promisify(execFile)('unshare', ['--mount', ...words]);
  return disk;
}
