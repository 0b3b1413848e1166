// Runs the agent's observer for Redis on answers that are being recorded, or were. It is on the host a.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Invocation } from '../core/facts/invocation.ts';
import type { Agent } from '../io/database.ts';
import type { Answers } from '../io/recorded-answers.fixture.ts';
import { becomesTrue } from '../io/waiting.ts';
import { INVOCATION } from './core/rows.fixture.ts';
import type { RedisSnapshot } from './core/snapshot.ts';
import { RedisInstance, statOf } from './instance.ts';
import { RedisObserver } from './observer.ts';
import { type DriverFor, socketDriverFor } from './session.ts';

export const REDIS_ANSWERS = new URL('./redis.answers.json', import.meta.url);
export const RECORDED_PORT = 16_379;

const A = { name: 'a', address: '127.0.0.1' };
const B = { name: 'b', address: '127.0.0.2' };
export const RECORDED_HOSTS = { a: A.address, b: B.address };

export const AS_REPLICA: Invocation = {
  ...INVOCATION,
  members: [A, B],
  master: { ...B, epoch: 7 },
};
export const AS_MASTER: Invocation = {
  ...AS_REPLICA,
  state: 'master',
  isPromoted: true,
  master: undefined,
  value: '7 + a b',
};

/** So long that no answer is late on a busy machine. */
const timeout = 30_000;

const AGENT: Agent = {
  background: () => {
    throw new Error('Redis has no jobs');
  },
  wake: () => {},
  askStatus: () => {},
  log: () => {},
};

/** The long list of commands is left out of its question. */
function questionOf(words: readonly string[]): string {
  return (words[0] === 'COMMAND' ? words.slice(0, 2) : words).join(' ');
}

function driversWith(answers: Answers): DriverFor {
  return (endpoint, onEnd) => {
    const socket = socketDriverFor(endpoint, onEnd);
    const server = endpoint.address === A.address ? A.name : B.name;
    return {
      connect: () => answers.to(server, 'connect', async () => void (await socket.connect())),
      send: (words) => answers.to(server, questionOf(words), () => socket.send(words)),
      close: socket.close,
    };
  };
}

function hasAllResults({ server, probes }: RedisSnapshot): boolean {
  if (server.kind !== 'answering') return true;
  const { madeAt, failure } = probes.comparison ?? {};
  const isCompared = !server.isLinked || madeAt !== undefined || failure !== undefined;
  return (
    isCompared && ![probes.client, probes.rights, probes.logins.get(B.name)].includes(undefined)
  );
}

/** Looks until every probe has a result. With `next`, it then gets that call, and looks once more. */
export async function observeRedis(
  answers: Answers,
  invocation: Invocation,
  password: string,
  next = invocation,
): Promise<RedisSnapshot> {
  const directory = mkdtempSync(join(tmpdir(), 'koi-redis-'));
  const instance = new RedisInstance(AGENT, directory, driversWith(answers));
  // This process stands in for that of the server.
  instance.run.write('server', `${process.pid} ${statOf(process.pid)?.start} ${process.pid}\n`);
  const call = {
    values: {
      passwordFile: '/password',
      program: 'redis-server',
      port: RECORDED_PORT,
      minReplicasToWrite: 0,
      configuration: join(directory, 'redis.conf'),
    },
    password,
    master: undefined,
    masterPromoted: [],
    successor: '',
    mayStepDown: false,
    needed: undefined,
  };
  instance.assign(invocation, call);
  const observer = new RedisObserver(instance);
  const look = () => observer.observe(timeout, true);
  try {
    const signal = new AbortController().signal;
    await becomesTrue(async () => hasAllResults(await look()), { limit: timeout, signal });
    instance.assign(next, call);
    return await look();
  } finally {
    instance.connection.close();
    rmSync(directory, { recursive: true });
  }
}
