// Tests daemons on a host that is not ready yet: they wait, report the reason, and continue when the host is ready.

import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keepOutput } from '@koi/lib/base/kept-logs.fixture';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { builtPrograms } from '../cluster/built-programs.ts';
import { missingNetwork, TestNetwork } from '../cluster/test-network.ts';
import { makeTestPki } from '../cluster/test-pki.ts';

const test = skipIfMissing(anyTest.serial, missingNetwork());

let network: TestNetwork | undefined;
anyTest.before('start', async () => {
  network = await TestNetwork.open(['a']);
});
anyTest.after.always('remove', () => network?.close());

/** Creates a host's directory with the configuration of a cluster of one. */
function place(t: ExecutionContext, tls: object | 'insecure', address = '192.0.2.1:42012') {
  const folder = mkdtempSync(join(tmpdir(), 'koi-late-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  mkdirSync(join(folder, 'services'));
  mkdirSync(join(folder, 'run'), { mode: 0o700 });
  const config = {
    cluster: 'shop',
    name: 'a',
    electors: [{ name: 'a', address }],
    elector: { stateDirectory: 'elector', socket: 'elector.sock' },
    runner: { servicesDirectory: 'services', stateDirectory: 'run', socket: 'runner.sock' },
    tls,
  };
  writeFileSync(join(folder, 'koi.yaml'), JSON.stringify(config));
  return folder;
}

/** Starts a daemon on the host, after a line of shell. */
function start(t: ExecutionContext, daemon: 'elector' | 'runner', folder: string, first = ':') {
  if (network === undefined) throw new Error('nothing has started');
  const line = `${first} && exec "$0" "$@"`;
  const inside = ['unshare', '--mount', 'sh', '-c', line];
  const words = [...network.enter('a'), ...inside, process.execPath, builtPrograms[daemon]];
  const [command = '', ...parameters] = [...words, '--config', join(folder, 'koi.yaml')];
  const child = spawn(command, parameters, { stdio: ['ignore', 'ignore', 'pipe'] });
  keepOutput(daemon, child);
  t.teardown(() => child.kill('SIGKILL'));
  let log = '';
  child.stderr.on('data', (chunk) => {
    log += chunk;
  });
  const ended = new Promise((resolve) => child.once('exit', (code, by) => resolve(code ?? by)));
  /** Waits for a log line after the last one that was found. */
  const saying = async (pattern: RegExp) => {
    const found = await until(() => pattern.exec(log) ?? undefined, {
      what: `it logs ${pattern}`,
      explain: () => log,
    });
    log = log.slice(found.index + found[0].length);
    return found[0];
  };
  return { child, ended, saying };
}

test('an address that comes late is waited for, and a daemon that waits can be stopped', async (t) => {
  network?.run('a', 'ip', 'address', 'flush', 'dev', 'eth0');
  const folder = place(t, 'insecure');
  const elector = start(t, 'elector', folder);
  await elector.saying(/cannot start yet.*192\.0\.2\.1:42012: it is not an address of this host/);
  const other = start(t, 'elector', place(t, 'insecure'));
  await other.saying(/cannot start yet/);
  other.child.kill('SIGTERM');
  t.is(await other.ended, 0);
  network?.boot('a');
  await elector.saying(/listening on 192\.0\.2\.1:42012/);
});

test('certificates on a file system that is mounted late are waited for', async (t) => {
  const hidden = mkdtempSync(join(tmpdir(), 'koi-late-'));
  t.teardown(() => rmSync(hidden, { recursive: true, force: true }));
  const pki = await makeTestPki(hidden, 'shop', [{ name: 'a', roles: ['elector'] }]);
  const tls = pki.tlsOf('a');
  const folder = place(t, tls, '192.0.2.1:42013');
  renameSync(hidden, `${hidden}.away`);
  t.teardown(() => rmSync(`${hidden}.away`, { recursive: true, force: true }));
  const elector = start(t, 'elector', folder);
  await elector.saying(/cannot start yet.*tls: .*there is no such file/);
  renameSync(`${hidden}.away`, hidden);
  t.truthy(await elector.saying(/listening on/));
});

test('a full /run is waited for', async (t) => {
  const folder = place(t, 'insecure');
  const run = join(folder, 'run');
  const full = `head -c 4m /dev/zero >${run}/big`;
  const mounted = `mount -t tmpfs -o size=2m,mode=700 tmpfs ${run} && { ${full}; :; }`;
  const runner = start(t, 'runner', folder, mounted);
  const inside = join(`/proc/${runner.child.pid}/root`, run, 'big');
  await runner.saying(/cannot start yet.*ENOSPC/);
  rmSync(inside);
  t.truthy(await runner.saying(/reports to 1 electors/));
});
