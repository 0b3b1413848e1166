// Tests which identities a certificate gives: only exact URIs of koi count.
import test from 'ava';
import {
  certifiedNames,
  formatIdentity,
  identitiesOf,
  identityUri,
  readIdentity,
} from './identity.ts';

test('a certificate may contain several identities, each with a role and a name', (t) => {
  const names = 'URI:spiffe://shop/elector/a, DNS:a, URI:spiffe://shop/runner/a.b-c_d';
  t.deepEqual(certifiedNames(names, 'shop'), {
    identities: [
      { role: 'elector', name: 'a' },
      { role: 'runner', name: 'a.b-c_d' },
    ],
    strangers: [],
  });
});

test('another cluster is reported, and its identities are ignored', (t) => {
  const names = 'URI:spiffe://other/admin/x, URI:spiffe://other/elector/a';
  t.deepEqual(certifiedNames(names, 'shop'), { identities: [], strangers: ['other'] });
});

for (const names of [
  '',
  'DNS:spiffe://shop/admin/x',
  'URI:spiffe://shop/root/x',
  'URI:spiffe://shop/admin/',
  'URI:spiffe://shop/admin/x/y',
  'URI:spiffe://shop/admin/../x',
  'URI:spiffe://shop//admin/x',
  'URI:SPIFFE://shop/admin/x',
  'URI:spiffe://shop/admin/x\n',
  'URI:"spiffe://shop/admin/x"',
  'URI:"x, URI:spiffe://shop/admin/x, y"',
  'URI:"x\\", URI:spiffe://shop/admin/x, y"',
  'URI:"x, URI:spiffe://shop/admin/x',
]) {
  test(`gives nothing: ${JSON.stringify(names)}`, (t) => {
    t.deepEqual(certifiedNames(names, 'shop').identities, []);
  });
}

test("only a bare name from the cluster's own CA is a reader without a URI", (t) => {
  const bare = { issuer: 'CN=koi CA of shop', subject: 'CN=x', subjectAltName: 'DNS:x' };
  t.deepEqual(identitiesOf(bare, 'shop').identities, [{ role: 'reader', name: 'x' }]);
  for (const other of [
    { issuer: 'CN=company CA' },
    { issuer: 'CN=koi CA of other' },
    { subject: 'CN=y' },
    { subjectAltName: undefined },
    { subjectAltName: 'DNS:x, DNS:y' },
    { subjectAltName: 'URI:spiffe://shop/king/x, DNS:x' },
  ]) {
    t.deepEqual(identitiesOf({ ...bare, ...other }, 'shop').identities, [], JSON.stringify(other));
  }
});

test('an identity is written and read alike', (t) => {
  const identity = { role: 'admin', name: 'alice' } as const;
  t.is(identityUri('shop', identity), 'spiffe://shop/admin/alice');
  t.deepEqual(readIdentity(formatIdentity(identity)), identity);
  t.is(readIdentity('king/alice'), undefined);
  t.is(readIdentity('admin/alice/b'), undefined);
});
