// Tests the launchers in services/*/bin: from any directory, through symbolic links, and with the right Node. Each test
// creates a small checkout in which `node` is a script that prints its arguments.
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const architecture = process.arch;

function write(file: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
  chmodSync(file, mode);
}

/** Creates a directory with the launcher and its npm links, as after `npm ci`. */
function checkout(t: ExecutionContext): string {
  // A space in the path: every expansion must be quoted.
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'koi launcher-')));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const bin = `${folder}/services/admin-cli/bin`;
  mkdirSync(bin, { recursive: true });
  copyFileSync(`${root}/services/admin-cli/bin/koi-admin`, `${bin}/koi-admin`);
  chmodSync(`${bin}/koi-admin`, 0o755);
  write(`${folder}/packaging/build.ts`, '');
  copyFileSync(`${root}/packaging/find-program.sh`, `${folder}/packaging/find-program.sh`);
  mkdirSync(`${folder}/node_modules/@koi`, { recursive: true });
  mkdirSync(`${folder}/node_modules/.bin`);
  symlinkSync('../../services/admin-cli', `${folder}/node_modules/@koi/admin-cli`);
  symlinkSync('../@koi/admin-cli/bin/koi-admin', `${folder}/node_modules/.bin/koi-admin`);
  return folder;
}

function addBundle(folder: string): string {
  const bundle = `${folder}/services/admin-cli/dist/koi-admin.js`;
  write(bundle, '');
  return bundle;
}

/** A `node` with this version that prints its arguments. */
function fakeNode(file: string, version: string): void {
  const script = `#!/bin/sh\n[ "$1" = --version ] && echo ${version} && exit\nprintf '%s|' ${version} "$@"\n`;
  write(file, script, 0o755);
}

function launch(folder: string, path = '/usr/bin:/bin') {
  const linked = `${folder}/node_modules/.bin/koi-admin`;
  const { status, stdout, stderr } = spawnSync(linked, ['promote', 'a b'], {
    cwd: '/',
    env: { PATH: path },
    encoding: 'utf8',
    timeout: 60_000,
  });
  return { status, stdout, stderr };
}

test('the pinned Node runs the bundle, not that of the host', (t) => {
  const folder = checkout(t);
  const bundle = addBundle(folder);
  fakeNode(`${folder}/node_modules/node-linux-${architecture}/bin/node`, 'v26.15.1');
  fakeNode(`${folder}/host/node`, 'v99.0.0');
  t.deepEqual(launch(folder, `${folder}/host:/usr/bin:/bin`), {
    status: 0,
    stdout: `v26.15.1|${bundle}|promote|a b|`,
    stderr: '',
  });
});

test("without the pinned Node, the host's runs the bundle if it is new enough", (t) => {
  const folder = checkout(t);
  const bundle = addBundle(folder);
  const path = `${folder}/host:/usr/bin:/bin`;
  for (const version of ['v26.0.0', 'v27.1.0']) {
    fakeNode(`${folder}/host/node`, version);
    t.is(launch(folder, path).stdout, `${version}|${bundle}|promote|a b|`);
  }
  for (const version of ['v8.17.0', 'v25.9.0']) {
    fakeNode(`${folder}/host/node`, version);
    t.deepEqual(launch(folder, path), {
      status: 70,
      stdout: '',
      stderr: `koi-admin: ${folder}/host/node is ${version}: run \`npm ci\`, or install Node.js 26 or newer\n`,
    });
  }
});

test('the error for a missing bundle explains how to build it', (t) => {
  const folder = checkout(t);
  t.deepEqual(launch(folder), {
    status: 70,
    stdout: '',
    stderr: `koi-admin: not built yet: run \`npm run build\` in ${folder}\n`,
  });
});
