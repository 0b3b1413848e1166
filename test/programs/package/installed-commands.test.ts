// Tests the launchers that a package installs in /usr/bin, with a temporary directory in the place of /usr/lib/koi.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { ROOT } from '../../../packaging/bundles.ts';
import { builtPrograms } from '../../daemons/cluster/built-programs.ts';

function install(t: ExecutionContext) {
  const place = mkdtempSync(join(tmpdir(), 'koi-commands-'));
  t.teardown(() => rmSync(place, { recursive: true }));
  symlinkSync(process.execPath, join(place, 'node'));
  for (const bundle of [builtPrograms.admin, builtPrograms.setup])
    cpSync(bundle, join(place, basename(bundle)));
  const type = (program: string, ...words: readonly string[]) => {
    const launcher = readFileSync(join(ROOT, `packaging/${program}-launcher`), 'utf8');
    const args = ['-c', launcher.replaceAll('/usr/lib/koi', place), program, ...words];
    return spawnSync('sh', args, { encoding: 'utf8', timeout: 60_000 });
  };
  return { place, type };
}

test('koi-setup starts, and koi-admin finds it next to itself', (t) => {
  const { place, type } = install(t);
  for (const program of ['koi-setup', 'koi-admin']) {
    const { status, stderr } = type(program, 'pki', 'show', '--directory', `${place}/no ca`);
    t.is(status, 1);
    t.regex(stderr, /^koi-setup: error: there is no CA in .*\/no ca:/);
  }
});

test('koi-admin says so if koi-setup is missing', (t) => {
  const { place, type } = install(t);
  rmSync(join(place, 'koi-setup.js'));
  const { status, stderr } = type('koi-admin', 'pki', 'show');
  t.is(status, 1);
  t.regex(stderr, /koi-setup is missing: reinstall koi/);
});
