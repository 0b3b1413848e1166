// Makes the Debian system that all guests share read-only. Each release is made once on each machine, which
// takes some minutes and needs the network. If it is removed, the next test makes it again.

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type Missing, missingNamespaces, missingProgram } from '@koi/lib/base/needs.fixture';
import { chosenDebian, DEBIANS, type Debian } from './debian-release.ts';
import { alone } from './one-maker.ts';

/** The directory for everything that guests need. Not in /tmp, because guests hide directories there. */
export const CACHE = '/var/cache/koi-test';

/** The packages of the Debian system: only those that koi is tested with. */
const packagesOf = (debian: Debian) => [
  'systemd',
  'systemd-sysv',
  'dbus',
  'iproute2',
  'procps',
  'openssh-server',
  'openssh-client',
  'needrestart',
  'unattended-upgrades',
  'resource-agents',
  // koi's Node needs this, and guests cannot download it.
  'libatomic1',
  // PostgreSQL needs these. They are large, and each guest would have to unpack them.
  DEBIANS[debian].llvm,
  'libxslt1.1',
  'locales',
];

/** The changes to the installed system, in sh. $1 is its directory. */
const PREPARE = `
# Temporary directories are only readable for their owner.
chmod 755 "$1"
# Each guest creates its own ids and keys when it boots.
: >"$1/etc/machine-id"
rm -f "$1/var/lib/dbus/machine-id" "$1"/etc/ssh/ssh_host_* "$1/etc/hostname" "$1/etc/resolv.conf"
# Guests are discarded, so dpkg need not sync its files.
echo force-unsafe-io >"$1/etc/dpkg/dpkg.cfg.d/test"
rm -rf "$1"/var/cache/apt/archives/*.deb "$1"/var/lib/apt/lists/*
# No timers and background services during a test.
for unit in apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer fstrim.timer \\
  e2scrub_reap.service getty.target unattended-upgrades.service; do
  ln -sf /dev/null "$1/etc/systemd/system/$unit"
done
`;

/** The required tools, and the Debian packages that contain them. */
const TOOLS: readonly (readonly [string, string])[] = [
  ['systemd-nspawn', 'systemd-container'],
  ['debootstrap', 'debootstrap'],
  ['nsenter', 'util-linux'],
  ['setpriv', 'util-linux'],
  ['ip', 'iproute2'],
  ['ssh-keygen', 'openssh-client'],
  ['dh', 'debhelper'],
  ['lintian', 'lintian'],
  ['rpmbuild', 'rpm'],
];

/** What this machine lacks to boot guests and to build packages. */
export function missingForGuests(): Missing {
  const absent = TOOLS.filter(([tool]) => missingProgram(tool) !== undefined);
  const packages = [...new Set(absent.map(([, name]) => name))].join(' ');
  const tools = `the tools for booted hosts (apt install ${packages})`;
  return missingNamespaces('net') ?? (absent.length === 0 ? undefined : tools);
}

/**
 * Returns the directory of the Debian system, and makes it if necessary. Throws with a reason if that is not
 * possible.
 */
export function guestBase(debian = chosenDebian()): string {
  const missing = missingForGuests();
  if (missing !== undefined) throw new Error(`booting guests needs ${missing}`);
  const recipe = [debian, PREPARE, ...packagesOf(debian)].join('\n');
  const base = join(
    CACHE,
    `${debian}-${createHash('sha256').update(recipe).digest('hex').slice(0, 8)}`,
  );
  // Another test may hold the lock for minutes, while it makes the other release.
  if (existsSync(base)) return base;
  alone(CACHE, () => {
    if (!existsSync(base)) make(debian, base);
  });
  return base;
}

function make(debian: Debian, base: string): void {
  removeAbandoned();
  const place = mkdtempSync(join(CACHE, `making-${process.pid}-`));
  try {
    // All its mounts end with its namespace, which ends with this process.
    const own = ['--pdeathsig', 'KILL', 'unshare', '--mount', '--pid', '--fork', '--kill-child'];
    run('setpriv', [
      ...own,
      'debootstrap',
      '--variant=minbase',
      `--include=${packagesOf(debian).join()}`,
      debian,
      place,
    ]);
    run('sh', ['-ec', PREPARE, 'sh', place]);
    renameSync(place, base);
  } finally {
    rmSync(place, { recursive: true, force: true });
  }
}

/** Removes what a killed process has left of an unfinished system. */
function removeAbandoned(): void {
  for (const name of readdirSync(CACHE)) {
    const [, maker] = /^making-(\d+)-/.exec(name) ?? [];
    if (maker === undefined || existsSync(`/proc/${maker}`)) continue;
    rmSync(join(CACHE, name), { recursive: true, force: true });
  }
}

function run(command: string, parameters: readonly string[]): void {
  // The guest does not have this machine's own certificates.
  const { NODE_EXTRA_CA_CERTS: _, ...env } = process.env;
  const { status, stdout, stderr } = spawnSync(command, parameters, { env, encoding: 'utf8' });
  if (status === 0) return;
  const last = `${stdout}\n${stderr}`.trim().split('\n').slice(-3).join('; ');
  throw new Error(`cannot make the guests' Debian: ${command} failed (${last})`);
}
