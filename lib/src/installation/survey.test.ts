// Surveys real files, and asks the real dpkg and rpm about databases of their own.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { deflateSync, inflateSync } from 'node:zlib';
import test, { type ExecutionContext } from 'ava';
import { missingProgram, missingRoot, skipIfMissing } from '../base/needs.fixture.ts';
import { filesOfPackages, installedPackages } from './installed-packages.ts';
import { BYTES_MAX, decodeManifest, FILES_MAX } from './manifest.ts';
import { mountPoints } from './mount-points.ts';
import { scopeOf, withoutManaged } from './scope.ts';
import { surveyInstallation } from './survey.ts';

const withDpkg = skipIfMissing(test.serial, missingProgram('dpkg-query', 'dpkg'));
const asRoot = skipIfMissing(test.serial, missingRoot());
const withRpm = skipIfMissing(test.serial, missingProgram('rpmbuild', 'rpm'));

/** Makes a directory, and runs shell lines in it. */
function tree(t: ExecutionContext, lines: string) {
  const top = mkdtempSync(join(tmpdir(), 'koi-survey-'));
  t.teardown(() => rmSync(top, { recursive: true }));
  const type = (more: string) => execFileSync('bash', ['-ec', more], { cwd: top, stdio: 'pipe' });
  type(lines);
  const scope = (...paths: string[]) => ({
    packages: [],
    paths: paths.map((one) => join(top, one)),
    skipped: [],
  });
  return { top, type, scope };
}

function withVariables(t: ExecutionContext, variables: Readonly<Record<string, string>>): void {
  const before = { ...process.env };
  Object.assign(process.env, variables);
  t.teardown(() => {
    process.env = before;
  });
}

test.serial(
  'K6: a survey follows a named link, and lists the files behind it under the named path',
  (t) => {
    const { top, scope } = tree(
      t,
      `mkdir -p 2/log 2/.git 2/empty; ln -s 2 current; cd 2; echo x >app; chmod 4750 app; ln -s /etc/passwd link
    mkfifo pipe; touch log/today app~ app.dpkg-old .app.swp app.bak $'caf\\xe9'`,
    );
    const named = { ...scope('current', 'missing'), skipped: [`${top}/current/log`] };
    const { entries, targets } = decodeManifest(surveyInstallation(named).manifest);
    t.deepEqual(targets, { [`${top}/current`]: `${top}/2` });
    t.deepEqual(
      entries.map(({ path, kind }) => `${kind} ${path.slice(top.length)}`),
      [
        'directory /current',
        'file /current/app',
        'file /current/caf\xe9',
        'directory /current/empty',
        'link /current/link',
      ],
    );
    t.regex(entries[1]?.access ?? '', /^4750:[a-z]/);
    t.is(entries.at(-1)?.content, '/etc/passwd');
  },
);

test.serial(
  'K6: a survey reads only changed files, also if their size and date have stayed',
  async (t) => {
    const { type, scope } = tree(
      t,
      'mkdir app; echo 1 | tee app/same >app/changed; touch -d 2020-01-01 app/*',
    );
    t.is(
      surveyInstallation(scope('app')).stamp,
      '',
      'the files may still change within the same tick',
    );
    await sleep(2_100);
    const first = surveyInstallation(scope('app'));
    t.is(surveyInstallation(scope('app'), first), first);
    type('echo 2 >app/changed; touch -d 2020-01-01 app/changed');
    const known: string[][] = JSON.parse(inflateSync(first.known).toString());
    const marked = deflateSync(JSON.stringify(known.map(([status]) => [status, 'unread'])));
    const { entries } = decodeManifest(
      surveyInstallation(scope('app'), { ...first, known: marked }).manifest,
    );
    t.deepEqual(
      entries.map(({ content }) => content === 'unread'),
      [false, false, true],
    );
  },
);

test.serial('K6: leftovers are compared where a server includes every visible file', (t) => {
  const { top, scope } = tree(
    t,
    'mkdir -p web/sites-{enabled,available}; touch web/sites-{enabled,available}/{a.bak,a~,.a.swp,.koi-draft}',
  );
  const { entries } = decodeManifest(surveyInstallation(scope('web')).manifest);
  t.deepEqual(
    entries.filter(({ kind }) => kind === 'file').map(({ path }) => path.slice(top.length)),
    ['/web/sites-enabled/a.bak', '/web/sites-enabled/a~'],
  );
});

test.serial('K6: a tree with too many files or bytes is refused by its name', (t) => {
  const { top, scope } = tree(
    t,
    `mkdir small many; touch small/1 large; cd many; seq ${FILES_MAX} | xargs touch`,
  );
  truncateSync(join(top, 'large'), BYTES_MAX + 1);
  t.throws(() => surveyInstallation(scope('many', 'small')), {
    message: /\/many is too large.*50,000 files/,
  });
  t.throws(() => surveyInstallation(scope('small', 'large')), {
    message: /\/large is too large.*2 GiB.*runner.differs/,
  });
});

test('K6: a scope leaves out intended differences and managed paths', (t) => {
  const same = { packages: ['a', 'b'], paths: ['/etc/a', '/etc/b', '/srv/files/x'] };
  const scope = scopeOf('web', same, ['package:b', '/etc/a/own/', '/etc/b', 'other']);
  t.deepEqual(withoutManaged(scope, ['/srv/files']), {
    packages: ['a'],
    paths: ['/etc/a'],
    skipped: ['/etc/a/own'],
    skippedPackages: ['b'],
    managed: ['/srv/files'],
  });
  for (const entry of ['web', 'web.same'])
    t.deepEqual(scopeOf('web', same, [entry]), { packages: [], paths: [], skipped: [] });
});

test.serial('K6: a survey leaves out what a service manages, also behind links', (t) => {
  const { top, scope } = tree(
    t,
    `mkdir -p 2/uploads 2/data disk/inner; touch 2/{app,uploads/film,data/rows} disk/inner/file
    ln -s 2 current; ln -s 2/data data; ln -s disk/inner inner; ln -s ../disk/on-the-master 2/link`,
  );
  const managed = ['2/uploads', 'data', 'disk'].map((one) => join(top, one));
  const found = decodeManifest(
    surveyInstallation(withoutManaged(scope('current', 'inner'), managed)).manifest,
  );
  const shorten = (path: string) => path.slice(top.length + 1);
  t.deepEqual(
    found.entries.map(({ path, dangles }) => dangles ?? shorten(path)),
    ['current', 'current/app', 'current/link'],
  );
  t.deepEqual(found.scope.paths.map(shorten), ['current']);
  t.deepEqual(found.scope.skipped.map(shorten), ['current/data', 'current/uploads']);
});

test('K6: /etc/fstab tells which mounts are permanent, and which are missing', (t) => {
  const { top } = tree(t, ':');
  const lines = [
    'proc /proc proc defaults',
    'nas:/a /srv/my\\040media/ nfs nofail',
    'b /srv/b ext4 ro,noauto',
    '#c /srv/c ext4',
  ];
  writeFileSync(join(top, 'fstab'), lines.join('\n'));
  const points = mountPoints((path) => path, join(top, 'fstab'));
  t.deepEqual(
    ['/proc', '/dev', '/srv/my media', '/srv/b', '/srv/c'].map((one) => points.get(one)),
    ['permanent', 'mounted', 'missing', undefined, undefined],
  );
});

asRoot('K6: a survey enters a mount point only if the scope names it', (t) => {
  const { top, type, scope } = tree(
    t,
    `mkdir -p app/{'my media',named,plain} export shop/uploads bound; touch export/file shop/uploads/film
    mount --bind export 'app/my media'; mount --bind export app/named; mount --bind shop bound`,
  );
  t.teardown(() => void type("umount 'app/my media' app/named bound"));
  const named = scope('app', 'app/named', 'app/plain', 'bound');
  const found = decodeManifest(
    surveyInstallation(withoutManaged(named, [`${top}/shop/uploads`])).manifest,
  );
  const shorten = (path: string) => path.slice(top.length + 1);
  t.deepEqual(
    found.entries.map(({ path }) => shorten(path)),
    ['app', 'app/plain', 'app/named', 'app/named/file', 'bound'],
  );
  t.deepEqual(found.scope.skipped.map(shorten), ['app/my media', 'bound/uploads']);
  t.is(found.mounts?.[`${top}/app/my media`], 'mounted');
});

withDpkg('K6: dpkg tells installed, unfinished and removed packages apart', async (t) => {
  const { top, scope } = tree(
    t,
    'mkdir -p dpkg/info dpkg/updates shop; touch dpkg/lock shop/{config,own,.notes}',
  );
  const stanza = (name: string, status: string) =>
    `Package: ${name}\nStatus: ${status}\nMaintainer: m\nArchitecture: all\nVersion: 1:2.0-1\nDescription: d\n`;
  const all = {
    shop: 'hold ok installed',
    half: 'install ok half-configured',
    gone: 'deinstall ok config-files',
  };
  writeFileSync(
    join(top, 'dpkg/status'),
    Object.entries(all)
      .map((one) => stanza(...one))
      .join('\n'),
  );
  writeFileSync(join(top, 'dpkg/info/shop.list'), `${top}/shop\n${top}/shop/config\n`);
  withVariables(t, { DPKG_ADMINDIR: join(top, 'dpkg') });
  const states = () => installedPackages([...Object.keys(all), 'unknown']).map(Object.values);
  t.deepEqual(states(), [
    ['shop', '1:2.0-1', 'installed', ['native']],
    ['half', '1:2.0-1', 'half-configured', ['native']],
  ]);
  const { entries } = decodeManifest(
    surveyInstallation({ ...scope('shop'), packages: ['shop'] }).manifest,
  );
  t.deepEqual(
    entries.map((one) => one.package),
    ['shop', 'shop', 'shop', undefined],
  );

  const holder = spawn('flock', [
    '--no-fork',
    join(top, 'dpkg/lock'),
    'sh',
    '-c',
    'echo; exec cat',
  ]);
  t.teardown(() => void holder.stdin.end());
  await once(holder.stdout, 'data');
  t.deepEqual(states()[1], ['half', '1:2.0-1', 'changing', ['native']]);
});

withDpkg("K6: the package of a link's target counts as named, and is looked up once", (t) => {
  const { top, type, scope } = tree(
    t,
    String.raw`mkdir -p dpkg/{info,updates} app share; touch share/{module,other}
    ln -s ../share/module ../share ../missing /run/koi-no-socket app
    for name in module other; do
      printf "Package: $name\nStatus: install ok installed\nMaintainer: m\n"
      printf "Architecture: all\nVersion: 1\nDescription: d\n\n"
      printf "$PWD/share\n$PWD/share/$name\n" >dpkg/info/$name.list
    done >dpkg/status`,
  );
  withVariables(t, { DPKG_ADMINDIR: join(top, 'dpkg') });
  const namesIn = ({ manifest }: { manifest: Uint8Array }) =>
    decodeManifest(manifest).packages.map(({ name }) => name);
  const first = surveyInstallation(scope('app'));
  t.deepEqual(namesIn(first), ['module']);
  t.deepEqual(
    decodeManifest(first.manifest).entries.flatMap((one) => (one.dangles ? one.content : [])),
    ['../missing'],
  );
  const same = { packages: [], paths: [join(top, 'app')] };
  t.deepEqual(namesIn(surveyInstallation(scopeOf('web', same, ['package:module']))), []);
  type('cd dpkg/info; mv module.list other.list');
  t.deepEqual(namesIn(surveyInstallation(scope('app'), first)), ['module']);
  type('echo >>dpkg/status');
  t.deepEqual(namesIn(surveyInstallation(scope('app'), first)), ['other']);
});

withRpm('K6: rpm tells installed and doubled packages apart', (t) => {
  const { top, type } = tree(t, 'mkdir no-dpkg');
  mkdirSync(join(top, 'db'));
  writeFileSync(join(top, '.rpmmacros'), `%_dbpath ${top}/db\n%_topdir ${top}/build\n`);
  withVariables(t, { DPKG_ADMINDIR: join(top, 'no-dpkg'), HOME: top });
  const install = (version: number) => {
    const head = `Name: shop\nEpoch: 1\nVersion: ${version}\nRelease: 3\nSummary: s\nLicense: l\nBuildArch: noarch`;
    const body = '%description\n%install\nmkdir -p %{buildroot}/etc/shop\n%files\n/etc/shop';
    writeFileSync(join(top, 'shop.spec'), `${head}\n${body}\n`);
    type(
      `export HOME=$PWD; rpmbuild -bb shop.spec; rpm -i --justdb --nodeps build/RPMS/*/shop-${version}-*`,
    );
  };
  install(1);
  t.deepEqual(installedPackages(['shop', 'unknown']), [
    { name: 'shop', version: '1:1-3', state: 'installed', architectures: ['native'] },
  ]);
  t.deepEqual([...filesOfPackages([])], [['shop', ['/etc/shop']]]);
  install(2);
  t.like(installedPackages(['shop']), [{ state: 'installed twice' }]);
});

test.serial(
  "K6: a manifest names koi's drop-ins as skipped, so that no host asks for them",
  (t) => {
    const dropIns = 'systemd/system/shop.service.d';
    const { top, scope } = tree(t, `mkdir -p ${dropIns}; touch ${dropIns}/after-koi.conf`);
    const manifest = decodeManifest(surveyInstallation(scope(dropIns)).manifest);
    t.deepEqual(manifest.scope.skipped, [`${top}/${dropIns}/after-koi.conf`]);
    t.is(manifest.entries.length, 1);
  },
);

asRoot('K6: a link names the mount point of its target, if that is not in /etc/fstab', (t) => {
  const { top, type, scope } = tree(t, 'mkdir app disk; mount -t tmpfs none disk');
  t.teardown(() => type('umount disk'));
  type('touch disk/file; ln -s ../disk/file app/link');
  const { entries } = decodeManifest(surveyInstallation(scope('app')).manifest);
  t.like(entries.at(-1), { content: '../disk/file', targetMount: join(top, 'disk') });
});
