// Tests data on a disk of their own: one that hangs, and one next to which only root may write.
import { spawnSync } from 'node:child_process';
import { chmodSync, chownSync, existsSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from './namespaced-test.ts';
import { PostgresTrial } from './postgres-trial.ts';

function mustRun(program: string, ...words: readonly string[]): void {
  const { status, stderr } = spawnSync(program, words, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`${program} ${words.join(' ')}: ${stderr}`);
}

test('a primary whose disk hangs is not ready at once, and gives up its role after a while', async (t) => {
  const trial = await PostgresTrial.open();
  const [image, disk] = [trial.fileOf('a', 'image'), trial.fileOf('a', 'disk')];
  t.teardown(() => {
    spawnSync('fsfreeze', ['-u', disk]);
    trial.kill('a');
    spawnSync('umount', ['-l', disk]);
    trial.close();
  });
  mkdirSync(disk);
  mustRun('truncate', '-s', '300M', image);
  mustRun('mkfs.ext4', '-q', image);
  mustRun('mount', '-o', 'loop,noatime', image, disk);
  chownSync(disk, trial.files.user, 0);
  trial.enter('a', [], { data: join(disk, 'data') });
  await trial.settle();
  trial.write('a', '1');
  mustRun('fsfreeze', '-f', disk);
  trial.startClient(
    t,
    'a',
    'psql',
    '-Xh',
    trial.fileOf('a', 'sockets'),
    '-c',
    "insert into deed values ('w')",
  );
  t.regex(
    await trial.untilCheck('a', 'disk-takes-writes', 'failed'),
    /cannot write to the disk .*: no answer within 5 s/,
  );
  await trial.untilStatus('a', 1);
  t.regex(trial.said('a'), /has not completed a write for 30 s/);
  const stopped = trial.run('a', 'stop', { KOI_REASON: 'failure' });
  t.is(stopped.code, 0, stopped.said);
  trial.master = '';
  trial.mustPromote('b');
  t.is(trial.rows('b'), '1');
});

test('root writes the mark, the data directory and the rules where postgres may not', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  const [data, configuration] = [
    join(trial.files.folder, 'pgdata'),
    trial.fileOf('b', 'configuration'),
  ];
  const rules = join(configuration, 'pg_hba.conf');
  trial.files.write(join(configuration, 'start.conf'), 'auto\n', 0o644);
  chmodSync(rules, 0o644);
  for (const path of [configuration, rules]) chownSync(path, 0, 0);
  trial.enter('b', [], { data });
  await trial.settle();
  t.is(statSync(`${data}.koi`).uid, 0);
  t.is(statSync(data).uid, trial.files.user);
  t.is(readFileSync(join(configuration, 'start.conf'), 'utf8'), 'disabled\n');
  t.true(
    readFileSync(rules, 'utf8').endsWith(
      '# koi: all others\nlocal all all peer\nhost all app all trust\n',
    ),
  );
  trial.kill('a');
  trial.mustPromote('b');
  await trial.untilFollows('c');
  t.regex(readFileSync(`${data}.koi`, 'utf8'), /^good\nprimary/);
  t.true(existsSync(join(data, 'PG_VERSION')));
});
