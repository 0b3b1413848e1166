// Tests that a bundle finds the wrapper next to it, keeps it during an upgrade, and says so if it is missing.
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'ava';
import { bundled } from '../process/bundled-program.fixture.ts';
import { wrapperTexts } from './wrapper-files.ts';

function install() {
  const program = bundled(new URL('wrapper-upgrade.fixture.ts', import.meta.url));
  const home = dirname(program);
  const groups = [join(home, 'before'), join(home, 'after')];
  for (const group of groups) mkdirSync(group);
  const run = () => spawnSync(process.execPath, [program, ...groups], { encoding: 'utf8' });
  return { home, groups, run };
}

test('a group that starts after an upgrade gets the wrapper of the running koi-runner', (t) => {
  const { groups, run } = install();
  t.like(run(), { status: 0, stderr: '' });
  for (const group of groups) {
    t.is(readFileSync(join(group, 'koi-script'), 'utf8'), wrapperTexts().wrapper);
  }
});

test('a missing wrapper is reported with its path and the remedy', (t) => {
  const { home, run } = install();
  rmSync(join(home, 'koi-script'));
  const { status, stderr } = run();
  t.is(status, 1);
  t.true(stderr.includes(`${join(home, 'koi-script')}'. Reinstall koi`), stderr);
});
