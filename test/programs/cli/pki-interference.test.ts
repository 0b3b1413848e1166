// Tests `koi-setup pki` under bad conditions: other users who could read keys, two runs at the same time, a kill at any
// moment, and errors of the system.

import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { parseConfig } from '@koi/lib/config/config-file';
import test from 'ava';
import { builtPrograms } from '../../daemons/cluster/built-programs.ts';
import { koiAdmin } from './koi-admin.ts';
import { INIT, madeHome, PkiHome, resultOf } from './pki-home.ts';

test('no key appears in output, arguments or files that others can read', async (t) => {
  const home = new PkiHome(t);
  const bin = join(home.folder, 'bin');
  mkdirSync(bin);
  const told = join(home.folder, 'told');
  const real = execFileSync('sh', ['-c', 'command -v tar'], { encoding: 'utf8' }).trim();
  const script = `#!/bin/sh
echo "$@" >>'${told}'
exec ${real} "$@"
`;
  writeFileSync(`${bin}/tar`, script);
  chmodSync(`${bin}/tar`, 0o755);
  const env = { PATH: `${bin}:${process.env['PATH']}` };
  let said = '';
  for (const command of [
    INIT,
    'issue d',
    'renew --ca',
    'renew --new-key',
    'show',
    'show -o json',
    'renew --retire',
    `bundle b --to ${home.folder}/b.tar`,
  ]) {
    const { exit, out, err } = await home.run(command, env);
    t.is(exit, 0, err);
    said += out + err;
  }
  said += readFileSync(told, 'utf8');
  execFileSync(real, ['-xf', 'b.tar', '--one-top-level'], { cwd: home.folder });
  const secrets = readdirSync(home.folder, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.key'))
    .flatMap((path) =>
      home
        .read(path)
        .split('\n')
        .filter((line) => !line.startsWith('-') && line !== ''),
    );
  t.true(secrets.length > 10);
  t.notRegex(said, /PRIVATE KEY/);
  for (const secret of secrets) t.false(said.includes(secret));
});

const asRoot = skipIfMissing(test, missingRoot());
const seriallyAsRoot = skipIfMissing(test.serial, missingRoot());

asRoot("this host's key belongs to the user koi, if that exists", (t) => {
  const home = new PkiHome(t);
  writeFileSync(`${home.folder}/passwd`, 'root:x:0:0:::\nkoi:x:12345:12346:::\n');
  writeFileSync(`${home.folder}/group`, 'root:x:0:\nkoi:x:12346:\n');
  // In a mount namespace, this process has users of its own.
  const script =
    'mount --bind "$0/passwd" /etc/passwd; mount --bind "$0/group" /etc/group; exec "$@"';
  const command = [process.execPath, builtPrograms.admin, ...home.words(`pki ${INIT}`)];
  execFileSync('unshare', ['--mount', 'sh', '-c', script, home.folder, ...command]);
  const owner = (path: string) => {
    const { uid, gid } = statSync(join(home.folder, path));
    return [uid, gid];
  };
  t.deepEqual(owner('tls/host.key'), [12345, 12346]);
  t.deepEqual(owner('tls'), [0, 12346]);
  t.deepEqual(owner('tls/host.pem'), [0, 12346]);
  t.deepEqual(owner('koi.yaml'), [0, 0]);
  t.deepEqual(owner('pki/nodes/a/host.pem'), [0, 0]);
});

test('if several runs of init start at the same time, one succeeds and writes all files', async (t) => {
  const home = new PkiHome(t);
  const names = ['a', 'b', 'c', 'd'];
  const results = await Promise.all(
    names.map((name) => home.run(`init ${name}=10.0.0.1 x${name}=10.0.0.2 --name ${name}`)),
  );
  t.is(results.filter(({ exit }) => exit === 0).length, 1);
  for (const { exit, out, err } of results.filter(({ exit: code }) => code !== 0)) {
    t.deepEqual([exit, out], [1, '']);
    t.regex(err, /^koi-setup: error: .*\n/);
  }
  const winner = names[results.findIndex(({ exit }) => exit === 0)] ?? '';
  t.deepEqual(readdirSync(join(home.directory, 'nodes')).toSorted(), [winner, `x${winner}`]);
  t.is(parseConfig(home.read('koi.yaml'), home.config, 'x').name, winner);
  t.is(new X509Certificate(home.read('tls/host.pem')).subject, `CN=${winner}`);
  t.is((await home.pki('issue later --runner')).exit, 0);
});

// Serial, because the moments of the kills depend on how long a run takes.
test.serial('a kill at any moment leaves no half-finished files', async (t) => {
  const home = new PkiHome(t);
  // The first run measures how long it takes on this machine.
  const begun = performance.now();
  t.is((await home.run(INIT)).exit, 0);
  const whole = performance.now() - begun;
  for (const part of [0.75, 0.9, 0.97]) {
    for (const path of ['pki', 'tls', 'koi.yaml'])
      rmSync(join(home.folder, path), { recursive: true, force: true });
    const child = home.start(INIT);
    const ended = resultOf(child);
    await sleep(whole * part);
    child.kill('SIGKILL');
    await ended;
    const complete = existsSync(home.directory);
    // Existing files are complete, and missing ones can be made again.
    if (complete) {
      const json = JSON.parse((await home.pki('show -o json')).out);
      t.is(json.certificates.length, 3);
      t.true(json.authorities[0].keyPresent);
    } else t.is((await home.pki(INIT)).exit, 0, `killed at ${part}`);
    const { exit, err } = await home.pki(`bundle b --to ${home.folder}/b.tar`);
    t.is(exit, 0, err);
    rmSync(`${home.folder}/b.tar`);
    t.false(readdirSync(home.folder).some((name) => name.includes('.new')));
  }
});

seriallyAsRoot('a user without permission gets an error', async (t) => {
  const home = await madeHome(t);
  chmodSync(home.folder, 0o755);
  // Another user must be able to read the program.
  await home.pki('show');
  process.seteuid?.(65_534);
  t.teardown(() => process.seteuid?.(0));
  const [shown, begun] = [
    await home.pki('show'),
    await koiAdmin(['pki', 'init', 'a=10.0.0.1', '--directory', `${home.folder}/x`], {
      setup: true,
    }),
  ];
  process.seteuid?.(0);
  t.regex(
    shown.err,
    /this user does not have permission to open .*\/pki\/ca\.pem\n.*hint: run the command as root, or name other paths/,
  );
  t.regex(
    begun.err,
    /this user does not have permission to mkdir .*\n.*hint: run the command as root, or name other paths/,
  );
  t.deepEqual([shown.exit, begun.exit], [1, 1]);
});

test('errors of the system are reported in a sentence', async (t) => {
  const home = await madeHome(t);
  const cases: readonly (readonly [command: string, says: RegExp])[] = [
    ['bundle b --to /nonexistent/b.tar', /no such file or directory/],
    [`bundle b --to ${home.folder}`, /already exists, and will not be overwritten/],
  ];
  for (const [command, says] of cases) {
    const { exit, err } = await home.pki(command);
    t.is(exit, 1);
    t.regex(err, says);
  }
  writeFileSync(join(home.directory, 'ca.pem'), 'x');
  t.regex((await home.pki('show')).err, /is not a CA certificate created by/);
});
