// Tests `koi-admin init` with a fake ssh that runs the commands on this machine, and programs that record their calls.
// test/booted/new-hosts.ts uses real hosts.
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { ROOT } from '../../packaging/bundles.ts';

const folder = mkdtempSync(join(tmpdir(), 'koi-init-'));
const calls = join(folder, 'calls');
test.after.always(() => rmSync(folder, { recursive: true }));

function program(name: string, lines: string): void {
  writeFileSync(join(folder, name), `#!/bin/sh\n${lines}\n`);
  chmodSync(join(folder, name), 0o755);
}
program('ssh', `printf '%s ' "$1" >>${calls}; shift; exec sh -c "$*"`);
program('sudo', `printf 'sudo ' >>${calls}; shift; exec "$@"`);
for (const name of ['koi-admin', 'koi-elector', 'systemctl', 'test', 'tar', 'sync', 'mv']) {
  program(name, `echo "${name} $*" >>${calls}`);
}

function init(...words: readonly string[]) {
  writeFileSync(calls, '');
  const admin = join(ROOT, 'services/admin-cli/dist/koi-admin.js');
  const env = { ...process.env, PATH: `${folder}:${process.env['PATH']}` };
  const { status, stdout, stderr } = spawnSync(process.execPath, [admin, 'init', ...words], {
    env,
    encoding: 'utf8',
    timeout: 30_000,
  });
  return { status, stdout, stderr, calls: readFileSync(calls, 'utf8') };
}

test.serial('without root it uses sudo, and quotes arguments correctly', (t) => {
  const { status, stderr, calls } = init('a', 'b=10.0.0.2', '--user', 'ops', '--cluster', 'shop');
  t.is(status, 0, stderr);
  for (const name of ['ops@a', 'ops@10.0.0.2']) {
    t.true(calls.includes(`${name} sudo systemctl enable --now koi-elector koi-runner\n`), calls);
  }
  t.regex(calls, /ops@a sudo koi-admin get-cluster --check\nkoi-admin get-cluster\n$/);
});

test.serial('invalid arguments are refused before the first step', (t) => {
  for (const [words, why] of [
    [['a', 'a'], /listed twice/],
    [['a', '--package', 'koi.zip'], /must be a \.deb, \.rpm or \.tar\.gz file/],
    [['a', '--user', 'x y'], /must be a user name/],
  ] as const) {
    const { status, stderr, calls } = init(...words);
    t.is(status, 2);
    t.regex(stderr, why);
    t.is(calls, '');
  }
});

test.serial('the error of a failed step has its command', (t) => {
  const { status, stderr } = init('a', '--package', '/nowhere/koi.deb');
  t.is(status, 1);
  t.regex(stderr, /this step has failed: installs koi.deb on a\n.*the command was: ssh root@a /);
});
