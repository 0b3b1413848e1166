// Gives systemd a unit that podman's Quadlet generates. systemctl can neither enable nor disable such a unit: only a
// section [Install] in its source does that.
import { mkdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { flushFileSystemsNow } from '@koi/lib/base/files';
import { replaceFile } from '@koi/lib/base/replace-file';
import { refused } from '@koi/lib/terminal/command-failure';
import { runOrThrow } from '../own-host/local-programs.ts';
import { propertyOf } from './systemd-units.ts';

const QUADLETS = '/etc/containers/systemd';

/** The file from which Quadlet generates the unit. Undefined for other units. */
export function quadletFileOf(unit: string): string | undefined {
  const source = propertyOf(unit, 'SourcePath');
  return /\.(container|pod|kube)$/.test(source) ? source : undefined;
}

function startsAtBoot(unit: string): boolean {
  return ['WantedBy', 'RequiredBy'].some((name) => /\.target\b/.test(propertyOf(unit, name)));
}

/**
 * Throws if Quadlet generates the unit and it starts at boot. It is for hosts that must not run the unit after the
 * hand-back.
 */
export function requireNoBootStart(unit: string): void {
  const file = quadletFileOf(unit);
  if (file === undefined || !startsAtBoot(unit)) return;
  throw refused(
    `${unit} would start at every boot, even on a host that is not the master`,
    `remove the [Install] section from ${file}, and run \`systemctl daemon-reload\``,
  );
}

/**
 * Makes a Quadlet unit start at boot, by a drop-in for its source `file`. Returns advice for the user if that has no
 * effect, otherwise an empty list.
 */
export async function enableQuadlet(unit: string, file: string): Promise<readonly string[]> {
  if (startsAtBoot(unit)) return [];
  const directory = join(QUADLETS, `${basename(file)}.d`);
  const lines = ['# Written by koi-setup hand-back.', '[Install]', 'WantedBy=multi-user.target'];
  mkdirSync(directory, { recursive: true });
  await replaceFile(join(directory, 'after-koi.conf'), `${lines.join('\n')}\n`, { mode: 0o644 });
  flushFileSystemsNow(directory);
  runOrThrow(['systemctl', 'daemon-reload']);
  // Early versions of Quadlet read no drop-ins.
  if (startsAtBoot(unit)) return [];
  return [
    `${unit} does not start at boot yet: add [Install] WantedBy=multi-user.target to ${file}`,
  ];
}
