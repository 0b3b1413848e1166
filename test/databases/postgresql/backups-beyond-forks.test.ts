// Tests a standby that starts from a backup whose end the primary's history has left out.
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { test } from './namespaced-test.ts';
import { asPostgres } from './postgres-files.ts';
import { PostgresTrial } from './postgres-trial.ts';

/** The primary writes, as it does in production. Resolves when c has given up the backup. */
async function untilGivenUp(trial: PostgresTrial, backup: string): Promise<void> {
  trial.kill('c');
  trial.forgetOutput('c');
  trial.files.write(trial.fileOf('c', 'data.koi'), 'broken\n');
  trial.enter('c', [], { restore: `cp -aT ${backup}` });
  const hasGivenUp = () => {
    trial.sql('b', "set synchronous_commit = local; insert into deed values ('more')");
    trial.tend('c');
    return /backup cannot be used/.test(trial.said('c'));
  };
  await trial.untilSeen('c gives up the backup', hasGivenUp, 1_000);
}

test('a backup during which the histories parted is given up, although the primary writes', async (t) => {
  const trial = await PostgresTrial.openFor(t);
  await trial.settle();
  const backup = trial.fileOf('a', 'backup');
  asPostgres('mkdir', '-m', '700', backup);
  trial.configure('a', 'pg_hba.conf', 'local replication all peer');
  const words = ['-h', trial.fileOf('a', 'sockets'), '-D', backup, '-c', 'fast', '-N', '-r', '3M'];
  const tool = trial.startClient(t, 'a', 'pg_basebackup', ...words);
  await trial.until('the backup has begun', () => existsSync(`${backup}/backup_label`), []);
  trial.write('a', '1');
  await sleep(300);
  for (const host of ['b', 'c'] as const) trial.kill(host);
  t.is(tool.exitCode, null);
  await trial.until('the backup has ended', () => tool.exitCode === 0, []);
  trial.kill('a');
  for (const host of ['b', 'c'] as const) await trial.untilStatus(host, 91);
  trial.mustPromote('b');
  await untilGivenUp(trial, backup);
});
