// Tests which differences between a standby and the master fail, which warn, and what the checks say.
import { type ManifestSketch, manifestOf } from '@koi/lib/installation/manifest.fixture';
import { withSuppliersOf } from '@koi/lib/installation/suppliers';
import test from 'ava';
import { comparedChecks, ownChecks } from './installation-checks.ts';

const SITE = '/etc/shop/sites/shop.conf';
const APP = '/opt/shop/current/app';
const MEDIA = '/opt/shop/current/media';
const MASTER: ManifestSketch = { files: { [SITE]: 'digest-1' } };

function findings(own: ManifestSketch, master = MASTER): string {
  return comparedChecks('web', manifestOf({ ...MASTER, ...own }), {
    host: 'a',
    manifest: manifestOf(master),
  })
    .filter(({ result }) => result !== 'passed')
    .map(({ name, result, prevents, text }) => `${name} ${result}${prevents ? '!' : ''}: ${text}`)
    .join('\n');
}

const CASES: readonly (readonly [string, ManifestSketch, RegExp, ManifestSketch?])[] = [
  ['nothing differs', {}, /^$/],
  [
    'a package is missing',
    { installed: [] },
    /^same-packages failed!: it lacks the package shop 1,/,
  ],
  ['a package is missing on both', { installed: [] }, /^$/, { ...MASTER, installed: [] }],
  [
    'a package is half-configured',
    { installed: ['shop 1 half-configured'] },
    /^same-packages failed!: the package shop is half-configured: run `dpkg --configure/,
  ],
  [
    'a package is half-installed',
    { installed: ['shop 1 half-installed'] },
    /^same-packages failed!: .* run `apt-get install --reinstall shop`/,
  ],
  [
    'a package is there only for another architecture',
    { installed: ['shop 1 installed i386'] },
    /^same-packages failed!: it lacks the package shop:native 1,/,
  ],
  ['a package has a further architecture', { installed: ['shop 1 installed i386,native'] }, /^$/],
  [
    'only the standby has a mount',
    { mounts: { [MEDIA]: 'mounted' } },
    /^same-files warning: .*media\/ is mounted here, but not on the master a. Mount it/,
  ],
  [
    'a mount in /etc/fstab is missing',
    { mounts: { [MEDIA]: 'missing' } },
    /^same-files failed!: .*media\/ is not mounted here/,
  ],
  [
    "a mount in the master's /etc/fstab is missing",
    {},
    /^same-files failed!: .*media\/ is not mounted here/,
    { ...MASTER, mounts: { [MEDIA]: 'permanent' } },
  ],
  [
    'a script may have mounted something on the master',
    {},
    /^same-files warning: .*media\/ is not mounted here/,
    { ...MASTER, mounts: { [MEDIA]: 'mounted' } },
  ],
  [
    'both hosts have a mount',
    { mounts: { [MEDIA]: 'mounted' } },
    /^$/,
    { ...MASTER, mounts: { [MEDIA]: 'permanent' } },
  ],
  [
    'dpkg is at work',
    { installed: ['shop 1 changing'] },
    /^same-packages warning: .*still working on shop$/,
  ],
  [
    'a package has another version',
    { installed: ['shop 2'] },
    /^same-packages warning: it has shop 2 instead of 1 .*package:shop/,
  ],
  [
    'a file is missing',
    { files: {} },
    /^same-files failed!: it lacks \/etc\/shop\/sites\/shop.conf, .*copy-config web/,
  ],
  [
    'a file has other content',
    { files: { [SITE]: 'digest-2' } },
    /^same-files warning: the content of \S+shop.conf/,
  ],
  [
    'a file has another owner',
    { files: { [SITE]: { content: 'digest-1', access: '600:root:root' } } },
    /^same-files warning: the owner or mode/,
  ],
  [
    'a file has another ACL or other capabilities',
    { files: { [SITE]: { attributes: '' } } },
    /^same-files warning: the ACL or the capabilities of \S+shop.conf .*copy-config web/,
    { files: { [SITE]: { attributes: 'digest' } } },
  ],
  [
    "the master's release does not report ACLs",
    { files: { [SITE]: { content: 'digest-1', attributes: 'digest' } } },
    /^$/,
  ],
  [
    "the standby's release does not report ACLs",
    {},
    /^$/,
    { files: { [SITE]: { content: 'digest-1', attributes: 'digest' } } },
  ],
  [
    'a link leads nowhere',
    { files: { [SITE]: { kind: 'link', dangles: true } } },
    /^same-files failed!: the link \S+shop.conf is broken(?!.*copy-config)/,
    { files: { [SITE]: { kind: 'link' } } },
  ],
  [
    'a link leads into a file system that only the master has mounted',
    { files: { [SITE]: { kind: 'link', dangles: true } } },
    /^same-files warning: the link \S+shop.conf leads into a file system/,
    { files: { [SITE]: { kind: 'link', targetMount: MEDIA } } },
  ],
  [
    'a link leads nowhere on both hosts',
    { files: { [SITE]: { kind: 'link', dangles: true } } },
    /^$/,
    { files: { [SITE]: { kind: 'link', dangles: true } } },
  ],
  ['the master lacks a file', {}, /^same-files warning: it has \S+shop.conf, which/, {}],
  [
    'an empty directory is missing',
    {},
    /^same-files warning: it lacks \/etc\/shop\/empty,/,
    { files: { ...MASTER.files, '/etc/shop/empty': { kind: 'directory' } } },
  ],
  [
    'the master lacks an empty directory',
    { files: { ...MASTER.files, '/etc/shop/empty': { kind: 'directory' } } },
    /^$/,
  ],
  [
    'the standby differs on purpose',
    { files: {}, skipped: ['/etc/shop/sites'], packages: [], installed: [] },
    /^$/,
  ],
  [
    'the master differs on purpose',
    { installed: ['shop 2'] },
    /^$/,
    { skipped: [SITE], packages: [], installed: [] },
  ],
  [
    'a file has come with a new version',
    { files: {} },
    /^same-packages warning.*\nsame-files warning: it lacks .*different versions/,
    { installed: ['shop 2'], files: { [SITE]: { package: 'shop' } } },
  ],
  [
    'a file is missing next to an older version',
    { files: {} },
    /\nsame-files failed!/,
    { ...MASTER, installed: ['shop 2'] },
  ],
  [
    'a file has come with a new release',
    { files: {}, targets: { '/opt/shop/current': '/opt/shop/1' } },
    /^same-files warning: it lacks/,
    { files: { [APP]: '1' }, targets: { '/opt/shop/current': '/opt/shop/2' } },
  ],
  [
    'a file of the same release is missing',
    { files: {}, targets: { '/opt/shop/current': '/opt/shop/2' } },
    /^same-files failed!/,
    { files: { [APP]: '1' }, targets: { '/opt/shop/current': '/opt/shop/2' } },
  ],
];

for (const [title, own, expected, master] of CASES)
  test(`K6: ${title}`, (t) => {
    t.regex(findings(own, master), expected);
    t.notRegex(findings(own, master), /digest-/);
  });

test('K6: a check names three files, and no name controls a terminal', (t) => {
  const files = Object.fromEntries(
    ['\x1b[2J', 'a', 'b', 'c', 'd'].map((name) => [`/etc/shop/${name}`, '1']),
  );
  t.regex(
    findings({ files: {} }, { files }),
    /lacks \/etc\/shop\/\\x1b\[2J, \S+a, \S+b and 2 more,/,
  );
});

test('K6: without the master, a host still knows what it lacks altogether', (t) => {
  const checks = ownChecks({ ...manifestOf({ installed: [] }), entries: [] });
  t.deepEqual(
    checks.map(({ result }) => result),
    ['failed', 'failed'],
  );
  t.regex(checks[1]?.text ?? '', /it lacks \/etc\/shop, \/opt\/shop\/current/);
});

test('K6: koi does not advise to copy the files of a master that took over with a difference', (t) => {
  const model = { host: 'b', manifest: manifestOf({ files: { [SITE]: '2' } }), unlikeHost: 'a' };
  const [, check] = comparedChecks('web', manifestOf(MASTER), model);
  t.regex(
    check?.text ?? '',
    /b already differed from a when it took over.*Make the host with the right files master/,
  );
});

test("K6: a standby needs the packages that supply the master's files", (t) => {
  const manifest = manifestOf({
    packages: ['shop', 'module'],
    installed: ['shop 1', 'module 2'],
    files: { [SITE]: { supplier: 'module' } },
  });
  const textFor = (own: typeof manifest, installed: typeof manifest.packages = []) => {
    const widened = withSuppliersOf(manifest, own, () => installed);
    return comparedChecks('web', widened, { host: 'a', manifest })[0]?.text ?? '';
  };
  const own = manifestOf({});
  t.regex(textFor(own), /^it lacks the package module 2, .*Install/);
  t.is(textFor(own, manifest.packages.slice(1)), '');
  t.is(textFor(manifestOf({ skipped: [SITE] })), '');
  t.is(textFor({ ...own, scope: { ...own.scope, skippedPackages: ['module'] } }), '');
});

test('K6: koi does not advise to copy a path that the master lacks altogether', (t) => {
  const own = manifestOf({ files: { [APP]: '1' } });
  const empty = manifestOf({});
  for (const entries of [empty.entries, empty.entries.slice(0, 1)]) {
    const [, check] = comparedChecks('web', own, { host: 'a', manifest: { ...empty, entries } });
    t.regex(check?.text ?? '', /current is missing or empty on the master a(?!.*copy-config)/);
  }
});

test('K6: an implied path is compared only if both hosts imply it, and need not exist', (t) => {
  const withPhp = (files: ManifestSketch['files']) => {
    const manifest = manifestOf({
      paths: ['/etc/shop', '/etc/php'],
      files: { ...MASTER.files, ...files },
    });
    const entries = manifest.entries.filter(({ path }) => files || path !== '/etc/php');
    return { ...manifest, entries, scope: { ...manifest.scope, implied: { '/etc/php': ['php'] } } };
  };
  const [full, bare] = [withPhp({ '/etc/php/php.ini': 'digest' }), withPhp(undefined)];
  const earlier = manifestOf({ ...MASTER, paths: ['/etc/shop'] });
  const told = (own: typeof earlier, manifest: typeof earlier) =>
    comparedChecks('web', own, { host: 'a', manifest })
      .map(({ text }) => text)
      .join('');
  t.regex(told(bare, full), /^it lacks \/etc\/php\/php.ini/);
  t.regex(told(full, bare), /Restore it on the master, or list it in runner.differs$/);
  t.is(told(earlier, full) + told(full, earlier) + told(bare, bare), '');
  t.is(
    ownChecks(bare)
      .map(({ text }) => text)
      .join(''),
    '',
  );
});

test('K6: a broken link fails the check if this host has the file system of its target too', (t) => {
  const own = manifestOf({ ...MASTER, files: { [SITE]: { kind: 'link', dangles: true } } });
  const manifest = manifestOf({
    ...MASTER,
    files: { [SITE]: { kind: 'link', targetMount: MEDIA } },
  });
  const checks = comparedChecks('shop', own, { host: 'a', manifest }, (point) => point === MEDIA);
  t.like(checks.at(-1), { name: 'same-files', result: 'failed' });
});
