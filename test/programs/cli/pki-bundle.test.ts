// Tests `koi-setup pki bundle`: the files in the archive, their owners, and when the command refuses.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatIdentity } from '@koi/lib/base/identity';
import { parseConfig } from '@koi/lib/config/config-file';
import { readTlsMaterial } from '@koi/lib/tls/tls-files';
import test from 'ava';
import { madeHome } from './pki-home.ts';

test('a bundle has the right files with the right owners', async (t) => {
  const home = await madeHome(t);
  const { exit, bytes, err } = await home.run('bundle b');
  t.deepEqual([exit, err], [0, '']);
  const tar = (...args: readonly string[]) =>
    execFileSync('tar', [...args], { input: bytes, encoding: 'utf8' });
  const listed = tar('-tv').trimEnd().split('\n');
  t.deepEqual(
    listed.map((line) => line.replace(/ +\d+ \d{4}-\S+ \S+ /, ' ')),
    [
      'drwxr-x--- root/koi tls/',
      '-rw-r--r-- root/koi tls/ca.pem',
      '-rw-r--r-- root/koi tls/host.pem',
      '-rw------- koi/koi tls/host.key',
      '-rw-r--r-- root/root koi.yaml',
    ],
  );
  // On a host without these users, the files belong to root.
  t.true(
    tar('-tv', '--numeric-owner')
      .trimEnd()
      .split('\n')
      .every((line) => / 0\/0 /.test(line)),
  );
  t.is(tar('-xO', 'tls/ca.pem'), home.read('pki/ca.pem'));
  t.is(tar('-xO', 'tls/host.pem'), home.read('pki/nodes/b/host.pem'));
  const config = parseConfig(tar('-xO', 'koi.yaml'), '/etc/koi/koi.yaml', 'x');
  t.is(config.name, 'b');

  // As in the printed commands: a pipe into tar.
  const target = join(home.folder, 'host b');
  mkdirSync(target);
  execFileSync('tar', ['-x', '-C', target], { input: bytes });
  const files = {
    ca: `${target}/tls/ca.pem`,
    certificate: `${target}/tls/host.pem`,
    key: `${target}/tls/host.key`,
  };
  t.deepEqual(readTlsMaterial(files, 'shop').identities.map(formatIdentity), [
    'elector/b',
    'runner/b',
  ]);
  t.is(statSync(files.key).mode & 0o777, 0o600);

  t.is((await home.pki(`bundle b --tls-only --to ${home.folder}/b.tar`)).exit, 0);
  t.is(statSync(`${home.folder}/b.tar`).mode & 0o777, 0o600);
  const list = execFileSync('tar', ['-tf', `${home.folder}/b.tar`], { encoding: 'utf8' });
  t.is(list, 'tls/\ntls/ca.pem\ntls/host.pem\ntls/host.key\n');
  t.false(home.modes().some((path) => /bundle/.test(path)));
});

test('a bundle for a person', async (t) => {
  const home = await madeHome(t);
  t.is((await home.pki('issue alice --admin')).exit, 0);
  const { bytes } = await home.run('bundle alice');
  const target = join(home.folder, 'alice');
  mkdirSync(target);
  execFileSync('tar', ['-x', '-C', target], { input: bytes });
  const file = `${target}/koi.yaml`;
  const config = parseConfig(readFileSync(file, 'utf8'), file, 'x');
  t.is(config.name, 'alice');
  if (typeof config.tls === 'string') throw new Error('it has no files');
  t.deepEqual(readTlsMaterial(config.tls, 'shop').identities.map(formatIdentity), ['admin/alice']);
});

test('a bundle is not printed on a terminal', async (t) => {
  const home = await madeHome(t);
  const { exit, out, err } = await home.pki('bundle b', { outIsTerminal: true });
  t.deepEqual([exit, out], [2, '']);
  t.regex(err, /hint: koi-setup pki bundle b .*\| ssh root@b tar -x -C \/etc\/koi\n/);
  t.is((await home.pki(`bundle b --to ${home.folder}/b.tar`, { outIsTerminal: true })).exit, 0);
});

test('certificates and configuration of different clusters are refused', async (t) => {
  const home = await madeHome(t);
  writeFileSync(home.config, home.read('koi.yaml').replace('cluster: shop', 'cluster: other'));
  const { exit, err } = await home.pki('bundle b');
  t.is(exit, 1);
  t.regex(err, /belongs to cluster other, but the CA in .* to shop/);
  t.is((await home.pki(`bundle b --tls-only --to ${home.folder}/b.tar`)).exit, 0);
  rmSync(home.config);
  t.regex((await home.pki('bundle b')).err, /koi.yaml does not exist/);
});
