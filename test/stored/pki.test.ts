// Tests that the CA, the certificates and the koi.yaml of the first release still open. No check here depends on the
// date, so the certificates may expire.
import { loadConfig } from '@koi/lib/config/config-file';
import { readTlsMaterial } from '@koi/lib/tls/tls-files';
import {
  addNode,
  authorityOf,
  hostMaterial,
  readPki,
} from '../../services/setup/src/pki/pki-directory.ts';
import { testFormat } from './fixtures.ts';

const rolesOfHost = (name: string) => [
  { role: 'elector', name },
  { role: 'runner', name },
];

testFormat('pki', {
  async f2c254d(t, fixture) {
    const directory = 'etc/koi/pki';
    const pki = readPki(fixture.path(directory));
    const [authority] = pki.authorities;
    t.is(pki.cluster, 'shop');
    t.is(authority.keyFile, fixture.path(directory, 'ca-18f067ff5dde1c3f.key'));
    t.deepEqual(
      pki.nodes.map(({ identities }) => identities),
      [rolesOfHost('a'), [{ role: 'admin', name: 'alice' }], rolesOfHost('b'), rolesOfHost('c')],
    );
    for (const [name, key] of Object.entries({
      a: 'host-01bb3511bcf6c5d3.key',
      alice: 'host-ae0b29b3902ef431.key',
      b: 'host-70a48a379bb561c3.key',
      c: 'host-cfff52337ac01a1f.key',
    })) {
      t.deepEqual(hostMaterial(pki, name), {
        ca: `${fixture.text(directory, 'ca.pem').trim()}\n`,
        certificate: fixture.text(directory, 'nodes', name, 'host.pem'),
        key: fixture.text(directory, 'nodes', name, key),
      });
    }

    // The stored key of the CA still signs.
    const added = await addNode(pki, 'd', ['runner'], authority.x509.validFromDate.getTime());
    for (const node of [...pki.nodes, added]) t.is(authorityOf(node, pki.authorities), authority);

    const config = await loadConfig(fixture.path('etc/koi/koi.yaml'));
    const tls = {
      ca: fixture.path('etc/koi/tls/ca.pem'),
      certificate: fixture.path('etc/koi/tls/host.pem'),
      key: fixture.path('etc/koi/tls/host.key'),
    };
    t.like(config, {
      cluster: 'shop',
      name: 'a',
      electors: [
        { name: 'a', address: '192.0.2.1:42012', priority: 3 },
        { name: 'b', address: '192.0.2.2:42012', priority: 2 },
        { name: 'c', address: '192.0.2.3:42012', priority: 1 },
      ],
      tls,
    });
    t.deepEqual(readTlsMaterial(tls, 'shop').identities, rolesOfHost('a'));
  },
});
