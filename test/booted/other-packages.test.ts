// Tests the packages for other distributions in a Debian without koi: they are installed, upgraded and removed.

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { VERSION } from '@koi/lib/base/version';
import test, { type ExecutionContext } from 'ava';
import { makeOtherPackages } from '../../packaging/other-packages.ts';
import { OWN_PROCESSOR } from '../../packaging/processors.ts';
import { CACHE, guestBase, missingForGuests } from './guest-base.ts';
import { trialPackage } from './trial-package.ts';

const here = skipIfMissing(test.serial, missingForGuests());
let folder = '';

const RPM = 'rpm --root "$root" --nodeps';

test.before('pack', (t) => {
  t.timeout(600_000);
  const deb = trialPackage();
  const processor = OWN_PROCESSOR;
  if (processor === undefined) throw new Error(`there is no package for ${process.arch}`);
  guestBase();
  folder = mkdtempSync(join(CACHE, 'other-'));
  for (const version of ['0.1.0', '0.1.1']) {
    const scratch = join(folder, version);
    execFileSync('mkdir', [scratch]);
    const epoch = 1_700_000_000;
    makeOtherPackages({ deb, processor, scratch, version, to: folder, epoch, quick: true });
    rmSync(scratch, { recursive: true });
  }
});
test.after.always('remove', () => rmSync(folder, { recursive: true, force: true }));

/** Runs shell commands with a Debian in $root, whose changes are discarded afterwards. */
function inCopy(lines: string): string {
  const script = `set -e
cd '${folder}'
mkdir -p upper work root
mount -t overlay overlay -o lowerdir='${guestBase()}',upperdir=upper,workdir=work root
root=$PWD/root
cp koi* "$root/root"
inside() { env -i PATH="$PATH" chroot "$root" sh -ec "$1"; }
files() { find "$root" -xdev -regex "$root/\\(proc\\|root\\|var/lib/rpm\\)" -prune -o -print | sort; }
mount -t proc proc "$root/proc"
${lines}`;
  const options = { encoding: 'utf8', maxBuffer: 1 << 28 } as const;
  const { status, stdout, stderr } = spawnSync('unshare', ['--mount', 'sh', '-c', script], options);
  rmSync(join(folder, 'upper'), { recursive: true, force: true });
  rmSync(join(folder, 'work'), { recursive: true, force: true });
  if (status !== 0) throw new Error(`${stdout}\n${stderr}`);
  return stdout;
}

/** The steps for both kinds of packages. `remove` must keep the files that an administrator has written. */
const lifeOf = ({ install, upgrade, remove }: Record<'install' | 'upgrade' | 'remove', string>) => `
files >before
${install} >&2
inside 'koi-admin --version && koi-elector --version && stat -c "%a %U:%G" /etc/koi/tls'
inside '/usr/lib/koi/node /usr/lib/koi/koi-agent.js 2>&1 || :'
inside 'ls /usr/lib/systemd/system/koi-*'
echo '# mine' >>"$root/etc/koi/koi.yaml"
${upgrade} >&2
grep -c '# mine' "$root/etc/koi/koi.yaml"
${remove} >&2
files | diff before - | grep '^[<>]' | sed "s#$root##" || true
`;

function checkLife(t: ExecutionContext, said: string): void {
  const lines = said.trim().split('\n');
  t.deepEqual(lines.slice(0, 3), [VERSION, `koi-elector ${VERSION}`, '750 root:koi']);
  t.regex(lines[3] ?? '', /^koi-agent is started by an agent's scripts/);
  t.is(lines.filter((line) => line.startsWith('/usr/lib/systemd/system/koi-')).length, 3);
  t.is(
    lines.find((line) => /^\d+$/.test(line)),
    '1',
    'the configuration is kept',
  );
  const left = lines.filter((line) => /^[<>]/.test(line));
  // The user's number must not be given to another user.
  const own =
    /^> \/(etc\/(koi(\/|$)|passwd-|group-|shadow-|gshadow-|\.pwd\.lock|subuid|subgid)|var\/lib\/koi)/;
  t.deepEqual(
    left.filter((line) => !own.test(line)),
    [],
  );
}

here('the .rpm installs, upgrades and removes', (t) => {
  t.timeout(300_000);
  const names = readdirSync(folder)
    .filter((name) => name.endsWith('.rpm'))
    .toSorted();
  const [first = '', second = ''] = names;
  const said = inCopy(
    lifeOf({
      install: `${RPM} -i ${first}`,
      upgrade: `${RPM} -U ${second}`,
      remove: `${RPM} -e koi`,
    }),
  );
  checkLife(t, said);
});

const fromArchive = (version: string, words = '') =>
  `inside 'cd /root && tar -xzf koi-${version}-linux-*.tar.gz && koi-${version}/install ${words}'`;

here('so does the archive, which says what it does', (t) => {
  t.timeout(300_000);
  const said = inCopy(
    lifeOf({
      install: fromArchive('0.1.0'),
      upgrade: fromArchive('0.1.1'),
      remove: fromArchive('0.1.1', '--remove'),
    }),
  );
  checkLife(t, said);
  const planned = inCopy(fromArchive('0.1.0', '--dry-run'));
  t.regex(planned, /^copies koi to \/usr\/lib\/koi, .*\ncreates the user koi /);
});

here(
  'an upgrade by the archive shows no incomplete file, and removes those of the old version',
  (t) => {
    t.timeout(300_000);
    const old = '/usr/share/koi/agents/redis/old-script';
    const said = inCopy(`
${fromArchive('0.1.0')} >&2
touch "$root${old}" && echo ${old} >>"$root/usr/lib/koi/files"
node=$root/usr/lib/koi/node size=$(stat -c %s "$root/usr/lib/koi/node")
${fromArchive('0.1.1')} >&2 &
while kill -0 $! 2>/dev/null; do [ "$(stat -c %s "$node")" = "$size" ] || echo incomplete; done
wait $!
[ ! -e "$root${old}" ] || echo left
`);
    t.is(said, '');
  },
);

/** Tries an upgrade that must be refused. Returns its messages, and `changed` if it has touched koi's Node. */
function refusedUpgrade(install: string, preparation: string, upgrade: string): string {
  return inCopy(`
${install} >&2
${preparation}
node=$root/usr/lib/koi/node && inode=$(stat -c %i "$node")
! ${upgrade} 2>&1 || echo succeeded
[ "$(stat -c %i "$node")" = "$inode" ] || echo changed
`);
}

const WITHOUT_LIBATOMIC = "inside 'dpkg --remove --force-depends libatomic1' >&2";

here('without libatomic, the archive and dpkg name it, and replace nothing', (t) => {
  t.timeout(300_000);
  const dpkg = "inside 'dpkg -i /root/koi.deb'";
  for (const said of [
    refusedUpgrade(fromArchive('0.1.0'), WITHOUT_LIBATOMIC, fromArchive('0.1.1')),
    refusedUpgrade(`cp '${trialPackage()}' "$root/root/koi.deb"; ${dpkg}`, WITHOUT_LIBATOMIC, dpkg),
  ]) {
    t.regex(said, /libatomic1/);
    t.notRegex(said, /^(succeeded|changed)$/m);
  }
  t.regex(inCopy('rpm -q --requires koi-0.1.1*.rpm'), /^libatomic\.so\.1\(\)\(64bit\)$/m);
});

here('the archive and the .rpm do not replace a running koi older than 0.3.0', (t) => {
  t.timeout(300_000);
  const runningOld = `rm "$root/usr/bin/koi-admin" && cp /bin/true "$root/usr/bin/systemctl"
printf '#!/bin/sh\\necho 0.2.0\\n' | install /dev/stdin "$root/usr/bin/koi-admin"`;
  for (const said of [
    refusedUpgrade(fromArchive('0.1.0'), runningOld, fromArchive('0.1.1')),
    refusedUpgrade(`${RPM} -i koi-0.1.0*.rpm`, runningOld, `${RPM} -U koi-0.1.1*.rpm`),
  ]) {
    t.regex(said, /koi 0\.2\.0 is running.*\nUpgrade the cluster to 0\.3\.0 first/);
    t.notRegex(said, /^(succeeded|changed)$/m);
  }
});
