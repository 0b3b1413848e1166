// Tests when a service compares /etc/php without naming it. The real dpkg is asked about a database of its own.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { missingProgram, skipIfMissing } from '../base/needs.fixture.ts';
import { packageDifferences } from './differences.ts';
import { impliedPathsOf, pathsImpliedBy, withImpliedPaths } from './implied-paths.ts';
import { decodeManifest } from './manifest.ts';
import { type Scope, withoutDifferences } from './scope.ts';
import { scopeWithSuppliers, withSuppliersOf } from './suppliers.ts';
import { type Survey, surveyInstallation } from './survey.ts';

const withDpkg = skipIfMissing(test.serial, missingProgram('dpkg-query', 'dpkg'));

const MODULE = 'libapache2-mod-php8.4';

/** Makes a web server's directory, and a package that owns a module for it. */
function webServer(t: ExecutionContext, module = MODULE) {
  const top = mkdtempSync(join(tmpdir(), 'koi-implied-'));
  const run = (lines: string) => execFileSync('bash', ['-ec', lines], { cwd: top });
  run(String.raw`mkdir -p dpkg/{info,updates} web; touch php.load
    printf 'Package: ${module}\nStatus: install ok installed\nMaintainer: m\n' >dpkg/status
    printf 'Architecture: all\nVersion: 1\nDescription: d\n' >>dpkg/status
    echo $PWD/php.load >dpkg/info/${module}.list`);
  process.env['DPKG_ADMINDIR'] = join(top, 'dpkg');
  t.teardown(() => rmSync(top, { recursive: true }));
  return { run, scope: { packages: [], paths: [join(top, 'web')], skipped: [] } };
}

function hasPhp({ manifest }: Survey): boolean {
  return decodeManifest(manifest).scope.paths.includes('/etc/php');
}

withDpkg('K6: /etc/php is compared for as long as the web server has a PHP module', async (t) => {
  const { run, scope } = webServer(t);
  const before = surveyInstallation(scope);
  t.false(hasPhp(before));
  run('ln -s ../php.load web');
  await sleep(2_100);
  const during = surveyInstallation(scope, before);
  t.true(hasPhp(during));
  t.true(scopeWithSuppliers(scope).paths.includes('/etc/php'));
  t.is(surveyInstallation(scope, during), during);
  run('rm web/php.load');
  t.false(hasPhp(surveyInstallation(scope, during)));
});

withDpkg('K6: a listed PHP module brings /etc/php, except for what runner.differs lists', (t) => {
  const named = { ...webServer(t).scope, packages: [MODULE] };
  const scopesWith = (entry: string) => {
    const narrow = (scope: Scope) => withoutDifferences('web', scope, [entry]);
    return [
      decodeManifest(surveyInstallation(named, undefined, narrow).manifest).scope,
      scopeWithSuppliers(named, narrow),
      // In a copy, a standby narrows the master's scope.
      narrow(scopeWithSuppliers(named)),
    ];
  };
  for (const { paths, skipped } of scopesWith('/etc/php/8.4/cli')) {
    t.true(paths.includes('/etc/php'));
    t.deepEqual(skipped, ['/etc/php/8.4/cli']);
  }
  for (const entry of ['/etc/php', `package:${MODULE}`, 'web.same'])
    for (const { paths } of scopesWith(entry)) t.false(paths.includes('/etc/php'), entry);
});

withDpkg("K6: uWSGI's PHP plugin brings /etc/php, and a standby needs it too", (t) => {
  const plugin = 'uwsgi-plugin-php';
  const { run, scope } = webServer(t, plugin);
  const named = { ...scope, packages: ['uwsgi-core'] };
  t.false(hasPhp(surveyInstallation(scope)));
  const master = surveyInstallation(named);
  t.true(hasPhp(master));
  t.true(scopeWithSuppliers(named).paths.includes('/etc/php'));
  run('sed -i s/plugin-php/plugin-python3/ dpkg/status');
  const standby = surveyInstallation(named);
  t.false(hasPhp(standby));
  const wanted = decodeManifest(master.manifest);
  t.like(packageDifferences(withSuppliersOf(wanted, decodeManifest(standby.manifest)), wanted), [
    { name: plugin, own: undefined },
  ]);
});

test('K6: the packages that only fill /etc/php do not keep it in the scope', (t) => {
  const named = { packages: [], paths: ['/etc/apache2'], skipped: [] };
  const entries = [{ path: '/etc/php/8.4/cli/php.ini', supplier: 'php8.4-cli' }];
  t.deepEqual(impliedPathsOf(named, { packages: ['php8.4-cli'] }, entries), {});
});

test('K6: a path that `same` lists is not merely implied', (t) => {
  const named = { packages: [MODULE], paths: ['/etc/php'], skipped: [] };
  t.is(withImpliedPaths(named, pathsImpliedBy(named.packages)), named);
});
