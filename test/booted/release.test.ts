// Tests `npm run release`: a booted host installs and upgrades from its repository, the README's three commands work
// with its package, and the packages for the other processor run under an emulator.
import { execFile, execFileSync } from 'node:child_process';
import { appendFileSync, readdirSync, readFileSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { VERSION } from '@koi/lib/base/version';
import test from 'ava';
import { KEY_FILE, signRepository } from '../../packaging/apt-repository.ts';
import { ROOT } from '../../packaging/bundles.ts';
import { OWN_PROCESSOR, PROCESSORS } from '../../packaging/processors.ts';
import type { Sbom } from '../../packaging/sbom.ts';
import { codeBlocksIn, typedLinesIn } from '../static/man/marked-page.ts';
import type { Guest } from './guest.ts';
import { missingForGuests } from './guest-base.ts';
import { GuestCluster } from './guest-cluster.ts';
import { PackageMaker } from './other-version.ts';
import { PostgresGuests } from './postgres-guests.ts';
import { trialPackage } from './trial-package.ts';
import { TrialRepository } from './trial-repository.ts';
import { PAIR, Workstation } from './workstation.ts';

const NEXT = `${VERSION}+next`;

const FOREIGN = PROCESSORS.filter((processor) => processor !== OWN_PROCESSOR);

const TOOLS = [
  'gpg',
  'apt-ftparchive',
  ...FOREIGN.flatMap(({ gnu }) => [`qemu-${gnu}`, `${gnu}-linux-gnu-strip`]),
];

const here = skipIfMissing(
  test.serial,
  missingForGuests(),
  ...TOOLS.map((tool) => missingProgram(tool)),
);

let cluster: GuestCluster;
let host: Guest;
let repository: TrialRepository;

function release(...words: readonly string[]) {
  const command = ['run', '--silent', 'release', '--', '--quick', '--built', ...words];
  const env = { ...process.env, GNUPGHOME: repository.signer.home };
  return promisify(execFile)('npm', [...command, '--to', repository.directory], { cwd: ROOT, env });
}

function output(command: string, ...words: readonly string[]): string {
  const options = { cwd: repository.directory, encoding: 'utf8', stdio: 'pipe' } as const;
  return execFileSync(command, words, options).trim();
}

test.before('boot', async (t) => {
  t.timeout(900_000);
  // Its apt checks signatures with another program than Debian 12's, which major-upgrade.test.ts has.
  cluster = await GuestCluster.open(trialPackage(), ['a'], 'trixie');
  host = cluster.guest('a');
  repository = new TrialRepository(join(cluster.shared, 'repository'));
});

test.after.always('remove', async () => {
  repository?.close();
  await cluster?.close();
});

here('a key that cannot sign, or a wrong tag, is refused before anything is made', async (t) => {
  await t.throwsAsync(release('--key', 'nobody@koi.invalid'), { message: /gpg cannot sign with/ });
  await t.throwsAsync(release('--key', repository.signer.key, '--tag', 'v0'), {
    message: /release: the tag is v0, but package.json has/,
  });
  t.deepEqual(readdirSync(repository.directory), []);
});

here('one command makes all packages for both processors, with signed checksums', async (t) => {
  t.timeout(900_000);
  const { stderr } = await release('--key', repository.signer.key);
  t.is(stderr, '');
  const expected = PROCESSORS.flatMap(({ debian, gnu, node }) => [
    `koi_${VERSION}_${debian}.deb`,
    `koi-${VERSION}.${gnu}.rpm`,
    `koi-${VERSION}-linux-${node}.tar.gz`,
  ]);
  const checked = output('sha256sum', '--check', 'SHA256SUMS').replaceAll(': OK', '').split('\n');
  t.deepEqual(checked, expected.toSorted());
  output('gpg', '--homedir', repository.signer.home, '--verify', 'SHA256SUMS.asc', 'SHA256SUMS');
});

for (const processor of PROCESSORS) {
  const { debian, gnu, node } = processor;
  here(`the package for ${debian} has a Node that runs koi, and names what that needs`, (t) => {
    t.timeout(300_000);
    const deb = `koi_${VERSION}_${debian}.deb`;
    const files = join(cluster.shared, debian);
    output('dpkg-deb', '--extract', deb, files);
    t.is(output('dpkg-deb', '--field', deb, 'Architecture'), debian);
    const program = join(files, 'usr/lib/koi/node');
    const emulator = FOREIGN.includes(processor)
      ? [`qemu-${gnu}`, '-L', `/usr/${gnu}-linux-gnu`]
      : [];
    const run = (...words: readonly string[]) => output('env', ...emulator, program, ...words);
    t.is(run('-p', 'process.arch'), node);
    t.is(run(join(files, 'usr/lib/koi/koi-admin.js'), '--version'), VERSION);

    const needs = output(`${gnu}-linux-gnu-objdump`, '--private-headers', program);
    const libraries = [...needs.matchAll(/NEEDED +(\S+)/g)].map(([, name = '']) => name);
    const declared = /^(lib(atomic|c|dl|m|pthread|gcc_s|stdc\+\+)\.so|ld-linux)/;
    t.deepEqual(
      libraries.filter((name) => !declared.test(name)),
      [],
    );
    const glibc = Math.max(
      ...[...needs.matchAll(/GLIBC_2\.(\d+)/g)].map(([, minor]) => Number(minor)),
    );
    t.is(
      output('dpkg-deb', '--field', deb, 'Depends').match(/libc6 \(>= 2\.(\d+)\)/)?.[1],
      `${glibc}`,
    );

    const sbom: Sbom = JSON.parse(readFileSync(join(files, 'usr/share/koi/sbom.cdx.json'), 'utf8'));
    t.is(sbom.components.find(({ type }) => type === 'platform')?.name, `node-linux-${node}`);
  });
}

here("the README's three commands protect a database with the released package", async (t) => {
  t.timeout(900_000);
  const deb = join(repository.directory, `koi_${VERSION}_${OWN_PROCESSOR?.debian}.deb`);
  const desk = await Workstation.open(deb, ['a', 'b', 'c'], ['postgresql'], 'trixie');
  t.teardown(() => desk.guests.close());
  const database = new PostgresGuests(desk.guests);
  await desk.host('a').type('apt-get install -y --no-install-recommends postgresql');
  await database.sql('a', 'create database shop');
  await database.sql('a', 'create table sale as select 7 as amount', 'shop');

  const blocks = codeBlocksIn(readFileSync(join(ROOT, 'README.md'), 'utf8'));
  const text = blocks.find(({ mark }) => mark === 'protect')?.text ?? '';
  const [, , status = ''] = await desk.typeLines(typedLinesIn(text));
  t.regex(status, /READY/);
  t.is(await database.untilInSync(PAIR), 'a');

  await database.sql('a', 'insert into sale values (8)', 'shop');
  await desk.guests.cutPower('a');
  await desk.guests.untilTrue('b is the primary', async () => {
    return (
      (await database.sql('b', 'select pg_is_in_recovery()').catch(String)) === 'f' || undefined
    );
  });
  t.is(await database.sql('b', 'select sum(amount) from sale', 'shop'), '15');
});

here('a host installs from the repository, upgrades, and can go back', async (t) => {
  t.timeout(600_000);
  const versionAfter = async (line: string) => {
    await host.type(line, 300_000);
    return (await host.type('koi-admin --version')).trim();
  };
  await repository.subscribe(host);
  t.is(await versionAfter('apt-get install -y koi'), VERSION);
  repository.add(new PackageMaker(cluster.shared, trialPackage()).renumbered(NEXT));
  t.is(await versionAfter('apt-get update && apt-get upgrade -y'), NEXT);
  t.is(await versionAfter(`apt-get install -y --allow-downgrades koi=${VERSION}`), VERSION);
});

here('the host refuses a changed package, and an index with another key', async (t) => {
  t.timeout(300_000);
  const deb = join(repository.directory, `koi_${NEXT}.deb`);
  const { size } = statSync(deb);
  truncateSync(deb, size - 1);
  appendFileSync(deb, '!');
  const changed = await host.attempt('apt-get upgrade -y');
  t.not(changed.code, 0);
  t.regex(changed.err, /Hash Sum mismatch/);

  const stranger = new TrialRepository(join(cluster.shared, 'stranger'));
  t.teardown(() => stranger.close());
  const trusted = readFileSync(join(repository.directory, KEY_FILE), 'utf8');
  signRepository(repository.directory, stranger.signer);
  t.not(readFileSync(join(repository.directory, KEY_FILE), 'utf8'), trusted);
  const foreign = await host.attempt('apt-get update --error-on=any');
  t.not(foreign.code, 0);
  t.regex(foreign.err, /NO_PUBKEY|Missing key/);
});
