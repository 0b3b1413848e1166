// Tests that the bill of materials lists exactly the software in the programs, in the format of CycloneDX, and never
// changes without reason.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { ROOT } from './bundles.ts';
import { isAllowed } from './licence-rule.fixture.ts';
import { makeBundles } from './made-bundles.fixture.ts';
import { type Component, formatSbom, makeSbom, type Sbom } from './sbom.ts';
import {
  bundledPackages,
  licenceTexts,
  packagePathOf,
  parseLock,
  privateNode,
  readLock,
} from './shipped-packages.ts';

const lock = readLock();
const node = privateNode(lock);

async function made(epoch?: string): Promise<Sbom> {
  return makeSbom(bundledPackages(await makeBundles(), lock), node, epoch);
}

/** The bill after writing and reading it, so that missing fields are really missing. */
const sbom: Sbom = JSON.parse(formatSbom(await made()));

const ofType = (type: Component['type']) => sbom.components.filter((one) => one.type === type);
const fullName = ({ group, name }: Component) => (group === undefined ? name : `${group}/${name}`);

test('it has the format of CycloneDX', (t) => {
  t.is(sbom.bomFormat, 'CycloneDX');
  t.is(sbom.specVersion, '1.6');
  t.is(sbom.version, 1);
  t.deepEqual(Object.keys(sbom).toSorted(), [
    'bomFormat',
    'components',
    'metadata',
    'specVersion',
    'version',
  ]);
  const parts = sbom.components.flatMap(({ components = [] }) => components);
  for (const one of [sbom.metadata.component, ...sbom.components, ...parts]) checkComponent(one);

  function checkComponent(one: Component): void {
    const about = one['bom-ref'];
    t.true(['application', 'library', 'platform'].includes(one.type), about);
    t.regex(about, /^\S+$/);
    t.true(one.name !== '' && one.version !== '', about);
    if (one.purl !== undefined) t.regex(one.purl, /^pkg:(npm|generic)\/[\w%./-]+@[\w.%+-]+$/);
    if (one.cpe !== undefined) t.regex(one.cpe, /^cpe:2\.3:[aho](:[\w.*-]+){10}$/);
    for (const { alg, content } of one.hashes ?? []) {
      t.is(alg, 'SHA-512');
      t.regex(content, /^[0-9a-f]{128}$/);
    }
    for (const licence of one.licenses ?? []) {
      const told = 'license' in licence ? licence.license.id : licence.expression;
      t.is(isAllowed(told), true, `${about}: ${told}`);
      // A list with an expression must not contain anything else.
      t.is(one.licenses?.length, 1);
      t.is('license' in licence, /^[\w.+-]+$/.test(told));
    }
  }
});

test('each reference names one component', (t) => {
  const inner = sbom.components.flatMap(({ components = [] }) => components);
  const refs = [sbom.metadata.component, ...sbom.components, ...inner].map((one) => one['bom-ref']);
  t.is(new Set(refs).size, refs.length);
});

test('koi itself imports the packages in lib/README.md, and no others', async (t) => {
  const readme = readFileSync(join(ROOT, 'lib/README.md'), 'utf8');
  const [, section = ''] = /### In the bundles\n([\s\S]*?)\n### /.exec(readme) ?? [];
  const told = [...section.matchAll(/^\| `([^`]+)`/gm)].map(([, name = '']) => name);
  const bundles = await makeBundles();
  const shipped = bundledPackages(bundles, lock);
  const imported = bundles
    .flatMap(({ metafile }) => Object.entries(metafile.inputs))
    .filter(([file]) => packagePathOf(file) === undefined)
    .flatMap(([, { imports }]) => imports.map(({ path }) => packagePathOf(path)));
  const names = shipped.filter(({ path }) => imported.includes(path)).map(({ name }) => name);
  t.deepEqual(names.toSorted(), told.toSorted());
  const programs = ofType('application').map(({ name }) => name);
  t.deepEqual(programs, [
    'koi-elector',
    'koi-runner',
    'koi-agent',
    'koi-admin',
    'koi-setup',
    'koi-deadman',
  ]);
});

test('tools for building and testing are not in it', (t) => {
  const names = sbom.components.map(fullName);
  for (const name of ['esbuild', 'typescript', 'ava', '@bufbuild/buf', '@types/node', 'yargs']) {
    t.false(names.includes(name), name);
  }
});

test('the private Node is in it, with its libraries', (t) => {
  // npm has no Node for some kinds of machines.
  t.is(node === undefined, !['x64', 'arm64'].includes(process.arch));
  const [runtime] = ofType('platform');
  t.is(runtime?.version, node?.version);
  const parts = runtime?.components?.map(({ name }) => name) ?? [];
  if (node !== undefined)
    for (const part of ['openssl', 'v8', 'nghttp2']) t.true(parts.includes(part));
});

test('it is the same each time, and contains a time only if one is given', async (t) => {
  t.is(formatSbom(await made()), formatSbom(sbom));
  t.false(formatSbom(sbom).includes('timestamp'));
  t.false(formatSbom(sbom).includes(ROOT));
  const timed = await made('1700000000');
  t.is(timed.metadata.timestamp, '2023-11-14T22:13:20Z');
  t.is(formatSbom(await made('1700000000')), formatSbom(timed));
  await t.throwsAsync(made('yesterday'), { message: /SOURCE_DATE_EPOCH is "yesterday"/ });
});

test('the licence of every shipped package is in the text file', async (t) => {
  const packages = bundledPackages(await makeBundles(), lock);
  const text = licenceTexts(packages, node);
  for (const { name, version, license } of packages) {
    t.true(text.includes(`\n${name} ${version}: ${license}\n`), name);
  }
  // For a package without a licence file, this is the first comment of its sources.
  t.regex(text, /Copyright 2008 Google Inc\./);
  const [first] = packages;
  const bare = {
    ...first,
    path: 'systemd',
    files: ['packaging/sbom.ts'],
  } as (typeof packages)[0];
  t.throws(() => licenceTexts([bare], undefined), { message: /has no licence text/ });
});

const LOCKED = `{"packages":{
  "": {"name": "koi"}, "lib": {}, "node_modules/@koi/lib": {"link": true, "resolved": "lib"},
  "node_modules/a": {"version": "1.0.0", "license": "MIT", "integrity": "sha512-eA==", "dependencies": {"b": "^1"}},
  "node_modules/a/node_modules/b": {"version": "1.0.0", "license": "GPL-3.0-only"},
  "node_modules/b": {"version": "2.0.0"}
}}`;

test('only packages of others are listed, and a file belongs to the innermost one', (t) => {
  const small = parseLock(LOCKED);
  t.deepEqual(
    [...small.keys()],
    ['node_modules/a', 'node_modules/a/node_modules/b', 'node_modules/b'],
  );
  t.is(
    packagePathOf('node_modules/a/node_modules/@b/c/d/e.js'),
    'node_modules/a/node_modules/@b/c',
  );
  t.is(packagePathOf('../main/node_modules/a/b.js'), 'node_modules/a');
  t.is(packagePathOf('lib/src/a_node_modules/x.ts'), undefined);
});
