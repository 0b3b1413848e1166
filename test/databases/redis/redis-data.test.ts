// Tests that the agent `redis` never ignores data on disk when it starts a server, even after changes of the
// configuration, and that no empty server replaces data.

import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, renameSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@koi/lib/base/until.fixture';
import { compareServiceData } from '@koi/lib/protocol/service-data';
import { takeRebuildStep } from '../../programs/setup/rebuilding/host-step.ts';
import { hosts, network, test } from './networked-test.ts';
import { ask, infoOf } from './redis-files.ts';
import { RedisTrial } from './redis-trial.ts';

const get = (): string => ask(network, 'a', 'get', 'deed');

/** Waits until the log of a's server is complete. */
async function untilLogged(): Promise<void> {
  await until(() => infoOf(network, 'a', 'aof_rewrite_in_progress') === '0');
  await until(() => /^OK|^ERR/.test(ask(network, 'a', 'config', 'set', 'appendfsync', 'always')));
}

test('no write is lost if appendonly changes in the configuration and the power fails', async (t) => {
  const trial = new RedisTrial(t);
  trial.files.configure('a', 'appendonly no');
  trial.begin();
  ask(network, 'a', 'set', 'deed', '1');
  ask(network, 'a', 'save');
  trial.files.configure('a', 'appendonly yes');
  trial.cut('a');
  trial.begin();
  t.is(get(), '1', 'the log did not exist');
  trial.run('a', 'status');
  t.is(infoOf(network, 'a', 'aof_enabled'), '1');
  await untilLogged();
  ask(network, 'a', 'set', 'deed', '2');
  trial.files.configure('a', 'appendonly no');
  trial.cut('a');
  trial.begin();
  t.is(get(), '2', 'the log is newer');
  // A stop writes a dump, which the next start loads.
  trial.run('a', 'stop');
  trial.begin();
  t.is(infoOf(network, 'a', 'aof_enabled'), '0');
  await sleep(1000);
  ask(network, 'a', 'set', 'deed', '3');
  ask(network, 'a', 'save');
  trial.files.configure('a', 'appendonly yes');
  trial.cut('a');
  trial.begin();
  t.is(get(), '3', 'the log is older');
});

test('koi reads the configuration and the password as Redis and people do', async (t) => {
  const trial = new RedisTrial(t);
  const { folder } = trial.files;
  writeFileSync(join(folder, 'password'), `\ufeff${process.env['REDISCLI_AUTH']}\r\n`);
  trial.files.configure('a', 'appendonly no\r\nINCLUDE "l?cal\\x20.conf"\r');
  const lines = '# caf\xe9\r\nAppendOnly \'YES\'\r\nbind "-::1" "127.0.0.1"\r\n';
  writeFileSync(join(folder, 'a', 'local .conf'), lines, 'latin1');
  trial.begin();
  t.is(infoOf(network, 'a', 'aof_enabled'), '1');
  t.regex(ask(network, 'a', 'config', 'get', 'bind'), /^bind\n(-[\d.]+ )+-::1 127\.0\.0\.1$/);
  await trial.untilCheck('a', 'finds-its-files', 'passed');
  trial.files.configure('a', 'dir ..');
  t.true((await trial.untilCheck('a', 'finds-its-files', 'warning')).includes(`from ${folder}. `));
});

test('without the commands CONFIG and ECHO the log is written before the server is used', (t) => {
  const trial = new RedisTrial(t);
  trial.files.configure('a', 'appendonly no');
  trial.begin();
  ask(network, 'a', 'set', 'deed', '1');
  trial.run('a', 'stop');
  trial.files.configure('a', 'appendonly yes\nrename-command CONFIG ""\nrename-command ECHO ""');
  trial.begin();
  t.is(get(), '1');
  t.is(infoOf(network, 'a', 'aof_enabled'), '1');
});

test('files with data that the configuration does not name, or that are damaged, are not ignored', (t) => {
  const trial = new RedisTrial(t);
  trial.files.configure('a', 'appendonly no');
  trial.begin();
  ask(network, 'a', 'set', 'deed', '1');
  trial.run('a', 'stop');
  trial.value = '';
  const dump = join(trial.files.folder, 'a', 'dump.rdb');
  const other = join(trial.files.folder, 'a', 'other.rdb');
  renameSync(dump, other);
  const { code, said } = trial.run('a', 'start');
  t.is(code, 1);
  t.true(said.startsWith(`${other} contains data, but `), said);
  renameSync(other, dump);
  truncateSync(dump, 60);
  trial.files.configure('a', 'appendonly yes');
  t.is(trial.run('a', 'start').code, 1);
  t.is(readFileSync(dump).length, 60);
});

test('an empty server replaces neither a dump nor the data of a replica', (t) => {
  const trial = new RedisTrial(t);
  trial.begin();
  trial.value = '1 + a b';
  t.is(trial.run('b', 'start').code, 0);
  ask(network, 'b', 'replicaof', 'no', 'one');
  ask(network, 'b', 'set', 'deed', '1');
  t.is(trial.run('b', 'demote').code, 0);
  const { code, said } = trial.run('b', 'status');
  t.is(code, 93);
  t.regex(said, /^has data of its own, .*: accept-loss: 1$/);
  t.is(ask(network, 'b', 'get', 'deed'), '1');
  trial.cut('b');
  trial.files.wipe('b');
  t.is(trial.run('b', 'start', { KOI_MASTER: '', KOI_MASTER_ADDRESS: '' }).code, 0);
  trial.run('b', 'stop');
  t.false(existsSync(join(trial.files.folder, 'b', 'dump.rdb')));
});

test('after an outage of all hosts the first one waits, and a log is preferred to an older dump', async (t) => {
  const trial = new RedisTrial(t);
  trial.files.configure('b', 'appendonly no');
  await trial.beginBoth();
  ask(network, 'a', 'set', 'deed', '1');
  await trial.untilSeen('b has the write', () => ask(network, 'b', 'get', 'deed') === '1');
  ask(network, 'b', 'save');
  ask(network, 'a', 'set', 'deed', '2');
  trial.run('a', 'status');
  // Redis writes its log to the disk within a second.
  await sleep(1500);
  for (const host of hosts) {
    trial.cut(host);
    trial.leader.lose(host);
  }
  trial.seek();
  t.is(trial.run('b', 'start').code, 0);
  t.regex(trial.promote('b').said, /^trial is waiting for a: the last writes may exist only there/);
  t.is(trial.run('a', 'start').code, 0);
  for (const host of hosts) t.is(trial.run(host, 'status').code, 91);
  t.not(infoOf(network, 'b', 'slave_repl_offset'), '0');
  t.true(compareServiceData(trial.dataOf('a'), trial.dataOf('b')) > 0);
  t.is(trial.promote('a').code, 0);
  t.is(get(), '2');
});

test('a server that has lost its data is not promoted unless an administrator accepts that', async (t) => {
  const trial = new RedisTrial(t);
  trial.begin();
  ask(network, 'a', 'set', 'deed', '1');
  trial.run('a', 'status');
  trial.cut('a');
  trial.files.wipe('a');
  trial.seek();
  t.is(trial.run('a', 'start').code, 0);
  t.regex(trial.promote('a').said, /only on a, where the data is gone\. .* --accept-loss/);
  const lost = { KOI_DATA_NEEDED: '0', KOI_DATA_HOST: 'a' };
  t.is(trial.run('a', 'promote').code, 94);
  t.is(trial.run('a', 'promote', lost).code, 0);
});

test("a rebuild counts the master's data as volatile until its log is complete, despite an old one", async (t) => {
  const trial = new RedisTrial(t);
  const settings = trial.files.settingsOf('a');
  const isVolatile = (): boolean =>
    JSON.parse(takeRebuildStep('redis', settings, 'measure', false, network.enter('a')).said)
      .isVolatile;
  trial.begin();
  ask(network, 'a', 'set', 'deed', '1');
  await untilLogged();
  t.false(isVolatile());
  ask(network, 'a', 'config', 'set', 'appendonly', 'no');
  t.true(isVolatile());
  // In microseconds for each key.
  ask(network, 'a', 'config', 'set', 'rdb-key-save-delay', '60000000');
  ask(network, 'a', 'config', 'set', 'appendonly', 'yes');
  t.true(isVolatile());
  ask(network, 'a', 'config', 'set', 'rdb-key-save-delay', '0');
});

test('an accepted loss promotes no empty server whose files a rebuild has set aside', async (t) => {
  const trial = new RedisTrial(t);
  trial.begin();
  ask(network, 'a', 'set', 'deed', '1');
  t.is(trial.run('b', 'start').code, 0);
  trial.run('b', 'status');
  await trial.untilSeen('b has the write', () => ask(network, 'b', 'get', 'deed') === '1');
  t.is(trial.run('b', 'stop').code, 0);
  takeRebuildStep('redis', trial.files.settingsOf('b'), 'discard');
  trial.cut('a');
  trial.seek();
  t.is(trial.run('b', 'start').code, 0);
  const promote = () =>
    trial.run('b', 'promote', { KOI_EPOCH: '2', KOI_DATA_NEEDED: '0', KOI_DATA_HOST: 'b' });
  const { code, said } = promote();
  t.is(code, 94, said);
  const [, aside = ''] = /from before a rebuild are in (\S+)\. /.exec(said) ?? [];
  t.is(trial.run('b', 'stop').code, 0);
  t.is(spawnSync('sh', ['-c', 'cp -a "$1"/* "$1"/..', 'sh', aside]).status, 0);
  t.is(trial.run('b', 'start').code, 0);
  t.is(promote().code, 0);
  t.is(ask(network, 'b', 'get', 'deed'), '1');
});

test('after a planned demotion the next master needs every write', async (t) => {
  const trial = new RedisTrial(t);
  await trial.beginBoth();
  ask(network, 'a', 'set', 'deed', '1');
  t.is(trial.run('a', 'demote', { KOI_REASON: 'planned' }).code, 0);
  trial.seek(true);
  const { data = '', host } = trial.leader.set?.end ?? {};
  t.is(host, 'a');
  const more = { KOI_EPOCH: '2', KOI_DATA_NEEDED: `${data}0`, KOI_DATA_HOST: 'a' };
  t.regex(trial.run('b', 'promote', more).said, /^it does not have all the writes from a$/);
  t.deepEqual(trial.promote('b'), { code: 0, said: '' });
  t.is(ask(network, 'b', 'get', 'deed'), '1');
});

test('a master whose server has restarted leaves the role to a replica', async (t) => {
  const trial = new RedisTrial(t);
  await trial.beginBoth();
  trial.cut('a');
  t.is(trial.run('a', 'start').code, 0);
  const { code, said } = trial.run('a', 'promote');
  t.is(code, 94);
  t.regex(said, /^its server has restarted: /);
});

test('a replica counts as one even if its master dies before a status has seen it follow', async (t) => {
  const trial = new RedisTrial(t);
  trial.files.configure('a', 'repl-diskless-sync-delay 1');
  trial.begin();
  ask(network, 'a', 'set', 'deed', '1');
  t.is(trial.run('b', 'start').code, 0);
  t.is(trial.run('b', 'status').code, 93);
  await trial.untilSeen('b follows', () => infoOf(network, 'b', 'master_link_status') === 'up');
  trial.cut('a');
  trial.seek();
  trial.run('b', 'status');
  t.regex(trial.dataOf('b'), /^\d+\.0$/, 'data from a disk have three numbers');
});

/** b has a write that a's copied files lack, and falls behind. Resolves with a function that restarts a with them. */
async function leaveBehind(trial: RedisTrial, appendonly: string): Promise<() => void> {
  const [data, copy] = [join(trial.files.folder, 'a'), join(trial.files.folder, 'copy')];
  for (const host of hosts) trial.files.configure(host, `appendonly ${appendonly}`);
  await trial.beginBoth();
  ask(network, 'a', 'set', 'deed', '1');
  ask(network, 'a', 'save');
  cpSync(data, copy, { recursive: true });
  // A dump has its time to the second.
  await sleep(1_100);
  ask(network, 'a', 'set', 'deed', '2');
  await trial.untilSeen('b has it', () => ask(network, 'b', 'get', 'deed') === '2');
  ask(network, 'b', 'replicaof', '127.0.0.1', '0');
  await trial.untilSeen(
    'a is alone',
    () => trial.run('a', 'status').code === 90 && /-:/.test(trial.value),
  );
  await trial.untilSeen(
    'a has saved',
    () => infoOf(network, 'a', 'rdb_bgsave_in_progress') === '0',
  );
  return () => {
    trial.cut('a');
    trial.files.wipe('a');
    spawnSync('sh', ['-c', 'cp -r "$0"/. "$1" && chown -R redis: "$1"', copy, data]);
    trial.seek();
    trial.run('a', 'start');
  };
}

for (const appendonly of ['no', 'yes']) {
  test(`appendonly ${appendonly}: old files do not replace a replica that has fallen behind`, async (t) => {
    const trial = new RedisTrial(t);
    const setBack = await leaveBehind(trial, appendonly);
    trial.cut('a');
    t.is(trial.run('a', 'start').code, 0);
    t.deepEqual(trial.promote('a'), { code: 0, said: '' });
    t.is(get(), '2', 'its own files have all that b has');
    trial.run('a', 'status');
    setBack();
    t.regex(await trial.untilCheck('a', 'newest-data', 'failed'), /older data than b has/);
    t.regex(trial.promote('a').said, /where the data is gone.* --accept-loss/);
    t.is(trial.run('a', 'promote', { KOI_EPOCH: '3' }).code, 94);
    t.is(ask(network, 'b', 'get', 'deed'), '2');
    trial.cut('b');
    t.is(trial.run('a', 'stop').code, 0);
    t.is(trial.run('a', 'start').code, 0);
    t.regex(await trial.untilCheck('a', 'newest-data', 'failed'), /Bring b back/);
  });
}

test('a host that returns with more than the master has continued with keeps its data', async (t) => {
  const trial = new RedisTrial(t);
  for (const host of hosts) trial.files.configure(host, 'appendonly no');
  await trial.beginBoth();
  ask(network, 'a', 'set', 'deed', '1');
  ask(network, 'a', 'save');
  ask(network, 'a', 'set', 'deed', '2');
  await trial.untilSeen('b has it', () => ask(network, 'b', 'get', 'deed') === '2');
  trial.cut('a');
  t.is(trial.run('b', 'stop').code, 0);
  trial.leader.lose('b');
  t.is(trial.run('a', 'start').code, 0);
  trial.age('a');
  t.deepEqual(trial.promote('a'), { code: 0, said: '' });
  t.is(trial.run('b', 'start').code, 0);
  t.regex(
    await trial.untilCheck('b', 'follows', 'warning'),
    /has data of its own.*accept-loss: 2$/,
  );
  t.is(ask(network, 'b', 'get', 'deed'), '2');
  trial.run('b', 'status', { KOI_SET_ACCEPT_LOSS: '2' });
  await trial.untilSeen('b has the data of a', () => ask(network, 'b', 'get', 'deed') === '1');
});

test('a server that cannot save is stopped without a long wait', (t) => {
  const trial = new RedisTrial(t);
  trial.files.configure('a', 'appendonly no');
  trial.begin();
  ask(network, 'a', 'set', 'deed', '1');
  trial.files.lock('a');
  const { code, said } = trial.run('a', 'stop');
  t.is(code, 0);
  t.regex(said, /cannot save its data, so koi is killing it/);
});

test('a replica with a damaged dump names its remedy, and a drill by hand is noticed afterwards', async (t) => {
  const trial = new RedisTrial(t);
  trial.begin();
  ask(network, 'a', 'set', 'deed', '1');
  writeFileSync(join(trial.files.folder, 'b', 'dump.rdb'), 'REDIS0009 is all that is left');
  const { said } = trial.run('b', 'start');
  t.regex(said, /If it cannot load its files, run koi-setup rebuild-standby b/);
  const take = (step: 'inspect' | 'discard') =>
    takeRebuildStep('redis', trial.files.settingsOf('b'), step).said;
  take('discard');
  const [aside = ''] = JSON.parse(take('inspect')).saved;
  t.is(readFileSync(join(aside, 'dump.rdb'), 'utf8'), 'REDIS0009 is all that is left');
  t.is(trial.run('b', 'start').code, 0);
  trial.run('b', 'status');
  await trial.untilSeen('b has the write', () => ask(network, 'b', 'get', 'deed') === '1');
  // A drill that no status sees, since the server is a replica again.
  trial.value = '1 + a b';
  await trial.untilCheck('b', 'follows', 'passed');
  trial.cut('a');
  await trial.untilCheck('b', 'follows', 'warning');
  await trial.untilCheck('b', 'own-history', 'passed');
  ask(network, 'b', 'replicaof', 'no', 'one');
  ask(network, 'b', 'replicaof', '127.0.0.1', '0');
  await trial.untilCheck('b', 'own-history', 'failed');
});
