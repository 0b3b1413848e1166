// Tests the upgrade from the shell scripts of an early release, host by host and with both kinds side by side.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { SURVIVE_FULL_DISK } from '../../../services/agent/src/redis/core/decided-settings.ts';
import { missingRelease, SCRIPT_RELEASE, unpackRelease } from '../../booted/released-programs.ts';
import { hosts, network } from './networked-test.ts';
import { ask, infoOf, missing } from './redis-files.ts';
import { AGENT, RedisTrial } from './redis-trial.ts';

const test = skipIfMissing(anyTest.serial, missing, missingRelease(SCRIPT_RELEASE));

const servers = (): readonly string[] => hosts.map((host) => infoOf(network, host, 'run_id'));

/** Both hosts run that release, and are in sync. */
async function releasedTrial(t: ExecutionContext): Promise<RedisTrial> {
  const place = mkdtempSync(join(tmpdir(), 'koi-release-'));
  t.teardown(() => rmSync(place, { recursive: true }));
  unpackRelease(SCRIPT_RELEASE, place);
  const trial = new RedisTrial(t);
  for (const host of hosts) trial.agents[host] = join(place, 'agents/redis');
  await trial.beginBoth();
  // That release's start loses this command if the server begins to listen just after it. The present agent would
  // correct the setting, and say so.
  for (const host of hosts) t.is(ask(network, host, 'config', 'set', ...SURVIVE_FULL_DISK), 'OK');
  return trial;
}

async function switchOver(
  t: ExecutionContext,
  trial: RedisTrial,
  from: 'a' | 'b',
  to: 'a' | 'b',
): Promise<void> {
  const deed = `${performance.now()}`;
  t.is(ask(network, from, 'set', 'deed', deed), 'OK');
  t.deepEqual(trial.run(from, 'demote', { KOI_REASON: 'planned' }), { code: 0, said: '' });
  trial.seek(true);
  trial.run(from, 'status');
  t.deepEqual(trial.promote(to), { code: 0, said: '' });
  t.is(ask(network, to, 'get', 'deed'), deed);
  await trial.untilSeen(`${from} follows ${to}`, () => {
    for (const host of hosts) trial.run(host, 'status');
    return (
      infoOf(network, from, 'master_link_status') === 'up' && trial.value.endsWith(` ${to} ${from}`)
    );
  });
  await trial.untilSettled();
}

test('hosts are upgraded one by one, and change roles meanwhile, without a restart', async (t) => {
  const trial = await releasedTrial(t);
  const before = servers();
  t.true(trial.processesOf('a').length > 3, 'the watcher has children');
  trial.agents.a = AGENT;
  t.deepEqual(trial.run('a', 'status'), { code: 90, said: '' });
  await trial.untilSeen(
    'only the server and the agent run',
    () => trial.processesOf('a').length === 2,
  );
  await switchOver(t, trial, 'a', 'b');
  await switchOver(t, trial, 'b', 'a');
  trial.agents.b = AGENT;
  t.deepEqual(trial.run('b', 'status'), { code: 91, said: '' });
  await switchOver(t, trial, 'a', 'b');
  t.deepEqual(servers(), before);
  for (const host of hosts) t.is(trial.run(host, 'stop').code, 0);
  await trial.untilSeen('no process is left', () =>
    hosts.every((host) => trial.processesOf(host).length === 0),
  );
});

test('a lease that is lost before the first status demotes the server of that release', async (t) => {
  const trial = await releasedTrial(t);
  trial.agents.a = AGENT;
  t.deepEqual(trial.run('a', 'demote', { KOI_REASON: 'lost-lease' }), { code: 0, said: '' });
  t.is(infoOf(network, 'a', 'role'), 'slave');
  trial.cut('a');
  t.deepEqual(trial.processesOf('a'), []);
});

test('a password that has changed under that release is given to its server', async (t) => {
  const trial = await releasedTrial(t);
  writeFileSync(join(trial.files.folder, 'password'), 'other\n');
  trial.agents.a = AGENT;
  t.is(trial.run('a', 'status').code, 90);
  t.is(ask(network, 'a', '-a', 'other', 'ping'), 'PONG');
});

test('a server that has restarted under that release still leaves the role to a replica', async (t) => {
  const trial = await releasedTrial(t);
  trial.cut('a');
  t.is(trial.run('a', 'start').code, 0);
  trial.agents.a = AGENT;
  t.regex(trial.run('a', 'promote').said, /^its server has restarted: /);
});
