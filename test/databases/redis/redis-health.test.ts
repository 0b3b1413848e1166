// Tests when a master of the agent `redis` counts as failed: that depends on what its clients notice.

import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@koi/lib/base/until.fixture';
import { hosts, network, test } from './networked-test.ts';
import { ask, infoOf } from './redis-files.ts';
import { RedisTrial } from './redis-trial.ts';

test('a master that cannot save its data is replaced only by a replica that can', async (t) => {
  const trial = new RedisTrial(t);
  for (const host of hosts) trial.files.configure(host, 'appendonly no');
  trial.begin();
  t.is(trial.run('b', 'start').code, 0);
  trial.run('b', 'status');
  await trial.untilSeen('b follows', () => infoOf(network, 'b', 'master_link_status') === 'up');
  ask(network, 'a', 'set', 'deed', '1');
  await trial.untilSeen('b has the write', () => ask(network, 'b', 'get', 'deed') === '1');
  const fill = async (host: 'a' | 'b') => {
    trial.files.lock(host);
    // For a moment after a copy, the master refuses to save: it has not yet noticed that the sending process has ended.
    await trial.untilSeen(`${host} saves`, () => !ask(network, host, 'bgsave').startsWith('ERR'));
    await trial.untilSeen('the save fails', () => ask(network, host, 'ping').startsWith('MISCONF'));
  };
  await fill('a');
  t.regex(ask(network, 'a', 'set', 'deed', '2'), /^MISCONF/);
  await trial.untilSeen('a gives way', () => trial.run('a', 'status').code === 1);
  trial.value = '1 + a b';
  await fill('b');
  t.is(trial.run('b', 'status').code, 93);
  t.is(trial.run('a', 'status').code, 90);
});

test('a server whose directory is gone is found out before its next save', async (t) => {
  const trial = new RedisTrial(t);
  trial.begin();
  ask(network, 'a', 'set', 'deed', '1');
  rmSync(join(trial.files.folder, 'a'), { recursive: true });
  t.regex(await trial.untilCheck('a', 'saves', 'failed'), /MISCONF/);
});

test('a healthy server needs few statuses, but one as soon as its state changes', async (t) => {
  const trial = new RedisTrial(t);
  trial.begin();
  const isAsked = () => trial.hasAskedForStatus('a');
  await until(async () => {
    trial.run('a', 'status');
    await sleep(200);
    return trial.told('a', 'rest') === '10000';
  });
  // On a busy machine the server may answer late, which is a change too.
  const isQuiet = async () => {
    trial.run('a', 'status');
    isAsked();
    await sleep(2500);
    return !isAsked();
  };
  await until(isQuiet);
  t.is(trial.run('b', 'start').code, 0);
  trial.run('b', 'status');
  // After its rest, koi would run a status anyway.
  await until(isAsked, { limit: 10_000 });
  // The agent goes on asking until a status has seen the change.
  await trial.untilSettled();
  await until(isQuiet);
  const id = Number(infoOf(network, 'a', 'process_id'));
  process.kill(id, 'SIGSTOP');
  await sleep(5000);
  process.kill(id, 'SIGCONT');
  t.true(isAsked(), 'a hangs');
});

test('a master that has no free connection has not failed, but one that hangs has', async (t) => {
  const trial = new RedisTrial(t);
  trial.begin();
  trial.run('a', 'status');
  await sleep(500);
  ask(network, 'a', 'config', 'set', 'maxclients', '1');
  t.is(ask(network, 'a', 'ping'), '', 'there is no connection left');
  t.is(trial.run('a', 'status').code, 90);
  t.regex(await trial.untilCheck('a', 'accepts-clients', 'warning'), /Raise maxclients$/);
  t.is(trial.run('a', 'demote').code, 0);
  trial.cut('a');
  trial.value = '';
  trial.begin();
  const id = Number(infoOf(network, 'a', 'process_id'));
  process.kill(id, 'SIGSTOP');
  t.is(trial.run('a', 'status').code, 1);
  t.regex(readFileSync(`/proc/${id}/stat`, 'utf8'), /\) T /);
});
