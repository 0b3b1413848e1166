// Tests the agent `dns` against what zones and name servers may have: names of others, changed records, wildcards,
// DNSSEC, views, a wrong clock, and silence.
import { chmodSync } from 'node:fs';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { DnsHost } from './dns-host.ts';
import {
  MARKER,
  missingNameServers,
  NAME,
  NameServer,
  PRODUCTS,
  type Product,
  SERVER_HOST,
  type ServerOptions,
  untilText,
} from './name-server.ts';

const missing = missingNameServers() ?? missingProgram('faketime');
const test = skipIfMissing(anyTest.serial, missing);

let network: TestNetwork;

anyTest.before('plug in', async () => {
  if (missing === undefined) network = await TestNetwork.open(['a', 'b', SERVER_HOST]);
});
anyTest.after.always('unplug', () => network?.close());

async function open(t: ExecutionContext, product: Product, options?: ServerOptions) {
  const server = new NameServer(network, product, options);
  t.teardown(() => server.remove());
  await server.start();
  const [a, b] = [new DnsHost(t, network, server, 'a'), new DnsHost(t, network, server, 'b')];
  return { server, a, b };
}

const FORMER = 'shop-000000000000';

const HOLDERS = [
  { holder: '192.0.2.7', records: 'db A 192.0.2.7\ndb AAAA 2001:db8::7' },
  { holder: 'ns.example.com', records: 'db CNAME ns' },
  { holder: FORMER, records: `db A 192.0.2.7\n_koi.db TXT "owner=${FORMER} epoch=500"` },
];

const SIGNED: Readonly<Record<Product, (text: string) => string>> = {
  bind: (text) => text.replace('type primary;', '$& dnssec-policy default; inline-signing yes;'),
  knot: (text) => `${text}    dnssec-signing: on\n`,
};

for (const product of PRODUCTS) {
  for (const { holder, records } of HOLDERS) {
    test(`${product}: a name of ${holder} is refused, until take-over names it`, async (t) => {
      const { server, a, b } = await open(t, product, { records });
      const refusal = `choose another name, or set take-over: ${holder}$`;
      t.like(b.run('dry-run'), { code: 1 });
      a.set({ 'take-over': '192.0.2.70' });
      a.promote(1);
      t.regex(await a.verdict(), new RegExp(`^90 failed .*${refusal}`));
      for (const host of [a, b]) host.set({ 'take-over': holder });
      t.deepEqual(b.run('dry-run'), {
        code: 0,
        said: `b is allowed to change ${NAME} at 192.0.2.3, and would take it over from ${holder}`,
      });
      t.regex(server.ask('example.com', 'SOA'), / 1 3600 /);
      t.is(await a.verdict(), '90 passed');
      t.is(server.addresses(), '192.0.2.1');
    });
  }

  test(`${product}: the master repairs what somebody has changed, and no more`, async (t) => {
    const { server, a } = await open(t, product, { records: '* CNAME ns' });
    a.set({ addresses: ['b=192.0.2.2', 'a=198.51.100.1', 'a=2001:db8::1'] });
    a.promote(1);
    t.is(await a.verdict(), '90 passed');
    for (const change of [
      [`add ${NAME} 5 A 192.0.2.7`],
      [`delete ${NAME} AAAA`, `add ${NAME} 300 AAAA 2001:db8::1`],
      [`delete ${NAME} A`, `delete ${NAME} AAAA`, `add ${NAME} 5 CNAME ns.example.com`],
      [`delete ${MARKER} TXT`],
    ]) {
      server.update(...change);
      const changed = server.ask('example.com', 'SOA');
      t.is(await a.nextVerdict(), '90 passed');
      t.not(server.ask('example.com', 'SOA'), changed);
      t.is(server.addresses(), '198.51.100.1 2001:db8::1');
    }
    const { log } = a.service;
    t.is(await a.nextVerdict(), '90 passed');
    t.is(a.service.log, log);
    server.update(`add ${MARKER} 5 TXT "a note"`);
    t.regex(await a.nextVerdict(), /^90 failed .*koi did not write: delete them/);
  });

  test(`${product}: the name moves in a signed zone`, async (t) => {
    const { server, a, b } = await open(t, product, { edit: SIGNED[product] });
    await untilText(() => server.ask('+dnssec', 'ns.example.com', 'A'), /A 13 3 /);
    for (const [index, host] of [a, b].entries()) {
      t.is(await host.verdict(), '0 passed');
      host.promote(index + 1);
      await untilText(
        () => server.ask('+dnssec', NAME, 'A'),
        new RegExp(`2\\.${index + 1} A 13 3 5 `),
      );
      t.is(await host.nextVerdict(), '90 passed');
    }
  });

  test(`${product}: a wrong zone or a server without it is named`, async (t) => {
    const { b } = await open(t, product);
    b.set({ name: 'db.example.org' });
    t.regex(await b.verdict(), /^0 failed .*(is not authoritative|BADKEY)/);
    b.set({ name: 'db.eu.example.com' });
    t.regex(await b.verdict(), /^0 failed .*(correct the `zone`|BADKEY)/);
  });
}

test('questions and updates reach the view of the key', async (t) => {
  const edit = (text: string) => {
    const zone = 'zone "example.com" { type primary; file "outside.zone"; };';
    const inside = text.replace('zone "', 'view inside { match-clients { key koi; }; $&');
    return `${inside}}; view outside { ${zone} };`;
  };
  const server = new NameServer(network, 'bind', { edit });
  t.teardown(() => server.remove());
  server.write(
    'outside.zone',
    '$TTL 9\n@ SOA ns a 1 9 9 9 9\n@ NS ns\nns A 192.0.2.3\ndb A 192.0.2.7\n',
  );
  await server.start();
  const a = new DnsHost(t, network, server, 'a');
  a.promote(1);
  t.is(await a.verdict(), '90 passed');
  t.is(server.ask('-k', server.keyFile, NAME, 'A'), '192.0.2.1');
  t.is(server.addresses(), '192.0.2.7');
});

test('a secondary follows, and is refused as the server', async (t) => {
  const { server, a, b } = await open(t, 'bind');
  a.promote(1);
  t.is(await a.verdict(), '90 passed');
  const primary = `primaries { ${server.settings.server} port ${server.settings.port}; };`;
  const edit = () =>
    `include "/etc/bind/koi.key"; zone "example.com" { type secondary; ${primary} };`;
  const secondary = new NameServer(network, 'bind', { edit });
  t.teardown(() => secondary.remove());
  await secondary.start();
  t.is(secondary.addresses(), '192.0.2.1');
  b.set(secondary.settings);
  t.regex(await b.verdict(), /^0 failed .*Secondary servers and frozen zones also refuse/);
});

test('a wrong clock is named', async (t) => {
  const { b } = await open(t, 'knot', { prefix: ['faketime', '-f', '+1h'] });
  t.regex(await b.verdict(), /^0 failed the clocks .*BADTIME/);
});

test('no script waits for a silent server, and a demotion ends the round', async (t) => {
  const { server, a } = await open(t, 'bind');
  server.signal('SIGSTOP');
  t.is(a.promote(1).code, 0);
  t.regex(a.status(), /^90 check dns-name failed/);
  t.regex(await a.verdict(), /^90 failed the name server 192.0.2.3 did not respond/);
  a.promote(2);
  t.not(network.processesOf('a').length, 0);
  t.deepEqual(a.run('demote'), { code: 0, said: '' });
  t.is(a.run('status').code, 91);
  server.signal('SIGCONT');
  await untilText(() => `${network.processesOf('a').length}`, '0');
  t.is(server.addresses(), '');
});

test('statuses between two rounds ask nothing, and report the TTL as part of a takeover', async (t) => {
  const { server, b } = await open(t, 'knot');
  t.is(await b.verdict(), '0 passed');
  await server.stop();
  t.regex(b.status(), /^0 check serves-same-clients passed \d+ \ntakeover 0 5000 clients may keep/);
  t.is(await b.verdict(), '0 passed');
  t.regex(await b.nextVerdict(), /^0 failed the name server .* did not respond/);
});

test('settings are data, and the key is for root alone', async (t) => {
  const { server, a } = await open(t, 'knot');
  a.promote(1);
  await a.verdict();
  const usual = a.service.settings;
  for (const settings of [
    { name: `${NAME}\nsend` },
    { name: '-f.example.com' },
    { zone: 'example.com\nsend' },
    { addresses: 'a=192.0.2.1;send' },
    { addresses: 'a=127.0.1.1' },
    { addresses: 'b=192.0.2.2' },
    { 'key-file': '/nowhere' },
  ]) {
    a.set({ ...usual, ...settings });
    t.regex(await a.verdict(), /^90 failed .*(check-config|`addresses` setting|does not exist)/);
  }
  t.regex(server.ask('example.com', 'SOA'), / 2 3600 /);
  a.set(usual);
  chmodSync(server.keyFile, 0o640);
  t.regex(await a.verdict(), /^90 warning users other than root .*chmod 600/);
  chmodSync(server.keyFile, 0o660);
  t.regex(await a.nextVerdict(), /^90 failed a user other than root can change/);
});
