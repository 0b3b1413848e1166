// Packs the files of a host or a user into a bundle: a tar archive to unpack in /etc/koi.
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { WallTime } from '@koi/lib/base/time';
import { refused } from '@koi/lib/terminal/command-failure';
import { HOST_FILES } from './pki-config.ts';
import { type HostMaterial, PUBLIC_MODE, SECRET_MODE } from './pki-directory.ts';

/** The user and the group of koi-elector. The package creates both. Without them, the files belong to root. */
const DAEMON = 'koi';

interface BundledFile {
  /** The path in the archive. That of a directory ends in a slash. */
  readonly path: string;
  readonly mode: number;
  readonly user: string;
  readonly group: string;
  readonly text?: string;
}

/**
 * Returns a tar archive with a host's TLS files, to unpack in /etc/koi. `config`: the text of a koi.yaml to include;
 * undefined: the host keeps its own.
 */
export function packBundle(host: HostMaterial, config: string | undefined, now: WallTime): Buffer {
  const root = { mode: PUBLIC_MODE, user: 'root', group: DAEMON };
  const files: BundledFile[] = [
    { ...root, path: `${dirname(HOST_FILES.key)}/`, mode: 0o750 },
    { ...root, path: HOST_FILES.ca, text: host.ca },
    { ...root, path: HOST_FILES.certificate, text: host.certificate },
    { path: HOST_FILES.key, mode: SECRET_MODE, user: DAEMON, group: DAEMON, text: host.key },
  ];
  // Last, so that a program that waits for koi.yaml finds the files named in it.
  if (config !== undefined) files.push({ ...root, path: 'koi.yaml', group: 'root', text: config });
  // Two empty blocks end an archive.
  return Buffer.concat([...files.flatMap((file) => tarEntry(file, now)), Buffer.alloc(2 * BLOCK)]);
}

/** The size of a header in a tar archive. Contents are filled up to a multiple of it. */
const BLOCK = 512;

/** The header and the content of a file, in the format ustar of POSIX. */
function tarEntry({ path, mode, user, group, text = '' }: BundledFile, now: WallTime) {
  const content = Buffer.from(text);
  const header = Buffer.alloc(BLOCK);
  const octal = (value: number, digits: number) => value.toString(8).padStart(digits, '0');
  const fields: readonly (readonly [offset: number, value: string])[] = [
    [0, path],
    [100, octal(mode, 7)],
    // The numbers of user and group count if the host does not know the names.
    [108, octal(0, 7)],
    [116, octal(0, 7)],
    [124, octal(content.length, 11)],
    [136, octal(Math.floor(now / 1_000), 11)],
    // The checksum is computed with blanks in its own place.
    [148, ' '.repeat(8)],
    [156, path.endsWith('/') ? '5' : '0'],
    [257, 'ustar\u000000'],
    [265, user],
    [297, group],
  ];
  for (const [offset, value] of fields) header.write(value, offset);
  const sum = header.reduce((total, byte) => total + byte, 0);
  header.write(`${octal(sum, 6)}\u0000`, 148);
  const filling = (BLOCK - (content.length % BLOCK)) % BLOCK;
  return [header, content, Buffer.alloc(filling)];
}

/** Throws if the `tls` directory in this folder is not empty, so that `installHostFiles` never overwrites keys. */
export function refuseInstalled(folder: string): void {
  const tls = join(folder, dirname(HOST_FILES.key));
  if (!existsSync(tls) || readdirSync(tls).length === 0) return;
  throw refused(
    `${tls} is not empty, and keys are never overwritten`,
    'this host belongs to a cluster already, and a second CA would cut it off from the others',
    'to get the CA here, copy its directory from another host or from your backup',
    `only if this host has left that cluster for good, remove ${tls}`,
  );
}

/** Writes this host's key, certificate and trusted CAs into `tls/` in the folder of koi.yaml. */
export function installHostFiles(folder: string, material: HostMaterial, now: WallTime): void {
  const input = packBundle(material, undefined, now);
  const { error, status, stderr } = spawnSync('tar', ['-x', '-p', '-C', folder], { input });
  if (error !== undefined) throw refused(`cannot run tar: ${error.message}`, 'install tar');
  if (status !== 0) throw refused(`tar failed: ${stderr.toString().trim()}`);
}
