// Lets booted hosts run podman. They are containers themselves, and have no registry.
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { GuestCluster } from './guest-cluster.ts';

/** A static program, from the package busybox-static. */
const BUSYBOX = '/usr/bin/busybox';

const FILES = {
  // A guest may neither raise limits nor use keyrings, and its cgroups may lack controllers.
  '/etc/containers/containers.conf.d/guest.conf': `[containers]
keyring = false
pids_limit = 0
default_ulimits = ["nofile=1024:1024", "nproc=4096:4096"]`,
  // Its root is an overlay, which cannot hold another one.
  '/etc/containers/storage.conf': `[storage]
driver = "vfs"
runroot = "/run/containers/storage"
graphroot = "/var/lib/containers/storage"`,
  // podman turns on forwarding. These settings belong to the guest's own network namespace; all others stay read-only.
  '/etc/systemd/system/network-settings.service': `[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=mount --bind /proc/sys/net /proc/sys/net
ExecStart=mount -o remount,bind,rw /proc/sys/net
[Install]
WantedBy=network-online.target`,
};

/** The command that writes a file. */
export function writing(file: string, text: string): string {
  return `install -D -m 644 /dev/stdin ${file} <<'END'\n${text.trimEnd()}\nEND\n`;
}

/** Reboots a host with the system call by which a container's devices are limited. Before podman is installed. */
export async function permitContainers(guests: GuestCluster, host: string): Promise<void> {
  const guest = guests.guest(host);
  const files = Object.entries(FILES).map(([file, text]) => writing(file, text));
  await guest.type(`${files.join('')}systemctl enable network-settings`);
  guest.systemCalls = ['bpf'];
  await guests.shutDown(host);
  await guests.switchOn(host);
}

/**
 * Writes web.tar into the shared directory, and returns its path. It has the image localhost/web:1, whose web server
 * ignores SIGTERM, like each first process without a handler.
 */
export async function saveWebImage(guests: GuestCluster, host: string): Promise<string> {
  const root = join(guests.shared, 'web');
  mkdirSync(join(root, 'bin'), { recursive: true });
  copyFileSync(BUSYBOX, join(root, 'bin/busybox'));
  symlinkSync('busybox', join(root, 'bin/httpd'));
  writeFileSync(join(root, 'index.html'), 'served\n');
  execFileSync('tar', ['-cf', `${root}.root`, '-C', root, '.']);
  await guests
    .guest(host)
    .type(`podman import --change 'CMD ["/bin/httpd", "-f"]' ${root}.root localhost/web:1 &&
    podman save --output ${root}.tar localhost/web:1 && podman rmi localhost/web:1`);
  return `${root}.tar`;
}
