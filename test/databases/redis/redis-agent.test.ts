// Tests the resident process of Redis: it has no privilege, it is not the database, and it does not outlive koi.
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { signalProcess } from '../../daemons/cluster/host-processes.ts';
import { ROOT } from '../../programs/agents/trial-service.ts';
import { network, test } from './networked-test.ts';
import { ask, infoOf } from './redis-files.ts';
import { AGENT, RedisTrial } from './redis-trial.ts';

const BROKEN = { NODE_OPTIONS: '--no-such-option' };

const serverId = (): number => Number(infoOf(network, 'a', 'process_id'));
const textOf = (id: number, file: string): string => readFileSync(`/proc/${id}/${file}`, 'utf8');

test('the agent runs as redis, and no process shows the password', (t) => {
  const trial = new RedisTrial(t);
  trial.begin();
  t.regex(textOf(trial.agentOf('a'), 'status'), /^Uid:(\t[1-9]\d*){4}$/m);
  t.regex(textOf(serverId(), 'status'), /^NoNewPrivs:\t1$/m);
  for (const id of trial.processesOf('a'))
    t.notRegex(textOf(id, 'cmdline') + textOf(id, 'environ'), /secret/);
});

test('the agent stays small while it connects to one server after the other', async (t) => {
  const trial = new RedisTrial(t);
  await trial.beginBoth();
  // Each new password makes it try both servers at once.
  for (let round = 0; round < 10; round += 1) {
    writeFileSync(join(trial.files.folder, 'password'), `${round}\n`);
    t.is(trial.run('a', 'status').code, 90);
  }
  const [, kilobytes] = /^VmHWM:\s+(\d+)/m.exec(textOf(trial.agentOf('a'), 'status')) ?? [];
  t.true(Number(kilobytes) < 120_000, `${kilobytes} kB`);
});

test('an agent that has died or hangs is replaced, also if the file has a new password by then', async (t) => {
  const trial = new RedisTrial(t);
  trial.begin();
  const server = serverId();
  for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
    signalProcess(trial.agentOf('a'), signal);
    writeFileSync(join(trial.files.folder, 'password'), `${signal}\n`);
    t.is(trial.run('a', 'status').code, 90);
    t.is(ask(network, 'a', '-a', signal, 'ping'), 'PONG');
  }
  t.is(serverId(), server);
  await trial.untilCheck('a', 'accepts-clients', 'passed');
});

test('without a working agent the master stays, is demoted in place, and saves its data at a stop', (t) => {
  const trial = new RedisTrial(t);
  trial.files.configure('a', 'appendonly no');
  trial.begin();
  ask(network, 'a', 'set', 'deed', '1');
  signalProcess(trial.agentOf('a'), 'SIGKILL');
  t.is(trial.run('a', 'status', BROKEN).code, 90);
  t.regex(trial.told('a', 'health') ?? '', /^check agent failed /);
  t.is(trial.run('a', 'demote', BROKEN).code, 0);
  t.is(infoOf(network, 'a', 'role'), 'slave');
  t.is(trial.run('a', 'stop', BROKEN).code, 0);
  t.is(ask(network, 'a', 'ping'), '');
  trial.begin();
  t.is(ask(network, 'a', 'get', 'deed'), '1');
});

test('after a lost lease a server that hangs is killed, with its agent', async (t) => {
  const trial = new RedisTrial(t);
  trial.begin();
  for (const id of [trial.agentOf('a'), serverId()]) signalProcess(id, 'SIGSTOP');
  t.is(trial.run('a', 'demote', { KOI_REASON: 'lost-lease', KOI_TIME: '700' }).code, 0);
  await trial.untilSeen('no process is left', () => trial.processesOf('a').length === 0);
  t.is(trial.run('a', 'status').code, 92);
});

test('a server is not promoted after the lease has ended', (t) => {
  const trial = new RedisTrial(t);
  t.is(trial.run('a', 'start').code, 0);
  writeFileSync(join(trial.files.folder, 'lease'), '0 1 0\n');
  const end = trial.run('a', 'promote', { KOI_LEASE: trial.files.folder });
  t.deepEqual(end, { code: 94, said: 'its lease expired before the promotion' });
  t.is(infoOf(network, 'a', 'role'), 'slave');
});

test('a stopped service has no process', (t) => {
  const trial = new RedisTrial(t);
  t.is(trial.run('a', 'status').code, 92);
  t.deepEqual(trial.processesOf('a'), []);
  trial.begin();
  t.is(trial.run('a', 'stop').code, 0);
  t.is(trial.run('a', 'status').code, 92);
  return trial.untilSeen('no process is left', () => trial.processesOf('a').length === 0);
});

test('if koi is uninstalled without a stop of its services, only the server stays', async (t) => {
  const trial = new RedisTrial(t);
  const usr = join(trial.files.folder, 'usr');
  cpSync(join(ROOT, 'agents'), join(usr, 'share/koi/agents'), { recursive: true });
  cpSync(join(ROOT, 'packaging/koi-service.sh'), join(usr, 'share/koi/koi-service.sh'));
  mkdirSync(join(usr, 'lib/koi'), { recursive: true });
  cpSync(join(ROOT, 'services/agent/dist/koi-agent.js'), join(usr, 'lib/koi/koi-agent.js'));
  cpSync(join(ROOT, 'services/runner/dist/koi-call.js'), join(usr, 'lib/koi/koi-call.js'));
  symlinkSync(process.execPath, join(usr, 'lib/koi/node'));
  trial.agents.a = join(usr, 'share/koi/agents/redis');
  trial.begin();
  t.is(trial.run('a', 'status').code, 90);
  t.is(trial.processesOf('a').length, 2);
  rmSync(usr, { recursive: true });
  trial.agents.a = AGENT;
  await trial.untilSeen('the agent has ended', () => trial.processesOf('a').length === 1);
  t.deepEqual(trial.processesOf('a'), [serverId()]);
});
