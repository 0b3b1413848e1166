// Tests a host's steps of `rebuild-standby` on the files of Redis. ../common has the whole command on real servers.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, lstatSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { takeRebuildStep } from '../../programs/setup/rebuilding/host-step.ts';
import { missing, RedisFiles } from './redis-files.ts';

const test = skipIfMissing(anyTest.serial, missing);

const AS_REDIS = ['--reuid=redis', '--regid=redis', '--clear-groups'];

/** Returns the names of the files of an append-only file. */
function partsOf(name: string): string[] {
  return ['1.base.rdb', '1.incr.aof', 'manifest'].map((part) => `${name}.${part}`);
}

/** The directory of a stopped replica. */
function replicaFor(t: ExecutionContext) {
  const files = new RedisFiles(['b']);
  t.teardown(() => files.remove());
  const cwd = join(files.folder, 'b');
  return {
    cwd,
    run: (...words: readonly string[]) => execFileSync('setpriv', [...AS_REDIS, ...words], { cwd }),
    take: (step: 'inspect' | 'discard') => takeRebuildStep('redis', files.settingsOf('b'), step),
  };
}

test('the log of another Redis with the same dir stays in place', (t) => {
  const { cwd, run, take } = replicaFor(t);
  const others = [...partsOf('appendonly.aof.2'), ...partsOf('other.aof')];
  const own = partsOf('appendonly.aof').map((name) => `appendonlydir/${name}`);
  run('mkdir', 'appendonlydir');
  run('touch', 'dump.rdb', ...own, ...others.map((name) => `appendonlydir/${name}`));
  t.like(take('discard'), { code: 0 });
  t.deepEqual(globSync('appendonlydir/*', { cwd }).length, others.length);
  const [aside = ''] = JSON.parse(take('inspect').said).saved;
  t.deepEqual(globSync('**/*.*', { cwd: aside }).toSorted(), [...own, 'dump.rdb']);
});

test('a log that a running server writes is refused', async (t) => {
  const { cwd, take } = replicaFor(t);
  const options = ['--port', '0', '--unixsocket', 'socket', '--appendonly', 'yes'];
  const server = spawn('setpriv', [...AS_REDIS, 'redis-server', ...options], {
    cwd,
    stdio: 'ignore',
  });
  t.teardown(() => server.kill('SIGKILL') && once(server, 'exit').then(() => {}));
  await until(() => existsSync(join(cwd, 'appendonlydir/appendonly.aof.manifest')));
  t.regex(take('discard').said, /a server that koi did not start is using .*incr\.aof/);
  t.deepEqual(readdirSync(join(cwd, 'appendonlydir')).toSorted(), partsOf('appendonly.aof'));
});

test('a log on another disk is set aside there, and the link to that disk stays', (t) => {
  const { cwd, run, take } = replicaFor(t);
  const disk = mkdtempSync('/dev/shm/koi-log-');
  t.teardown(() => rmSync(disk, { recursive: true }));
  execFileSync('chown', ['redis', disk]);
  run('ln', '-s', disk, 'appendonlydir');
  run('touch', ...partsOf('appendonly.aof').map((name) => join(disk, name)));
  t.like(take('discard'), { code: 0 });
  t.true(lstatSync(join(cwd, 'appendonlydir'), { throwIfNoEntry: false })?.isSymbolicLink());
  const { saved }: { saved: string[] } = JSON.parse(take('inspect').said);
  t.deepEqual(saved.flatMap((aside) => readdirSync(aside)).toSorted(), partsOf('appendonly.aof'));
  t.is(readdirSync(disk).length, 1);
});
