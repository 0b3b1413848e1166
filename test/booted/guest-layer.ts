// Writes the files that guests have in addition to Debian, before koi is installed: host names, root's ssh key
// and the package.
import { execFileSync } from 'node:child_process';
import { chmodSync, copyFileSync, linkSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { HostNetwork } from '../daemons/cluster/cluster-options.ts';

/**
 * The files that all guests share: an ssh key for root, one for the hosts, and the package in root's home
 * directory.
 */
export function makeCommonLayer(layer: string, deb: string, guests: readonly string[]): void {
  const root = join(layer, 'root');
  const ssh = join(root, '.ssh');
  const hosts = join(layer, 'etc/ssh');
  mkdirSync(ssh, { recursive: true });
  mkdirSync(hosts, { recursive: true });
  for (const folder of [root, ssh]) chmodSync(folder, 0o700);
  copyFileSync(deb, join(root, 'koi.deb'));
  linkSync(join(root, 'koi.deb'), join(root, basename(deb)));
  // The host keys are known, so ssh does not ask about them.
  const hostKey = makeKey(join(hosts, 'ssh_host_ed25519_key'));
  writeFileSync(join(ssh, 'known_hosts'), `${guests.join()} ${hostKey}`);
  writeFileSync(join(ssh, 'authorized_keys'), makeKey(join(ssh, 'id_ed25519')), { mode: 0o600 });
}

/** Creates a key pair. Returns the public key. */
function makeKey(file: string): string {
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', 'guest', '-f', file]);
  return readFileSync(`${file}.pub`, 'utf8');
}

/** Writes the names of a guest and of the others, as Debian's installer and an administrator do. */
export function writeHostNames(
  upper: string,
  own: string,
  guests: readonly string[],
  network: HostNetwork,
): void {
  const names = guests.map((name) => {
    return `${name === own ? '127.0.1.1' : network.addressOf(name)} ${name}`;
  });
  const lines = ['127.0.0.1 localhost', '::1 localhost', ...names, ''];
  writeFileSync(join(upper, 'etc/hosts'), lines.join('\n'));
}
