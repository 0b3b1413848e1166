// Tests that Node and, if installed, OpenSSL accept the certificates that koi-admin makes.

import { execFileSync, spawnSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { certifiedNames, ROLES } from '@koi/lib/base/identity';
import { NAME_PATTERN } from '@koi/lib/base/name-pattern';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import * as fc from 'fast-check';
import {
  AUTHORITY_LIFETIME,
  BACKDATED,
  certifyAuthority,
  clusterOfAuthority,
  issueCertificate,
  makeKey,
  validFor,
} from './certificate-maker.ts';

const NOW = 1_795_000_000_000;

const certifiedRoles = ROLES.filter((role) => role !== 'root');

async function makeAuthority(cluster: string) {
  const key = makeKey();
  const certificate = await certifyAuthority(cluster, key, validFor(AUTHORITY_LIFETIME, NOW));
  return { key, certificate };
}

test('a key is EC P-256, in PKCS#8', (t) => {
  const text = makeKey();
  t.regex(text, /^-----BEGIN PRIVATE KEY-----\n[^-]*-----END PRIVATE KEY-----\n$/);
  const { asymmetricKeyType, asymmetricKeyDetails } = createPrivateKey(text);
  t.deepEqual([asymmetricKeyType, asymmetricKeyDetails], ['ec', { namedCurve: 'prime256v1' }]);
  t.not(makeKey(), text);
});

const names = fc.stringMatching(NAME_PATTERN);

test('whatever a name may be, its certificate says it and nothing else', async (t) => {
  const anyRoles = fc.subarray([...certifiedRoles], { minLength: 1 });
  const property = fc.property(names, names, anyRoles, async (cluster, name, roles) => {
    const authority = await makeAuthority(cluster);
    const key = makeKey();
    const validity = validFor(AUTHORITY_LIFETIME, NOW);
    const pem = await issueCertificate(authority, { cluster, name, roles, key, validity });
    const ca = new X509Certificate(authority.certificate);
    const leaf = new X509Certificate(pem);
    t.is(clusterOfAuthority(ca), cluster);
    t.is(clusterOfAuthority(leaf), undefined);
    t.true(ca.verify(ca.publicKey) && leaf.verify(ca.publicKey) && leaf.checkIssued(ca));
    t.deepEqual([ca.ca, leaf.ca], [true, false]);
    t.is(leaf.subject, `CN=${name}`);
    t.true(leaf.checkPrivateKey(createPrivateKey(key)));
    const identities = roles.map((role) => ({ role, name }));
    const said = certifiedNames(leaf.subjectAltName ?? '', cluster);
    t.deepEqual(said, { identities, strangers: [] });
    t.is(leaf.subjectAltName?.split(',').length, roles.length + 1);
    t.true(leaf.subjectAltName?.endsWith(`, DNS:${name}`));
    t.false(pem.includes('PRIVATE'));
  });
  await fc.assert(property, { numRuns: 60 });
});

test('both are good from a day ago, for two years and for ten', async (t) => {
  const authority = await makeAuthority('shop');
  const order = { cluster: 'shop', name: 'a', roles: ['admin'], key: makeKey() } as const;
  const validity = validFor(AUTHORITY_LIFETIME, NOW);
  const dates = [
    authority.certificate,
    await issueCertificate(authority, { ...order, validity }),
  ].map((pem) => {
    const { validFromDate, validToDate } = new X509Certificate(pem);
    return [validFromDate.getTime() - NOW, validToDate.getTime() - NOW];
  });
  t.deepEqual(dates, [
    [-BACKDATED, AUTHORITY_LIFETIME],
    [-BACKDATED, AUTHORITY_LIFETIME],
  ]);
});

test('serial numbers are drawn from 128 bits', async (t) => {
  const serials = new Set<string>();
  const lengths: number[] = [];
  const key = makeKey();
  for (let count = 0; count < 40; count += 1) {
    const pem = await certifyAuthority('shop', key, validFor(AUTHORITY_LIFETIME, NOW));
    const { serialNumber } = new X509Certificate(pem);
    serials.add(serialNumber);
    lengths.push(serialNumber.length);
  }
  t.is(serials.size, 40);
  t.is(Math.max(...lengths), 32);
});

// `.ci/run` has it.
const openssl = skipIfMissing(test, missingProgram('openssl'));

openssl('OpenSSL takes them for what they are, and no more', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'koi-openssl-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const authority = await makeAuthority('shop');
  const key = makeKey();
  const validity = validFor(AUTHORITY_LIFETIME, Date.now());
  const order = { cluster: 'shop', name: 'a', roles: certifiedRoles, key, validity } as const;
  const leaf = await issueCertificate(authority, order);
  const below = await issueCertificate({ certificate: leaf, key }, { ...order, name: 'z' });
  writeFileSync(`${folder}/ca.pem`, authority.certificate);
  writeFileSync(`${folder}/a.pem`, leaf);
  writeFileSync(`${folder}/z.pem`, below);
  const run = (...args: readonly string[]) =>
    spawnSync('openssl', args, { cwd: folder, encoding: 'utf8' });
  for (const purpose of ['sslserver', 'sslclient']) {
    const strict = ['-x509_strict', '-purpose', purpose, '-CAfile', 'ca.pem', 'a.pem'];
    t.is(run('verify', ...strict).stdout, 'a.pem: OK\n');
  }
  // A host's certificate cannot sign others.
  const chain = run('verify', '-CAfile', 'ca.pem', '-untrusted', 'a.pem', 'z.pem');
  t.regex(chain.stderr, /invalid CA certificate/);
  const text = (file: string) =>
    execFileSync('openssl', ['x509', '-in', file, '-noout', '-text'], {
      cwd: folder,
      encoding: 'utf8',
    }).replace(/\s+/g, ' ');
  t.regex(text('ca.pem'), /Basic Constraints: critical CA:TRUE, pathlen:0/);
  t.regex(text('ca.pem'), /Key Usage: critical Certificate Sign, CRL Sign X509v3 Subject Key/);
  t.regex(text('ca.pem'), /Subject: CN = ?koi CA of shop /);
  t.regex(text('a.pem'), /Basic Constraints: critical CA:FALSE/);
  t.regex(
    text('a.pem'),
    /Usage: TLS Web Server Authentication, TLS Web Client Authentication X509/,
  );
  t.regex(text('a.pem'), /Signature Algorithm: ecdsa-with-SHA256/);
});
