// Tests koi-runner as process 1 of a container: the launchers reap orphaned processes, forward signals, and exit with
// the code of the daemon. A few lines of shell replace Node.

import { spawn, spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { missingNamespaces, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

const NODE = `#!/bin/sh
# Leaves a short process to process 1.
sh -c 'sleep 0.1 & echo $! >orphan'
read -r orphan <orphan
tries=0
while kill -0 "$orphan" 2>/dev/null && [ $tries -lt 100 ]; do sleep 0.1; tries=$((tries + 1)); done
trap 'echo told; [ -e once ] && exit 7; : >once' TERM
echo "parent $PPID, files $KOI_OPEN_FILES, buried $([ $tries -lt 100 ] && echo yes)"
while :; do sleep 0.1; done
`;

/** The path of each launcher, of the Node that it starts, and of the bundle. */
const launchers = [
  {
    from: 'services/runner/bin/koi-runner',
    launcher: 'services/runner/bin/koi-runner',
    node: `node_modules/node-linux-${process.arch}/bin/node`,
    bundle: 'services/runner/dist/koi-runner.js',
  },
  {
    from: 'packaging/koi-daemon',
    launcher: 'lib/koi-daemon',
    node: 'lib/node',
    bundle: 'lib/koi-runner.js',
  },
] as const;

const NAMESPACE = ['--pid', '--fork', '--mount-proc', '--kill-child'];
const contained = skipIfMissing(test, missingNamespaces('pid'));

for (const { from, launcher, node, bundle } of launchers) {
  contained(`${from} as process 1`, async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'koi-one-'));
    t.teardown(() => rmSync(folder, { recursive: true }));
    for (const path of [launcher, node, bundle, 'sbin/x']) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
    }
    copyFileSync(join(ROOT, from), join(folder, launcher));
    symlinkSync(join(ROOT, 'packaging'), join(folder, 'packaging'));
    writeFileSync(join(folder, node), NODE, { mode: 0o755 });
    writeFileSync(join(folder, bundle), '');
    symlinkSync(join(folder, launcher), join(folder, 'sbin/koi-runner'));
    const limited = 'ulimit -S -n 777; exec "$@"';
    const command = ['unshare', ...NAMESPACE, join(folder, 'sbin/koi-runner')];
    const child = spawn('/bin/sh', ['-c', limited, 'sh', ...command], {
      cwd: folder,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    t.teardown(() => child.kill('SIGKILL'));
    const ended = new Promise((resolve) => child.once('exit', resolve));
    const told: string[] = [];
    for await (const line of createInterface({ input: child.stdout })) {
      told.push(line);
      const [one] = spawnSync('pgrep', ['-P', String(child.pid)], {
        encoding: 'utf8',
      }).stdout.split('\n');
      if (told.length < 3) process.kill(Number(one), 'SIGTERM');
    }
    t.deepEqual(told, ['parent 1, files 777, buried yes', 'told', 'told']);
    t.is(await ended, 7);
  });
}
