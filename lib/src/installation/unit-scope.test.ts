// Tests how the files of units are compared.
import test from 'ava';
import { fileDifferences, pathsLostOnMaster } from './differences.ts';
import { manifestOf } from './manifest.fixture.ts';
import { withoutDifferences } from './scope.ts';
import { withUnitFiles } from './unit-scope.ts';

const UNIT = '/etc/systemd/system/shop.service';
const DROP_INS = `${UNIT}.d`;
const NAMED = { packages: [], paths: ['/opt/shop'], skipped: [] };
const SCOPE = withUnitFiles(NAMED, { required: [UNIT, '/opt/shop/run'], optional: [DROP_INS] });

function hostWith(...paths: readonly string[]) {
  const files = Object.fromEntries(paths.map((path) => [path, 'digest']));
  return { ...manifestOf({ paths: SCOPE.paths, files }), scope: SCOPE };
}

function differences(...hosts: Parameters<typeof fileDifferences>): readonly string[] {
  return fileDifferences(...hosts).map(({ kind, entry }) => `${kind} ${entry.path}`);
}

test('K6: SERVICE.unit-file leaves out the files of units, and nothing that `same` lists', (t) => {
  t.deepEqual(SCOPE.paths, ['/opt/shop', UNIT, DROP_INS]);
  t.deepEqual(withoutDifferences('shop', SCOPE, ['shop.unit-file']).paths, ['/opt/shop']);
  t.deepEqual(withoutDifferences('shop', SCOPE, ['web.unit-file']).paths, SCOPE.paths);
});

test("K6: koi's own drop-ins are no difference", (t) => {
  const guarded = hostWith(UNIT, `${DROP_INS}/zz-koi-boot-db.conf`, `${DROP_INS}/after-koi.conf`);
  t.deepEqual(differences(hostWith(UNIT), guarded), []);
  t.deepEqual(differences(guarded, hostWith(UNIT)), []);
});

test('K6: the links that enable units are no difference, even if `same` lists them', (t) => {
  const paths = ['/etc/systemd/system/timers.target.wants'];
  const enabled = manifestOf({ paths, files: { [`${paths[0]}/shop.timer`]: 'digest' } });
  t.deepEqual(differences(manifestOf({ paths }), enabled), []);
});

test('K6: the master may lack drop-ins, but a unit that it lacks may be the only copy', (t) => {
  const standby = hostWith(UNIT, `${DROP_INS}/old.conf`);
  t.true(differences(standby, hostWith(UNIT)).includes(`extra ${DROP_INS}/old.conf`));
  t.deepEqual(pathsLostOnMaster(standby, hostWith()), [UNIT]);
});

test('K6: a host of an earlier release, which compares no units, does not differ in them', (t) => {
  t.deepEqual(differences(hostWith(UNIT), manifestOf(NAMED)), []);
  t.deepEqual(differences(manifestOf(NAMED), hostWith(UNIT)), []);
});
