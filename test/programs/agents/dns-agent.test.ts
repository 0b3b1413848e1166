// Tests what keeps the name of the agent `dns` on one master, with real BIND and Knot: a late master changes nothing,
// and a standby passes its check only if its key could move the name. test/addresses/dns has the rest.
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { DnsHost, OWNER } from '../../addresses/dns/dns-host.ts';
import {
  MARKER,
  missingNameServers,
  NameServer,
  PRODUCTS,
  type Product,
  SERVER_HOST,
  type ServerOptions,
  untilText,
} from '../../addresses/dns/name-server.ts';
import { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { TrialService } from './trial-service.ts';

const test = skipIfMissing(anyTest.serial, missingNameServers());

let network: TestNetwork;

anyTest.before('plug in', async () => {
  if (missingNameServers() === undefined) network = await TestNetwork.open(['a', 'b', SERVER_HOST]);
});
anyTest.after.always('unplug', () => network?.close());

async function open(t: ExecutionContext, product: Product, options?: ServerOptions) {
  const server = new NameServer(network, product, options);
  t.teardown(() => server.remove());
  await server.start();
  return {
    server,
    a: new DnsHost(t, network, server, 'a'),
    b: new DnsHost(t, network, server, 'b'),
  };
}

/** Stops a host between its look at the lease and its update, as a pause would. Its lease seems to last. */
function holdUpdates(host: DnsHost, server: NameServer) {
  const script = [
    '#!/bin/sh',
    ': >"$0.held"',
    'until [ -e "$0.free" ]; do sleep 0.05; done',
    'exec /usr/bin/nsupdate "$@"',
  ];
  // The limit of an update does not run during a pause.
  server.write(
    'timeout',
    '#!/bin/sh\n[ "$1" = -s ] || { shift 2; exec "$@"; }\nexec /usr/bin/timeout "$@"\n',
    0o700,
  );
  const file = server.write('nsupdate', `${script.join('\n')}\n`, 0o700);
  for (const ending of ['held', 'free']) rmSync(`${file}.${ending}`, { force: true });
  host.told = { ...host.told, PATH: `${dirname(file)}:/usr/bin:/bin` };
  return {
    untilHeld: () => untilText(() => `${existsSync(`${file}.held`)}`, 'true'),
    release: () => writeFileSync(`${file}.free`, ''),
  };
}

test('F1: a restart in the same epoch leaves the name as it is', async (t) => {
  const { server, a } = await open(t, 'knot');
  a.promote(1);
  t.is(await a.verdict(), '90 passed');
  const serial = server.ask('example.com', 'SOA');
  t.is(a.run('stop').code, 0);
  a.told = { ...a.told, KOI_IS_PROMOTED: '0' };
  for (const action of ['status', 'start', 'status']) t.is(a.run(action).code, 0);
  t.is(a.promote(1).code, 0);
  t.is(await a.verdict(), '90 passed');
  t.is(server.ask('example.com', 'SOA'), serial);
});

test('a promotion succeeds while files take no data, and the name follows later', async (t) => {
  const { a } = await open(t, 'knot');
  const { service } = a;
  // As in a full /run, files can be created but not filled.
  const full = ['sh', '-c', 'trap "" XFSZ; ulimit -f 0; exec "$@"', 'sh'];
  const enter = [...network.enter('a'), ...full];
  const options = { agent: 'dns', settings: service.settings, enter, needsScripts: true };
  a.service = new TrialService(options, service.folder);
  t.is(a.promote(1).code, 0);
  t.is(a.run('status').code, 90);
  a.service = service;
  t.is(await a.verdict(), '90 passed');
});

for (const product of PRODUCTS) {
  test(`${product}: the update of a late master changes nothing`, async (t) => {
    const { server, a, b } = await open(t, product);
    // First the name is free, and then it has a marker.
    for (const epoch of [9, 99]) {
      const { untilHeld, release } = holdUpdates(a, server);
      t.is(a.promote(epoch).code, 0);
      await untilHeld();
      b.promote(epoch + 1);
      t.is(await b.verdict(), '90 passed');
      const serial = server.ask('example.com', 'SOA');
      release();
      t.regex(
        await a.verdict(),
        /^90 failed a master with the later epoch 10+ owns db.example.com/,
      );
      t.is(server.ask('example.com', 'SOA'), serial);
      t.is(server.addresses(), '192.0.2.2');
      t.is(server.ask(MARKER, 'TXT'), `"owner=${OWNER} epoch=${epoch + 1}"`);
    }
  });

  test(`${product}: a master that a former one has overtaken still gets the name`, async (t) => {
    const { server, a, b } = await open(t, product);
    const { untilHeld, release } = holdUpdates(b, server);
    b.promote(2);
    await untilHeld();
    a.promote(1);
    t.is(await a.verdict(), '90 passed');
    release();
    t.is(await b.verdict(), '90 passed');
    t.is(server.addresses(), '192.0.2.2');
  });

  test(`${product}: a standby proves its key, and changes nothing`, async (t) => {
    const { server, a, b } = await open(t, product);
    t.is(await b.verdict(), '0 passed');
    t.regex(server.ask('example.com', 'SOA'), / 1 3600 /);
    a.promote(1);
    t.is(await a.verdict(), '90 passed');
    t.is(await b.nextVerdict(), '0 passed');
    t.regex(server.ask('example.com', 'SOA'), / 2 3600 /);
    t.is(server.addresses(), '192.0.2.1');
    const key = (name: string, secret: string) =>
      `key "${name}" { algorithm hmac-sha256; secret "${secret}"; };`;
    for (const [index, [text, cause]] of (
      [
        [key('koi', 'c2Vjb25kc2VjcmV0'), /^0 failed .*a different secret.*BADSIG/],
        [key('other', server.secret), /^0 failed .*does not know the key.*BADKEY/],
        [`key koi { ${server.secret} };`, /^0 failed \S+ is not a TSIG key: [a-z -]+$/],
      ] as const
    ).entries()) {
      b.set({ 'key-file': server.write(`${index}.key`, text) });
      t.regex(await b.verdict(), cause);
    }
    t.false(b.service.log.includes(server.secret.slice(0, 8)));
    b.set({ 'key-file': server.keyFile, name: 'web.example.com' });
    t.regex(await b.verdict(), /^0 failed .*change .*web.example.com/);
  });

  for (const type of ['A', 'AAAA', 'TXT']) {
    test(`${product}: a key without the right to ${type} fails the check`, async (t) => {
      const edit = (text: string) => text.replace(new RegExp(`\\b${type}\\b`), 'MX');
      const { b } = await open(t, product, { edit });
      t.regex(await b.verdict(), /^0 failed .*change .*db.example.com.*guides\/dns.md/);
    });
  }
}

test('a master changes nothing without its lease, or before the electors have its owner', async (t) => {
  const { server, a } = await open(t, 'knot');
  a.told = { ...a.told, KOI_KEPT: '0' };
  a.promote(1);
  t.regex(a.status(), /^90 check dns-name failed - .*is waiting for the electors/);
  a.lease(2);
  a.told = { ...a.told, KOI_KEPT: '1' };
  t.regex(await a.verdict(), /^90 failed this host has no lease/);
  t.is(server.addresses(), '');
});
