// Tests that `koi-setup pki` keeps no keys of hosts or people, never certifies an old key with a new CA, and limits the
// lifetime of people's certificates.
import { execFileSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DAY } from '@koi/lib/tls/certificate-expiry';
import test from 'ava';
import {
  beginReplacement,
  endReplacement,
  peopleAffected,
  replacedAuthorities,
  retireReplaced,
} from '../../../services/setup/src/pki/ca-replacement.ts';
import { readPki } from '../../../services/setup/src/pki/pki-directory.ts';
import { madeHome, type PkiHome } from './pki-home.ts';

/** Makes a bundle, checks that its key fits, and returns its certificate. */
async function bundled(home: PkiHome, name: string, wall = Date.now()): Promise<X509Certificate> {
  const archive = join(home.folder, 'bundle.tar');
  const { exit, err } = await home.pki(`bundle ${name} --tls-only --to ${archive}`, { wall });
  if (exit !== 0) throw new Error(err);
  const read = (file: string) => execFileSync('tar', ['-xOf', archive, `tls/${file}`]);
  const certificate = new X509Certificate(read('host.pem'));
  if (!certificate.checkPrivateKey(createPrivateKey(read('host.key'))))
    throw new Error('wrong key');
  rmSync(archive);
  return certificate;
}

const keysIn = (home: PkiHome) => home.modes().filter((path) => /^pki\/.*\.key /.test(path));

const daysOf = ({ validFromDate, validToDate }: X509Certificate) =>
  Math.round((validToDate.getTime() - validFromDate.getTime()) / DAY) - 1;

test('each bundle has a new key, and only the key of the CA is stored', async (t) => {
  const home = await madeHome(t);
  await home.pki('issue alice --admin');
  for (const name of ['b', 'alice']) {
    const [first, second] = [await bundled(home, name), await bundled(home, name)];
    t.false(first.publicKey.equals(second.publicKey));
    t.is(home.read(`pki/nodes/${name}/host.pem`), second.toString());
  }
  await home.pki('renew --new-key');
  t.deepEqual(keysIn(home), ['pki/ca-KEYID.key 600']);
});

test('P14: the certificate of a host stays known after a bundle that may never reach it', async (t) => {
  const home = await madeHome(t);
  const inUse = await bundled(home, 'b');
  await bundled(home, 'b');
  await home.pki('renew b --new-key');
  t.true(home.read('pki/nodes/b/earlier.pem').includes(inUse.toString()));
});

test('each command that writes deletes the keys that an earlier release has stored', async (t) => {
  const home = await madeHome(t);
  cpSync(join(home.directory, 'nodes/b'), join(home.directory, 'nodes/.b.1'), { recursive: true });
  for (const command of ['issue d', 'renew a', 'bundle c', 'renew --ca']) {
    for (const name of ['b', '.b.1'])
      writeFileSync(join(home.directory, `nodes/${name}/host-0123456789abcdef.key`), 'key');
    t.is((await home.pki(command)).exit, 0);
    t.notRegex(keysIn(home).join(), /host-/, command);
  }
});

test('a new CA signs no key of the old one, even without --new-key', async (t) => {
  const home = await madeHome(t);
  await home.pki('issue alice --admin');
  const before = { b: await bundled(home, 'b'), alice: await bundled(home, 'alice') };
  for (const command of ['renew --ca', 'renew', 'renew --retire'])
    t.is((await home.pki(command)).exit, 0);
  for (const [name, { publicKey }] of Object.entries(before)) {
    t.false(
      new X509Certificate(home.read(`pki/nodes/${name}/host.pem`)).publicKey.equals(publicKey),
    );
    t.false((await bundled(home, name)).publicKey.equals(publicKey));
  }
});

test("a person's certificate lasts a year, or as long as was asked for, also after renewals", async (t) => {
  const home = await madeHome(t);
  await home.pki('issue alice --admin');
  await home.pki('issue monitor --reader --days 3650');
  const lifetimes = async (wall?: number) => [
    daysOf(await bundled(home, 'alice', wall)),
    daysOf(await bundled(home, 'monitor', wall)),
  ];
  t.deepEqual(await lifetimes(), [365, 3650]);
  for (const command of ['renew', 'renew monitor', 'renew --ca', 'renew', 'renew --retire'])
    await home.pki(command);
  t.deepEqual(await lifetimes(), [365, 3650]);
  await home.pki('renew alice --days 730');
  t.deepEqual(
    await lifetimes(Date.now() + 4_000 * DAY),
    [730, 3650],
    'a bundle renews an expired one',
  );
  t.true(daysOf(await bundled(home, 'b')) > 36_000);
  for (const wrong of [
    'issue d --days 5',
    'renew b --days 5',
    'renew --days 5',
    'issue bob --admin --days 0',
  ])
    t.is((await home.pki(wrong)).exit, 2, wrong);
});

test('until a person gets a new bundle, the directory lists the certificate that the person has', async (t) => {
  const home = await madeHome(t);
  await home.pki('issue alice --admin');
  const held = await bundled(home, 'alice');
  t.regex((await home.pki('renew', { wall: Date.now() + 300 * DAY })).out, /pki bundle alice/);
  t.is(home.read('pki/nodes/alice/host.pem'), held.toString());
});

test('a replacement makes one CA however often it begins, and whoever it locks out returns only by name', async (t) => {
  const home = await madeHome(t);
  await home.pki('issue alice --admin');
  await home.pki('renew --ca');
  const pki = () => readPki(home.directory);
  const old = pki().authorities.map(({ pem }) => pem);
  await t.throwsAsync(retireReplaced(pki()), { message: /no replacement/ });
  for (const _ of 'twice') await beginReplacement(pki(), Date.now());
  t.deepEqual(
    pki()
      .authorities.slice(1)
      .map(({ pem }) => pem),
    old,
  );
  await home.pki('renew a b c');
  await retireReplaced(pki());
  await beginReplacement(pki(), Date.now());
  t.deepEqual([pki().authorities.length, replacedAuthorities(pki()).length], [1, 2]);
  await home.pki('issue bob --admin');
  t.deepEqual(peopleAffected(pki()), ['alice']);
  endReplacement(pki());
  t.deepEqual(peopleAffected(pki()), ['bob']);
  t.is(keysIn(home).length, 1);

  t.notRegex((await home.pki('renew')).out, /alice/);
  await t.throwsAsync(bundled(home, 'alice'), { message: /locked out.*\n.*pki renew alice/ });
  await home.pki('renew alice');
  t.true((await bundled(home, 'alice')).verify(pki().authorities[0].x509.publicKey));
});
