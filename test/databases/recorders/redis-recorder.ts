// Records the answers of two Redis servers on loopback, for services/agent/src/redis/observer.test.ts.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from '@koi/lib/base/until.fixture';
import type { Invocation } from '../../../services/agent/src/core/facts/invocation.ts';
import { type Answers, Recorder } from '../../../services/agent/src/io/recorded-answers.fixture.ts';
import {
  AS_MASTER,
  AS_REPLICA,
  observeRedis,
  RECORDED_HOSTS,
  RECORDED_PORT,
  REDIS_ANSWERS,
} from '../../../services/agent/src/redis/observed-redis.fixture.ts';

type Host = keyof typeof RECORDED_HOSTS;

const directory = mkdtempSync(join(tmpdir(), 'koi-recorder-'));
const password = randomUUID();
const recorder = new Recorder({ directory, password });
const processes = new Map<string, ChildProcess>();
const LARGE = 'x'.repeat(5_000);

function clientWords(host: Host): readonly string[] {
  return ['-h', RECORDED_HOSTS[host], '-p', `${RECORDED_PORT}`];
}

const env = { ...process.env, REDISCLI_AUTH: password };

function ask(host: Host, ...words: readonly string[]): string {
  return spawnSync('redis-cli', [...clientWords(host), ...words], { env, encoding: 'utf8' }).stdout;
}

async function untilAnswer(host: Host, command: string, pattern: RegExp): Promise<void> {
  const what = `${host} answers ${command} with ${pattern}`;
  await until(() => pattern.test(ask(host, command)), { what, every: 50 });
}

async function start(host: Host, ...lines: readonly string[]): Promise<void> {
  const address = RECORDED_HOSTS[host];
  mkdirSync(join(directory, host), { recursive: true });
  const server = spawn('redis-server', ['-'], { stdio: ['pipe', 'ignore', 'inherit'], cwd: '/' });
  processes.set(host, server);
  const usual = `port ${RECORDED_PORT}
bind ${address}
bind-source-addr ${address}
dir ${join(directory, host)}
requirepass ${password}
masterauth ${password}
repl-diskless-sync-delay 0
replica-ignore-disk-write-errors yes
min-replicas-max-lag 2`;
  server.stdin.end([usual, ...lines, ''].join('\n'));
  await untilAnswer(host, 'info', new RegExp(`process_id:${server.pid}\\b.*\\bloading:0`, 's'));
}

async function kill(name: string): Promise<void> {
  const child = processes.get(name);
  processes.delete(name);
  if (child?.kill('SIGKILL')) await once(child, 'exit');
}

async function clear(): Promise<void> {
  for (const name of processes.keys()) await kill(name);
  for (const host of ['a', 'b']) rmSync(join(directory, host), { recursive: true, force: true });
}

/** Starts both servers anew. `lines` are for the replica. */
async function startPair(master: Host, ...lines: readonly string[]): Promise<void> {
  const replica = master === 'a' ? 'b' : 'a';
  await clear();
  await start(master);
  ask(master, 'set', 'deed', '1');
  await start(replica, `replicaof ${RECORDED_HOSTS[master]} ${RECORDED_PORT}`, ...lines);
  await untilAnswer(replica, 'info', /master_link_status:up/);
  await untilAnswer(master, 'info', /state=online/);
}

/** Of a command's description, the agent reads only whether there is one. */
function shortened(question: string, answer: unknown): unknown {
  if (question !== 'COMMAND INFO' || !Array.isArray(answer)) return answer;
  return answer.map((description) => description && []);
}

/** A question that is repeated keeps its first answer, so that the file stays small. */
function withFirstAnswers(answers: Answers): Answers {
  const first = new Map<string, unknown>();
  return {
    to: (server, question, askServer) =>
      answers.to(server, question, async () => {
        const [key, answer] = [`${server} ${question}`, await askServer()];
        if (!first.has(key)) first.set(key, shortened(question, answer));
        return first.get(key);
      }),
  };
}

function record(scene: string, invocation: Invocation = AS_REPLICA): Promise<void> {
  return recorder.scene(scene, (answers) =>
    observeRedis(withFirstAnswers(answers), invocation, password),
  );
}

async function recordReplicas(): Promise<void> {
  await startPair('b');
  await record('a replica follows');
  ask('a', 'acl', 'setuser', 'default', '-replicaof');
  await record('a replica lacks a right');
  ask('a', 'acl', 'setuser', 'default', '+@all');
  ask('a', 'client', 'pause', '60000', 'write');
  ask('b', 'set', 'deed', LARGE);
  await untilAnswer('a', 'info', /slave_read_repl_offset:\d{4}/);
  await record('a replica is paused');
  ask('a', 'client', 'unpause');
  ask('b', 'config', 'set', 'requirepass', 'other');
  await record('the master has another password');
  await kill('b');
  await untilAnswer('a', 'info', /master_link_status:down/);
  await record('the master has ended');
  ask('a', 'config', 'set', 'appendonly', 'yes');
  await untilAnswer('a', 'info', /aof_rewrite_in_progress:0\s+aof_rewrite_scheduled:0/);
  await kill('a');
  await start('a', 'replicaof 127.0.0.1 0', 'appendonly yes');
  await record('a replica has loaded its AOF');
  await kill('a');
  await start('a', 'replicaof 127.0.0.1 0', 'replica-read-only no', 'rename-command CONFIG ""');
  await record('a replica is writable');
  await startPair('b', 'rename-command GETDEL ""', 'databases 4', 'hz 20');
  ask('b', 'acl', 'setuser', 'app', 'on', 'nopass', '~*', '+get');
  await record('a replica differs');
}

async function recordMasters(): Promise<void> {
  await startPair('a');
  ask('b', 'client', 'pause', '60000', 'write');
  ask('a', 'set', 'deed', LARGE);
  await record('a master is ahead', AS_MASTER);
  await kill('b');
  await kill('a');
  await start('a', 'dbfilename closed.rdb', 'busy-reply-threshold 100');
  mkdirSync(join(directory, 'a/closed.rdb'));
  ask('a', 'bgsave');
  await untilAnswer('a', 'ping', /MISCONF/);
  await record('a master cannot save', AS_MASTER);
  ask('a', 'config', 'set', 'save', '');
  const script = [...clientWords('a'), 'eval', 'while true do end', '0'];
  processes.set('script', spawn('redis-cli', script, { env, stdio: 'ignore' }));
  await untilAnswer('a', 'ping', /BUSY/);
  await record('a server runs a script', AS_MASTER);
  await clear();
  await start('a');
  ask('a', 'config', 'set', 'requirepass', 'other');
  await record('a server has another password', AS_MASTER);
  await clear();
  await start('a', 'maxclients 1');
  const idle = [...clientWords('a'), '-r', '-1', '-i', '60', 'ping'];
  const client = spawn('redis-cli', idle, { env, stdio: ['ignore', 'pipe', 'ignore'] });
  processes.set('client', client);
  await once(client.stdout, 'data');
  await record('a server has no connection left', AS_MASTER);
  await clear();
  await record('nobody listens', AS_MASTER);
}

try {
  await recordReplicas();
  await recordMasters();
  recorder.save(REDIS_ANSWERS);
} finally {
  await clear();
  rmSync(directory, { recursive: true });
}
