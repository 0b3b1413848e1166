// Tests the koi.yaml that `koi-setup pki` writes: for a new cluster, for an existing one, and for another host.

import { readFileSync } from 'node:fs';
import { NAME_PATTERN } from '@koi/lib/base/name-pattern';
import { parseConfig } from '@koi/lib/config/config-file';
import { Failure } from '@koi/lib/terminal/command-failure';
import test from 'ava';
import * as fc from 'fast-check';
import { completeClusterText, newClusterText, textForNode } from './pki-config.ts';

const FILE = '/etc/koi/koi.yaml';
const TLS = {
  ca: '/etc/koi/tls/ca.pem',
  certificate: '/etc/koi/tls/host.pem',
  key: '/etc/koi/tls/host.key',
};

function clusterFile(file: string, text: string, host: string) {
  return { file, text, config: parseConfig(text, file, host) };
}

const PLACED = [
  { name: 'a', address: '10.0.0.1:42012', known: true },
  { name: 'b', address: '[fd00::2]:42012', known: true },
];

test('a new koi.yaml lists all electors, and the first one has the highest priority', (t) => {
  const text = newClusterText('shop', 'a', PLACED, '');
  const { cluster, name, electors, tls } = parseConfig(text, FILE, 'x');
  t.deepEqual([cluster, name, tls], ['shop', 'a', TLS] as never);
  t.deepEqual(electors, [
    { name: 'a', address: '10.0.0.1:42012', priority: 2 },
    { name: 'b', address: '[fd00::2]:42012', priority: 1 },
  ]);
});

test('`name` is commented out if this host is not in the list', (t) => {
  const text = newClusterText('shop', undefined, PLACED, '');
  t.is(parseConfig(text, FILE, 'x').name, 'x');
  t.true(text.includes('\n# name: a\n'));
});

test('existing comments are kept below the new settings', (t) => {
  const before = '\n# An example.\n#\n# cluster: example\n';
  const text = newClusterText('shop', 'a', PLACED, before);
  t.true(text.endsWith('\n\n# An example.\n#\n# cluster: example\n'));
  t.is(parseConfig(text, FILE, 'x').cluster, 'shop');
});

test('every valid name is read back unchanged, even one that looks like a number to YAML', async (t) => {
  const name = fc.oneof(
    fc.stringMatching(NAME_PATTERN),
    fc.constantFrom('true', 'null', 'no', '1e3', '0x10', '12', '1.5', '1_000', 'y', '2026-11-23'),
  );
  const property = fc.property(name, name, (cluster, own) => {
    const placed = [{ name: own, address: '10.0.0.1:1', known: true }];
    const text = newClusterText(cluster, own, placed, '');
    const read = parseConfig(text, FILE, 'x');
    t.deepEqual([read.cluster, read.name, read.electors[0]?.name], [cluster, own, own]);
    const bundled = textForNode(clusterFile(FILE, text, 'x'), cluster);
    t.is(parseConfig(bundled, FILE, 'x').name, cluster);
  });
  await fc.assert(property, { numRuns: 200 });
});

const PRESENT = `# Ours.
cluster: shop   # since 2019
electors:
    - {name: a,   address: "10.0.0.1:42012"}
timing: fast`;

test('a tls section is added at the end, without a change to the text before it', (t) => {
  const text = completeClusterText(FILE, PRESENT);
  t.true(text.startsWith(`${PRESENT}\n`));
  t.deepEqual(parseConfig(text, FILE, 'a').tls, TLS as never);
  t.is(completeClusterText(FILE, text), text);
  const certificate = '/etc/koi/x/../tls/host.pem';
  const absolute = `${PRESENT}\ntls: { ca: /etc/koi/tls/ca.pem, certificate: ${certificate}, key: tls/host.key }\n`;
  t.is(completeClusterText(FILE, absolute), absolute);
});

test('a file to which tls cannot be added is refused, with the line to write', (t) => {
  const cases: readonly (readonly [text: string, says: RegExp])[] = [
    ['{ cluster: shop, electors: [{ name: a, address: "10.0.0.1:1" }] }\n', /has no tls section/],
    [`${PRESENT}\n...\n`, /has no tls section/],
    [`  cluster: shop\n  electors: []\n`, /has no tls section/],
    [`${PRESENT}\ntls: insecure\n`, /has tls: insecure/],
    [
      `${PRESENT}\ntls: { ca: /ca, certificate: /c, key: /k }\n`,
      /has different files in its tls section/,
    ],
    [`${PRESENT}\ntls: { ca: tls/ca.pem }\n`, /has different files in its tls section/],
  ];
  for (const [text, message] of cases) {
    const failure = t.throws(() => completeClusterText(FILE, text), {
      instanceOf: Failure,
      message,
    });
    t.regex(failure?.hints[0] ?? '', /`tls: \{ ca: tls\/ca\.pem, .* \}`/, text);
  }
});

const OWN = `${PRESENT}
name: a  # this one
runner: { priority: 3 }
elector:
  listen: 10.0.0.1:42012
  # Elsewhere.
  stateDirectory: /srv/koi
tls: { ca: /etc/koi/tls/ca.pem, certificate: tls/host.pem, key: tls/host.key }
`;

test("another host gets the same koi.yaml, with its own name and without this host's listen address", (t) => {
  const file = clusterFile(FILE, OWN, 'x');
  const text = textForNode(file, 'b');
  const read = parseConfig(text, '/home/b/koi.yaml', 'x');
  t.is(read.name, 'b');
  t.is(read.elector.listen, undefined);
  t.is(read.elector.stateDirectory, '/srv/koi');
  t.deepEqual(read.tls, {
    ...TLS,
    ca: '/home/b/tls/ca.pem',
    certificate: '/home/b/tls/host.pem',
    key: '/home/b/tls/host.key',
  } as never);
  for (const comment of ['# Ours.', '# since 2019', '# this one', '# Elsewhere.'])
    t.true(text.includes(comment), comment);
  t.is(parseConfig(textForNode(file, 'a'), FILE, 'x').elector.listen, '10.0.0.1:42012');
  for (const all of ['0.0.0.0:42012', '"[::]:42012"']) {
    const wide = clusterFile(FILE, OWN.replace('listen: 10.0.0.1:42012', `listen: ${all}`), 'x');
    t.is(parseConfig(textForNode(wide, 'b'), FILE, 'x').elector.listen, all.replaceAll('"', ''));
  }
});

test('the name 01, written without quotes, stays 01 in every bundle', (t) => {
  const text = `cluster: 1.10
name: 01
electors:
  - { name: 01, address: "10.0.0.1:42012", priority: 3 }
  - { name: 02, address: "10.0.0.2:42012" }
runner: { groups: { 03: { priority: 1 } } }
tls: { ca: tls/ca.pem, certificate: tls/host.pem, key: tls/host.key }
`;
  const { cluster, name, electors, runner } = parseConfig(
    textForNode(clusterFile(FILE, text, 'x'), '02'),
    FILE,
    'x',
  );
  t.deepEqual([cluster, name, ...electors.map((one) => one.name)], ['1.10', '02', '01', '02']);
  t.deepEqual(Object.keys(runner.groups), []);
  t.deepEqual(
    Object.keys(
      parseConfig(textForNode(clusterFile(FILE, text, 'x'), '01'), FILE, 'x').runner.groups,
    ),
    ['03'],
  );
});

test('a missing name is added below the cluster', (t) => {
  const text = completeClusterText(FILE, PRESENT);
  const written = textForNode(clusterFile(FILE, text, 'a'), 'true');
  t.regex(written, /^# Ours\.\ncluster: shop +# since 2019\nname: "true"\n/);
});

test("another host never gets this host's address for HTTP", (t) => {
  const httpOf = (name: string, http: string) => {
    const electors = '[{ name: a, address: "10.0.0.1:1" }, { name: b, address: "[fd00::2]:1" }]';
    const text = `cluster: koi\nname: a\nelectors: ${electors}\nhttp: ${http}\n`;
    const file = clusterFile(FILE, completeClusterText(FILE, text), 'a');
    return parseConfig(textForNode(file, name), FILE, 'x').http;
  };
  const DEFAULT = '127.0.0.1:42080';
  t.is(httpOf('a', '{ listen: "10.0.0.1:8008" }'), '10.0.0.1:8008');
  t.is(httpOf('b', '{ listen: "10.0.0.1:8008" }'), '[fd00::2]:8008');
  t.is(httpOf('b', '{ listen: "192.168.0.1:8008" }'), DEFAULT);
  t.is(httpOf('d', '{ listen: "10.0.0.1:8008" }'), DEFAULT);
  t.is(httpOf('d', '{ listen: "0.0.0.0:8008" }'), '0.0.0.0:8008');
  t.is(httpOf('d', '{ listen: "127.0.0.1:8008" }'), '127.0.0.1:8008');
  t.is(httpOf('d', 'off'), undefined);
});

test("another host does not get this host's mode, its priorities, or the services that it lacks", (t) => {
  const runnerOf = (name: string, runner: string) => {
    const text = `cluster: koi\nname: a\nelectors: [{ name: a, address: "127.0.0.1:1" }]\nrunner: ${runner}\n`;
    return parseConfig(textForNode(clusterFile(FILE, text, 'x'), name), FILE, 'x').runner;
  };
  const own = '{ mode: passive, priority: 5, groups: { web: { priority: 1 } }, differs: [db] }';
  t.deepEqual(runnerOf('b', own), runnerOf('b', '{}'));
  t.like(runnerOf('a', own), { mode: 'passive', priority: 5, differs: ['db'] });
  t.deepEqual(runnerOf('b', '{ differs: [address.interface] }').differs, ['address.interface']);
});

test("a new koi.yaml keeps an administrator's comments, but not those of the package", (t) => {
  const packaged = readFileSync(
    new URL('../../../../packaging/debian/koi.yaml', import.meta.url),
    'utf8',
  );
  const nodes = [{ name: 'a', address: '10.0.0.1:42012', known: true }];
  const textAfter = (before: string) => newClusterText('koi', 'a', nodes, before);
  t.is(textAfter(packaged), textAfter(''));
  t.is(textAfter(`${packaged}# mine\n`), textAfter('# mine\n'));
});
