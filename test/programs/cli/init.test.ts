// Tests `koi-admin init` with a fake ssh that runs the commands on this machine, and programs that record their calls.
// test/booted/story/new-hosts.ts uses real hosts.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { ROOT } from '../../../packaging/bundles.ts';
import { HostDirectory } from '../setup/host-directory.ts';

/** It moves /etc/koi and /var/cache into a directory for each host. Logins that match DENIED fail with the text WHY. */
const SSH = `#!/bin/sh
[ "$1" != -G ] || { echo "user $SSH_USER"; exit; }
while [ "$1" = -o ]; do shift 2; done
printf '%s ' "$1" >>HERE/calls
case $1 in $DENIED) echo "$WHY" >&2; exit 255 ;; esac
export HOST=HERE/\${1#*@} SSH_CONNECTION="10.9.9.9 50000 $ARRIVES_AT 22"
mkdir -p "$HOST"
exec sh -c "$(printf %s "$2" | sed "s|/etc/koi|$HOST|g; s|/var/cache|$HOST|g")"
`;

const RECORDER = '#!/bin/sh\necho "$(basename "$0") $*" >>HERE/calls\n';

const ADMIN = `${RECORDER}[ "$2" != --check ] || ! rm HERE/blocked 2>/dev/null || exit 1
[ "$2" = init ] || exit 0
echo 'cluster: shop
tls: insecure
electors: [{ name: a, address: "10.0.0.1:42012" }]' >"$HOST/koi.yaml"
echo 'then on each host'
`;

function workstation(t: ExecutionContext, variables: Readonly<Record<string, string>> = {}) {
  const place = new HostDirectory(t);
  const recorders = ['koi-elector', 'koi-setup', 'tar', 'sync', 'mv', 'ip'].map((name) => [
    name,
    RECORDER,
  ]);
  place.write('bin', {
    ...Object.fromEntries(recorders),
    ssh: SSH,
    sudo: `#!/bin/sh\nprintf 'sudo ' >>HERE/calls; shift; exec "$@"\n`,
    systemctl: `${RECORDER}[ "$1" != -q ]\n`,
    getent: '#!/bin/sh\n[ "$2" != alias ]\n',
    'koi-admin': ADMIN,
  });
  const env = {
    PATH: `${place.folder}/bin:${process.env['PATH']}`,
    HOME: place.folder,
    SSH_USER: 'root',
    DENIED: 'nobody',
    WHY: 'Permission denied (publickey).',
    ARRIVES_AT: '10.0.0.7',
    ...variables,
  };
  const admin = join(ROOT, 'services/admin-cli/dist/koi-admin.js');
  const read = (file: string) => readFileSync(join(place.folder, file), 'utf8');
  function init(...words: readonly string[]) {
    place.write('.', { calls: '' });
    const options = { env, encoding: 'utf8', timeout: 120_000 } as const;
    const said = spawnSync(process.execPath, [admin, 'init', ...words], options);
    return { status: said.status, stdout: said.stdout, stderr: said.stderr, calls: read('calls') };
  }
  return { init, read, place };
}

test('without root it uses sudo, starts no runner on a witness, and remembers the hosts', (t) => {
  const { init, read } = workstation(t);
  const { status, stdout, stderr, calls } = init(
    'a',
    'b=10.0.0.2',
    '--witness',
    'me@c',
    '--user',
    'ops',
  );
  t.is(status, 0, stderr);
  for (const name of ['ops@a', 'ops@10.0.0.2'])
    t.true(calls.includes(`${name} sudo systemctl enable --now koi-elector koi-runner\n`), calls);
  t.regex(calls, /me@c sudo systemctl enable --now koi-elector\n/);
  t.regex(calls, /ops@a sudo koi-admin get-cluster --check\nkoi-admin get-cluster\n/);
  t.notRegex(stdout, /then on each host/);
  t.regex(stdout, /\nnext: run `koi-setup add-service postgresql`.*\n$/);
  t.deepEqual(JSON.parse(read('.config/koi/clusters.json')).clusters[0].hosts, [
    { name: 'a', user: 'ops', destination: 'a' },
    { name: 'b', user: 'ops', destination: '10.0.0.2' },
    { name: 'c', user: 'me', destination: 'c' },
  ]);
});

test('it gives a new leader the time to choose a master', (t) => {
  const { init, place } = workstation(t);
  place.write('.', { blocked: '' });
  t.regex(init('a').calls, /(koi-admin get-cluster --check\n){2}koi-admin get-cluster\n/);
});

test("without --user it tries ssh's own user, and then root", (t) => {
  for (const [DENIED, user] of [
    ['root@*', 'ops'],
    ['ops@*', 'root'],
  ] as const) {
    const { stdout } = workstation(t, { SSH_USER: 'ops', DENIED }).init('a', '--dry-run');
    t.regex(stdout, new RegExp(`^ssh ${user}@a .*systemctl enable`, 'm'));
  }
});

test('a failed login stops it before the first step, with the remedy', (t) => {
  for (const [WHY, remedy] of [
    ['root@b: Permission denied (publickey).', /--user NAME/],
    ['sudo: a password is required', /NOPASSWD/],
    ['sudo: sorry, you must have a tty to run sudo', /!requiretty/],
    ['ssh: connect to host b port 22: Connection refused', /Port or ProxyJump under `Host b`/],
    ['Host key verification failed.', /`ssh root@b true`/],
    ['ssh: Could not resolve hostname b', /write b=ADDRESS/],
  ] as const) {
    const { status, stdout, stderr, calls } = workstation(t, { DENIED: '*@b', WHY }).init(
      'a',
      'b',
      'c',
    );
    t.deepEqual([status, stdout], [1, '']);
    t.true(stderr.includes(`cannot log in to b: ${WHY.replace(/\.$/, '')}`), stderr);
    t.regex(stderr, remedy);
    t.notRegex(calls, /@c/);
  }
});

test('a name that only ssh knows gets the address of its login', (t) => {
  const { stdout } = workstation(t).init('a', 'alias', '--dry-run');
  t.regex(stdout, /pki init --name a a alias=10\.0\.0\.7:42012/);
  t.regex(stdout, /^ssh root@alias 'systemctl enable/m);
  const tunnel = workstation(t, { ARRIVES_AT: '127.0.0.1' }).init('a', 'alias');
  t.regex(tunnel.stderr, /only your ssh configuration knows.*\n.*as alias=ADDRESS/);
});

test('a host of another cluster is refused', (t) => {
  const { init, place } = workstation(t);
  const authority = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
  place.write('b', { 'tls/ca.pem': authority });
  t.regex(
    init('a', 'b').stderr,
    /b already belongs to a cluster, and a does not have that cluster's certificate authority \(CA\)/,
  );
});

test('a koi.yaml that only lacks its section tls is accepted', (t) => {
  const { init, place } = workstation(t);
  place.write('a', { 'koi.yaml': 'cluster: x\nelectors: [{ name: a, address: "10.0.0.1:1" }]' });
  t.like(init('a', '--dry-run'), { status: 0, stderr: '' });
});

test('invalid arguments are refused before the first login', (t) => {
  for (const [words, why] of [
    [['a', '--witness', 'ops@a'], /listed twice/],
    [['a', '--package', 'koi.zip'], /must be a \.deb, \.rpm or \.tar\.gz file/],
    [['a', '--user', 'x y'], /must be a user name/],
    [['ops@a:2222'], /a port cannot follow a host name directly\n.*under `Host a`/],
    [['@a'], /must be USER@NAME/],
  ] as const) {
    const { status, stderr, calls } = workstation(t).init(...words);
    t.is(status, 2);
    t.regex(stderr, why);
    t.is(calls, '');
  }
});

test('the error of a failed step has its command', (t) => {
  const { status, stderr } = workstation(t).init('a', '--package', '/nowhere/koi.deb');
  t.is(status, 1);
  t.regex(stderr, /this step failed: installs koi.deb on a\n.*the command was: ssh root@a /);
});

test("apt's output shows only if it fails", (t) => {
  const { init, place } = workstation(t);
  place.write('.', { 'koi.deb': '' });
  const installWith = (code: number) => {
    place.write('bin', {
      'apt-get': `#!/bin/sh\necho unpacking; echo trouble >&2; exit ${code}\n`,
    });
    return init('a', '--package', join(place.folder, 'koi.deb'));
  };
  t.regex(installWith(100).stderr, /unpacking\n.*trouble\n.*this step failed/);
  const { status, stdout, stderr } = installWith(0);
  t.deepEqual([status, stderr, stdout.includes('unpacking')], [0, '', false]);
});

test("a host without apt's package lists gets them", (t) => {
  const { init, place } = workstation(t);
  place.write('.', { 'koi.deb': '' });
  place.write('bin', {
    'apt-get': '#!/bin/sh\n[ "$1" != update ] || : >HERE/lists\n[ -e HERE/lists ]\n',
  });
  const { status, stderr } = init('a', '--package', join(place.folder, 'koi.deb'));
  t.is(status, 0, stderr);
});

test('a virtual machine gets longer times, unless its koi.yaml has some', (t) => {
  const { init, place } = workstation(t);
  const head = 'cluster: x\nelectors: [{ name: a, address: "10.0.0.1:1" }]\n';
  place.write('bin', { 'systemd-detect-virt': RECORDER });
  place.write('a', { 'koi.yaml': `${head}# timing: fast\n` });
  t.regex(
    init('a', '--dry-run').stdout,
    /write-times virtual.*a is a virtual machine, so koi uses/s,
  );
  place.write('a', { 'koi.yaml': `${head}timing: fast\n` });
  t.notRegex(init('a', '--dry-run').stdout, /virtual/);
});
