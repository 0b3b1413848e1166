// Tests `koi-setup pki` with real files: their content and modes, the output, and that no file is overwritten.
import { X509Certificate } from 'node:crypto';
import { lstatSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatIdentity } from '@koi/lib/base/identity';
import { parseConfig } from '@koi/lib/config/config-file';
import { readTlsMaterial } from '@koi/lib/tls/tls-files';
import test from 'ava';
import { makeBundles } from '../../../packaging/made-bundles.fixture.ts';
import { koiAdmin } from './koi-admin.ts';
import { INIT, identitiesIn, madeHome, PkiHome } from './pki-home.ts';

test.serial('init: the files and their modes do not depend on the umask', async (t) => {
  const home = new PkiHome(t);
  const before = process.umask(0);
  t.teardown(() => process.umask(before));
  t.is((await home.pki(INIT)).exit, 0);
  t.deepEqual(home.modes(), [
    'koi.yaml 644',
    'pki 700',
    'pki/ca-KEYID.key 600',
    'pki/ca.pem 644',
    'pki/nodes 700',
    ...['a', 'b', 'c'].flatMap((name) => [
      `pki/nodes/${name} 700`,
      // Only a has received a key so far, and with it a second certificate.
      ...(name === 'a' ? ['pki/nodes/a/earlier.pem 644'] : []),
      `pki/nodes/${name}/host.pem 644`,
    ]),
    'tls 750',
    'tls/ca.pem 644',
    'tls/host.key 600',
    'tls/host.pem 644',
  ]);
  const config = parseConfig(home.read('koi.yaml'), home.config, 'x');
  t.deepEqual([config.cluster, config.name], ['shop', 'a']);
  if (typeof config.tls === 'string') throw new Error('it has no files');
  // The daemons can read them.
  const { identities } = readTlsMaterial(config.tls, 'shop');
  t.deepEqual(identities.map(formatIdentity), ['elector/a', 'runner/a']);
  t.deepEqual(identitiesIn(home.read('pki/nodes/c/host.pem')), ['elector/c', 'runner/c']);
});

test('init: a host that is not in the list gets no certificate', async (t) => {
  const home = new PkiHome(t);
  const { exit, out } = await home.pki(`init a=10.0.0.1 b=10.0.0.2 c=10.0.0.3`);
  t.is(exit, 0);
  t.regex(out, /^did not install a certificate here: this host is not a or b or c$/m);
  t.regex(out, /^created the CA of cluster koi /m);
  t.is(out.match(/ \| ssh root@/g)?.length, 3);
  t.deepEqual(readdirSync(home.folder).toSorted(), ['koi.yaml', 'pki']);
});

test('init: an existing configuration is kept and completed', async (t) => {
  const home = new PkiHome(t);
  const electors = ['a', 'b'].map(
    (name, index) => `  - { name: ${name}, address: "10.0.0.${index + 1}:1" }\n`,
  );
  const text = `cluster: shop\nname: b\nelectors:\n${electors.join('')}`;
  writeFileSync(home.config, text);
  t.is((await home.pki('init a b c')).exit, 1);
  t.is((await home.pki('init a=10.0.0.9 b')).exit, 1);
  t.is((await home.pki('init --cluster other')).exit, 1);
  t.is((await home.pki('init --name c')).exit, 2);
  t.deepEqual(readdirSync(home.folder), ['koi.yaml']);
  const { exit, out } = await home.pki('init');
  t.is(exit, 0);
  t.true(home.read('koi.yaml').startsWith(text));
  t.regex(out, /tls: this host is b$/m);
  t.deepEqual(identitiesIn(home.read('tls/host.pem')), ['elector/b', 'runner/b']);

  const insecure = new PkiHome(t);
  writeFileSync(insecure.config, `${text}tls: insecure\n`);
  const refused = await insecure.pki('init');
  t.is(refused.exit, 1);
  t.regex(refused.err, /has tls: insecure, and koi-setup cannot correct/);
  t.deepEqual(readdirSync(insecure.folder), ['koi.yaml']);
});

test('init: a configuration with only comments is kept below the new lines', async (t) => {
  const home = new PkiHome(t);
  writeFileSync(home.config, '# cluster: example\n');
  t.is((await home.pki(INIT)).exit, 0);
  t.regex(home.read('koi.yaml'), /cluster: shop\n(.*\n)*# cluster: example\n$/);
});

test('only the bundle of koi-setup contains the library for certificates', async (t) => {
  const made = await makeBundles();
  const holders = made.filter(({ metafile }) =>
    Object.keys(metafile.inputs).some((path) => path.includes('/@peculiar/x509/')),
  );
  t.deepEqual(
    holders.map(({ file }) => file),
    ['koi-setup.js'],
  );
});

test('existing files are not overwritten', async (t) => {
  const home = await madeHome(t);
  const all = () =>
    readdirSync(home.folder, { recursive: true, encoding: 'utf8' })
      .filter((path) => lstatSync(join(home.folder, path)).isFile())
      .map((path) => [path, home.read(path)] as const);
  const before = all();
  const again = await home.pki(INIT);
  t.is(again.exit, 1);
  t.regex(again.err, /already contains the cluster's CA/);
  t.is((await home.pki('issue b')).exit, 1);
  rmSync(home.directory, { recursive: true });
  const installed = await home.pki(INIT);
  t.regex(installed.err, /tls is not empty, and keys are never overwritten/);
  t.notRegex(installed.err, /mv /, 'a member of a running cluster needs its keys');
  t.deepEqual(readdirSync(home.folder).toSorted(), ['koi.yaml', 'tls']);
  for (const [path, text] of before.filter(([name]) => !name.startsWith('pki')))
    t.is(home.read(path), text);

  const other = new PkiHome(t);
  mkdirSync(other.directory);
  writeFileSync(join(other.directory, 'ca.key'), 'old');
  const full = await other.pki(INIT);
  t.regex(full.err, /is not empty, but contains no ca\.pem/);
  t.deepEqual(readdirSync(other.folder), ['pki']);
});

test('the roles come from the options, or else from the elector list', async (t) => {
  const home = await madeHome(t);
  rmSync(join(home.directory, 'nodes/c'), { recursive: true });
  const cases: readonly (readonly [command: string, identities: readonly string[]])[] = [
    ['c', ['elector/c', 'runner/c']],
    ['d', ['runner/d']],
    ['e --elector', ['elector/e']],
    ['--admin f --runner', ['runner/f', 'admin/f']],
  ];
  for (const [command, identities] of cases) {
    t.is((await home.pki(`issue ${command}`)).exit, 0, command);
    const name = /\b[a-z]\b/.exec(command)?.[0];
    t.deepEqual(identitiesIn(home.read(`pki/nodes/${name}/host.pem`)), identities);
  }
  rmSync(home.config);
  t.regex((await home.pki('issue g')).err, /add --elector, --runner, --admin or --reader/);
  t.is((await home.pki('issue g --runner')).exit, 0);
  for (const name of ['../g', '.g', '-', 'a/b', 'é', 'x'.repeat(65)]) {
    const { exit, err } = await koiAdmin([...home.words('pki issue --admin'), '--', name], {
      setup: true,
    });
    t.is(exit, 2, name);
    t.regex(err, /is not a valid name/);
  }
});

test('renew: keeps the key unless --new-key is given', async (t) => {
  const home = await madeHome(t);
  const first = new X509Certificate(home.read('pki/nodes/b/host.pem'));
  t.is((await home.pki('renew b')).exit, 0);
  const second = new X509Certificate(home.read('pki/nodes/b/host.pem'));
  t.not(second.serialNumber, first.serialNumber);
  t.true(second.publicKey.equals(first.publicKey));
  t.is((await home.pki('renew b --new-key')).exit, 0);
  const third = new X509Certificate(home.read('pki/nodes/b/host.pem'));
  t.false(third.publicKey.equals(first.publicKey));
  t.deepEqual(identitiesIn(third.toString()), ['elector/b', 'runner/b']);
  t.is((await home.pki('renew z')).exit, 1);
  for (const wrong of ['--ca b', '--retire --new-key', '--ca --retire'])
    t.is((await home.pki(`renew ${wrong}`)).exit, 2, wrong);
});

test('a CA without its key, and an expired CA', async (t) => {
  const home = await madeHome(t);
  const [key = ''] = readdirSync(home.directory).filter((name) => name.endsWith('.key'));
  const late = { wall: Date.now() + 101 * 365 * 86_400_000 };
  t.regex((await home.pki('issue d', late)).err, /the CA expired on .*\n.*pki renew`/);
  rmSync(join(home.directory, key));
  for (const command of ['renew', 'issue d', 'bundle b']) {
    const { exit, err } = await home.pki(command);
    t.is(exit, 1);
    t.regex(err, /the key .*ca-[0-9a-f]+\.key is missing/);
  }
  const { out } = await home.pki('show');
  t.regex(out, /its key is missing: /);
});

test('renew extends an old CA, so that old and new certificates trust each other', async (t) => {
  const home = await madeHome(t);
  const read = (path: string) => new X509Certificate(home.read(`pki/${path}`));
  const [oldCa, oldHost] = [read('ca.pem'), read('nodes/b/host.pem')];
  t.notRegex((await home.pki('renew')).out, /renewed the CA/);
  const late = { wall: Date.now() + 101 * 365 * 86_400_000 };
  t.regex((await home.pki('renew', late)).out, /renewed the CA with its present key/);
  const [ca, host] = [read('ca.pem'), read('nodes/b/host.pem')];
  t.true(host.validToDate.getTime() > late.wall + 99 * 365 * 86_400_000);
  t.true(oldHost.checkIssued(ca) && oldHost.verify(ca.publicKey));
  t.true(host.checkIssued(oldCa) && host.verify(oldCa.publicKey));
});

test('show: marks certificates that expire within 90 days or have expired', async (t) => {
  const home = await madeHome(t);
  const day = 86_400_000;
  const at = async (days: number) =>
    (await home.pki('show', { wall: Date.now() + days * day, colour: true })).out;
  t.notRegex(await at(36_434), /renew it/);
  const soon = await at(36_436);
  t.true(soon.includes('\u001b[33mvalid until '));
  t.regex(soon, /valid until \d{4}-\d\d-\d\d \(8[89] days: renew it\)/);
  const over = await at(36_526);
  t.true(over.includes('\u001b[31mexpired on '));
  t.regex(over, /expired on \d{4}-\d\d-\d\d: renew it/);
  const json = JSON.parse((await home.pki('show -o json', { wall: Date.now() - 60_000 })).out);
  t.like(json, {
    cluster: 'shop',
    authorities: [{ subject: 'CN=koi CA of shop', daysLeft: 36_525 }],
  });
  t.is(json.certificates[1].daysLeft, 36_525);
  t.is(json.certificates[1].authority, json.authorities[0].fingerprint);
});
