// Tests `systemctl reload`: runs the ExecReload= line of each unit, as systemd does, with the real daemon.

import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { keepOutput } from '@koi/lib/base/kept-logs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { builtPrograms } from '../../daemons/cluster/built-programs.ts';
import { freePorts } from '../../daemons/cluster/free-port.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));

/** The longest wait for the daemon, in milliseconds. */
const WAIT_MAX = 60_000;

for (const daemon of ['elector', 'runner'] as const) {
  test(`a reload of koi-${daemon} fails with the reason if the file is invalid`, async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'koi-reload-'));
    const file = join(folder, 'koi.yaml');
    const [port] = await freePorts(1);
    const text = `cluster: shop
name: a
electors: [{ name: a, address: "127.0.0.1:${port}" }]
elector: { stateDirectory: state, socket: elector.sock }
runner: { servicesDirectory: services, stateDirectory: run, socket: runner.sock }
`;
    writeFileSync(file, text);
    mkdirSync(join(folder, 'services'));
    const child = spawn(process.execPath, [builtPrograms[daemon], '--config', file], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    keepOutput(daemon, child);
    let log = '';
    child.stderr.on('data', (data) => {
      log += data;
    });
    const ended = new Promise((resolve) => child.once('exit', resolve));
    t.teardown(async () => {
      child.kill();
      await ended;
      rmSync(folder, { recursive: true, force: true });
    });
    await until(() => existsSync(join(folder, `${daemon}.sock`)));

    const unit = readFileSync(join(root, `systemd/koi-${daemon}.service`), 'utf8');
    const [, line = ''] = /^ExecReload=\/bin\/sh -c '(.*)'$/m.exec(unit) ?? [];
    const admin = join(root, 'services/admin-cli/bin/koi-admin');
    const command = line.replace('/usr/bin/koi-admin', admin).replaceAll('$$', '$');
    const reload = () =>
      spawnSync('/bin/sh', ['-c', command], {
        env: { ...process.env, MAINPID: String(child.pid), KOI_CONFIG: file },
        encoding: 'utf8',
        timeout: WAIT_MAX,
      });

    writeFileSync(file, `${text}recovery: { delay: 3s, promotionHold: 2m }\n`);
    const right = reload();
    t.is(right.status, 0, right.stderr);
    t.regex(right.stdout, /now in effect: recovery\./);
    writeFileSync(file, `${text}recovery: { delay: 3 }\n`);
    const wrong = reload();
    t.is(wrong.status, 1);
    t.regex(wrong.stderr, /koi\.yaml:6:20: recovery\.delay: must be a duration from 1 ms/);
    t.is(child.exitCode, null);
    // As with a drop-in that names another file: the daemon does not use the socket in this one.
    writeFileSync(file, text.replaceAll('.sock', '.other'));
    t.is(reload().status, 0);
    await until(() => log.includes('SIGHUP: reloaded'));
  });
}
