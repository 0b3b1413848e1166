// Tests the resident process: it has no privilege, it is not the database, and it goes first after a lost lease.
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { signalProcess } from '../../daemons/cluster/host-processes.ts';
import type { Host } from '../../programs/agents/replicated-trial.ts';
import { test } from './namespaced-test.ts';
import { beginServer } from './own-server.ts';
import { BIN } from './postgres-files.ts';
import type { PostgresTrial } from './postgres-trial.ts';
import { killAgentWhen } from './server-process.ts';
import { settledTrial } from './shared-trial.ts';

function serverOf(trial: PostgresTrial, host: Host): number {
  return Number.parseInt(readFileSync(trial.fileOf(host, 'data/postmaster.pid'), 'utf8'), 10);
}

/** A process that nobody has reaped yet has no directory. */
function runs(id: number): boolean {
  return existsSync(`/proc/${id}/cwd`);
}

test('the agent runs as postgres, and cannot open what root uses', async (t) => {
  const { trial, a } = await settledTrial(t);
  const { user } = trial.files;
  const status = readFileSync(`/proc/${trial.agentOf(a)}/status`, 'utf8');
  t.regex(status, new RegExp(`^Uid:(\\s+${user}){4}$`, 'm'));
  t.regex(status, /^CapPrm:\s+0+$/m);
  const { uid, mode } = statSync(trial.agentDirectoryOf(a));
  t.deepEqual([uid, mode & 0o777], [0, 0o700]);
});

test('an agent that has died, hangs or is outdated is replaced under its running primary', async (t) => {
  const { trial, a } = await settledTrial(t);
  const server = serverOf(trial, a);
  const faults = [
    (agent: number) => signalProcess(agent, 'SIGKILL'),
    (agent: number) => signalProcess(agent, 'SIGSTOP'),
    // The program is newer than the process.
    () => writeFileSync(join(trial.agentDirectoryOf(a), 'programs'), ''),
  ];
  for (const fault of faults) {
    const agent = trial.agentOf(a);
    fault(agent);
    t.is(trial.run(a, 'status').code, 90);
    t.not(trial.agentOf(a), agent);
    await trial.until('the old agent is gone', () => !runs(agent), []);
  }
  t.is(serverOf(trial, a), server);
  await trial.untilCheck(a, 'commits-wait', 'passed');
  trial.write(a, '1');
});

test('without a working agent the primary stays, is not ready, and can still be demoted', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  const server = serverOf(trial, a);
  signalProcess(trial.agentOf(a), 'SIGKILL');
  const broken = { NODE_OPTIONS: '--no-such-option' };
  t.is(trial.run(a, 'status', broken).code, 90);
  t.like(trial.health(a).checks, [{ name: 'agent', result: 'failed' }]);
  t.is(trial.run(a, 'demote', { ...broken, KOI_REASON: 'planned' }).code, 0);
  t.false(runs(server));
  trial.mustPromote(b);
});

test('after a lost lease the agent and the server are killed, also if the agent hangs', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  const [agent, server] = [trial.agentOf(a), serverOf(trial, a)];
  signalProcess(agent, 'SIGSTOP');
  t.deepEqual(trial.run(a, 'demote', { KOI_REASON: 'lost-lease' }), { code: 0, said: '' });
  t.false(runs(server));
  await trial.until('the agent is gone', () => !runs(agent), []);
  trial.mustPromote(b);
});

test('A11: a new agent ends the promotion that a killed one has begun', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  // The server has its new timeline by then, and still answers as a standby.
  const ending = trial.fileOf(b, 'sockets/ending');
  t.teardown(() => rmSync(ending, { force: true }));
  const command = `recovery_end_command = 'touch ${ending}; sleep 2'`;
  const undo = trial.configure(b, 'postgresql.conf', command);
  trial.run(b, 'stop');
  await trial.untilFollows(b);
  await trial.untilStatus(b, 91);
  trial.run(a, 'demote', { KOI_REASON: 'planned' });
  const agent = trial.agentOf(b);
  killAgentWhen(t, trial, b, `test -e ${ending}`);
  trial.mustPromote(b);
  t.not(trial.agentOf(b), agent);
  for (const name of ['standby.signal', 'promote'])
    t.false(existsSync(trial.fileOf(b, `data/${name}`)), name);
  undo();
});

test('a server is not promoted after the lease has ended', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  const lease = join(trial.files.folder, 'lease');
  mkdirSync(lease);
  t.teardown(() => rmSync(lease, { recursive: true }));
  writeFileSync(join(lease, 'lease'), `${trial.epoch + 1} 1 0\n`);
  trial.kill(a);
  const { code, said } = trial.promote(b, { KOI_LEASE: lease });
  t.is(code, 94);
  t.regex(said, /its lease expired before the promotion/);
  t.is(trial.sql(b, 'select pg_is_in_recovery()'), 't');
  trial.mustPromote(b);
});

test('a stop also ends a server that has not written its pid file yet', async (t) => {
  const { trial, b } = await settledTrial(t);
  const [programs, begun] = [trial.fileOf(b, 'slow-bin'), trial.fileOf(b, 'sockets/begun')];
  t.teardown(() => {
    trial.enter(b);
    for (const path of [programs, begun]) rmSync(path, { recursive: true, force: true });
  });
  mkdirSync(programs);
  for (const name of readdirSync(BIN).filter((one) => one !== 'postgres'))
    symlinkSync(join(BIN, name), join(programs, name));
  const slow = `[ "$1" = -D ] && echo $$ >${begun} && sleep 20; exec ${BIN}/postgres "$@"`;
  writeFileSync(join(programs, 'postgres'), `#!/bin/sh\n${slow}\n`, { mode: 0o755 });
  trial.run(b, 'stop');
  const cutShort = `timeout 50 "$@" & until [ -s ${begun} ]; do sleep 0.1; done; kill $!; wait`;
  trial.enter(b, ['sh', '-c', cutShort, 'sh'], { programs });
  trial.run(b, 'start');
  trial.enter(b, [], { programs });
  t.is(trial.run(b, 'stop').code, 0);
  t.false(runs(Number(readFileSync(begun, 'utf8'))));
  trial.enter(b);
  await trial.untilFollows(b);
});

test('a stopped service has no process, until somebody starts its server', async (t) => {
  const { trial, b } = await settledTrial(t);
  const agent = trial.agentOf(b);
  t.is(trial.run(b, 'stop').code, 0);
  t.false(runs(agent));
  t.is(trial.run(b, 'status').code, 92);
  t.false(runs(trial.agentOf(b)));
  beginServer(trial, b);
  const byHand = serverOf(trial, b);
  await trial.untilFollows(b);
  t.not(serverOf(trial, b), byHand);
});

test('a stopped service has no process after its server had to be killed', async (t) => {
  const { trial, b } = await settledTrial(t);
  signalProcess(serverOf(trial, b), 'SIGSTOP');
  t.regex(trial.run(b, 'stop', { KOI_REASON: 'failure' }).said, /koi is killing it/);
  t.is(trial.run(b, 'status').code, 92);
  t.false(runs(trial.agentOf(b)));
});

test('a removed service is stopped, unless its server was given to another manager', async (t) => {
  const { trial, b } = await settledTrial(t);
  const removed = { KOI_IS_REMOVED: '1' };
  const server = serverOf(trial, b);
  const mark = trial.fileOf(b, 'data.koi');
  renameSync(mark, `${mark}.away`);
  t.regex(trial.run(b, 'stop', removed).said, /a server that koi did not start is left running/);
  t.is(trial.run(b, 'stop', removed).code, 0, 'koi-runner has killed what koi had started');
  t.true(runs(server));
  renameSync(`${mark}.away`, mark);
  t.is(trial.run(b, 'stop', removed).code, 0);
  t.false(runs(server));
  t.is(trial.run(b, 'start').code, 0);
  await trial.untilFollows(b);
});

test('a copy reports how far it has got', async (t) => {
  const { trial, a, b } = await settledTrial(t);
  trial.kill(b);
  trial.files.write(trial.fileOf(b, 'data.koi'), 'broken\n');
  trial.network.run(
    a,
    'tc',
    ...'qdisc add dev eth0 root tbf rate 60mbit burst 64kb latency 400ms'.split(' '),
  );
  await trial.until('the copy has begun', () => (trial.health(b).progress?.doneBytes ?? 0) > 0, [
    b,
  ]);
  trial.network.run(a, 'tc', 'qdisc', 'del', 'dev', 'eth0', 'root');
  const { text, totalBytes = 0 } = trial.health(b).progress ?? {};
  t.is(text, `is copying the data from ${a}`);
  t.true(totalBytes > 10_000_000);
});

test('files that postgres may not read fail a check, and no failover follows', async (t) => {
  const { trial, a } = await settledTrial(t);
  const mark = trial.fileOf(a, 'data.koi');
  chmodSync(mark, 0);
  t.is(trial.run(a, 'status').code, 90);
  t.regex(
    trial.health(a).checks[0]?.text ?? '',
    /runs as postgres, cannot check .*permission denied.*data\.koi/,
  );
  chmodSync(mark, 0o644);
  await trial.untilCheck(a, 'commits-wait', 'passed');
});
