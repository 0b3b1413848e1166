// Tests internal faults in the three built programs: they report a sentence, never a line of source code.

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { freePorts } from '../../daemons/cluster/free-port.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));

const [port] = await freePorts(1);

const CONFIG = `cluster: shop
name: a
electors: [{ name: a, address: "127.0.0.1:${port}" }]
elector: { stateDirectory: elector, socket: elector.sock }
runner: { servicesDirectory: services, stateDirectory: run, socket: runner.sock }
`;

const PROGRAMS = [
  { bundle: 'services/admin-cli/dist/koi-admin.js', program: 'koi-admin', args: ['check-config'] },
  { bundle: 'services/elector/dist/koi-elector.js', program: 'koi-elector', args: ['--config'] },
  { bundle: 'services/runner/dist/koi-runner.js', program: 'koi-runner', args: ['--config'] },
] as const;

/** Runs a bundle after some code that breaks it. */
function runBroken(t: ExecutionContext, bundle: string, args: readonly string[], sabotage: string) {
  const folder = mkdtempSync(join(tmpdir(), 'koi-fault-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'koi.yaml');
  writeFileSync(file, CONFIG);
  const before = join(folder, 'sabotage.cjs');
  writeFileSync(before, sabotage);
  return spawnSync(process.execPath, ['--require', before, join(root, bundle), ...args, file], {
    encoding: 'utf8',
    timeout: 60_000,
  });
}

const NO_HOST_NAME = `require('node:os').hostname = undefined;
require('node:module').syncBuiltinESMExports();`;

for (const { bundle, program, args } of PROGRAMS) {
  test(`${program} reports a fault in a sentence, and explains how to report it`, (t) => {
    const { status, stdout, stderr } = runBroken(t, bundle, args, NO_HOST_NAME);
    t.is(stdout, '');
    t.is(status, 70);
    const [sentence = '', hint = '', ...rest] = stderr.split('\n');
    t.regex(
      sentence,
      new RegExp(
        `^${program}: internal fault: TypeError: .* is not a function \\(.*:\\d+:\\d+\\)$`,
      ),
    );
    t.regex(hint, new RegExp(`^${program}: hint: this is a bug in koi .*: please report it, with`));
    t.deepEqual(rest, ['']);
  });
}

/** Waits until the daemon has opened its socket, which is after its log. */
const LATER = `const timer = setInterval(() => {
  if (!require('node:fs').readdirSync(__dirname).some((name) => name.endsWith('.sock'))) return;
  clearInterval(timer);
  const error = new Error('unforeseen');
  error.stack = 'x.js:1\\n' + 'code;'.repeat(50_000) + '\\n' + error.stack;
  Promise.reject(error);
}, 50)`;

for (const { bundle, program, args } of PROGRAMS.slice(1)) {
  test(`${program} writes a fault to its log, without source code`, (t) => {
    const { status, stderr } = runBroken(t, bundle, args, LATER);
    t.is(status, 70);
    const fault = stderr.split('\n').find((line) => line.includes('internal fault'));
    t.like(JSON.parse(fault ?? ''), { level: 'fatal', err: { message: 'unforeseen' } });
    t.true(stderr.length < 20_000, `${stderr.length} characters`);
  });
}

test('a closed standard output is not a fault', (t) => {
  const bundle = join(root, PROGRAMS[0].bundle);
  const command = `exec "$0" "$1" --help >/dev/full`;
  const { status, stderr } = spawnSync('sh', ['-c', command, process.execPath, bundle], {
    encoding: 'utf8',
    timeout: 60_000,
  });
  t.is(
    stderr,
    'koi-admin: error: cannot write the output: ENOSPC: no space left on device, write\n',
  );
  t.is(status, 1);
});
