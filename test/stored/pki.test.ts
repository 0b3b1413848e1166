// Tests that the CA, the certificates and the koi.yaml of the first release still open. No check here depends on the
// date, so the certificates may expire.
import { createPrivateKey } from 'node:crypto';
import { globSync } from 'node:fs';
import { loadConfig } from '@koi/lib/config/config-file';
import { readTlsMaterial } from '@koi/lib/tls/tls-files';
import {
  addNode,
  authorityOf,
  deliverKey,
  nodeOf,
  openPki,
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
    for (const { name, pem } of pki.nodes)
      t.is(pem, fixture.text(directory, 'nodes', name, 'host.pem'));

    // That release kept the keys of the hosts and users here. They still work for their owners, but are not kept.
    const keys = () => globSync('nodes/*/host-*.key', { cwd: fixture.path(directory) }).toSorted();
    t.deepEqual(
      keys().map((file, index) =>
        pki.nodes[index]?.x509.checkPrivateKey(createPrivateKey(fixture.text(directory, file))),
      ),
      [true, true, true, true],
    );
    t.is(openPki(fixture.path(directory)).nodes.length, 4);
    t.deepEqual(keys(), []);

    // The stored key of the CA still signs.
    const now = authority.x509.validFromDate.getTime();
    const added = await addNode(pki, { name: 'd', roles: ['runner'] }, now);
    const bundled = await deliverKey(pki, 'alice', now, ({ ca }) => {
      t.is(ca, `${fixture.text(directory, 'ca.pem').trim()}\n`);
    });
    t.deepEqual(bundled.identities, nodeOf(pki, 'alice').identities);
    for (const node of [...pki.nodes, added, bundled])
      t.is(authorityOf(node, pki.authorities), authority);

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
