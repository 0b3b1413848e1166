// Tests the health checks that a status of Redis reports.
import test from 'ava';
import { decideRedis, REDIS_DECISIONS } from './decisions.ts';
import {
  FOLLOWER,
  INVOCATION,
  MASTER,
  play,
  READ_REPLICA,
  REPLICA,
  SNAPSHOT,
  WRITABLE,
} from './rows.fixture.ts';
import type { Answering, RedisSnapshot } from './snapshot.ts';

test('a correction that has failed is a failed check', (t) => {
  const { reports } = play({
    seen: { server: { ...REPLICA, config: new Map([['replica-read-only', 'no']]) } },
    effects: { correct: { failure: 'NOPERM' } },
    ending: 'standby',
  });
  const failed = reports?.checks?.filter(({ result }) => result !== 'passed');
  t.like(failed, [{ name: 'settings-in-force', text: 'koi cannot set replica-read-only: NOPERM' }]);
});

test('writes that only one side has fail a check', (t) => {
  const failedWith = (own: Partial<Answering>, master: Partial<Answering> = {}) => {
    const probes = { ...SNAPSHOT.probes, master: { ...WRITABLE, ...master } };
    const seen = { server: { ...REPLICA, ...own }, probes, mayHaveOwnWrites: false };
    const { checks = [] } = play({ seen, ending: 'standby' }).reports ?? {};
    const failed = checks.filter(({ result }) => result === 'failed');
    return failed.map(({ name, text }) => `${name}: ${text}`).join();
  };
  const keys = new Map([...REPLICA.keys, ['db1', 2n]]);
  t.is(failedWith({}), '');
  t.regex(failedWith({}, { keys }), /^has-all-writes: db1 has 0 keys here, but 2 on the master/);
  t.is(failedWith({}, { keys, offset: 501n }), '');
  t.is(failedWith({}, { keys, replicationId: 'two' }), '');
  t.regex(failedWith({ failedWrites: 3n }), /^has-all-writes: 3 of the master's writes /);
  t.is(
    failedWith({ isWritableReplica: true, config: undefined }),
    '',
    'nothing is written there yet',
  );
});

test('a master whose best replica is five seconds behind fails a check', (t) => {
  const resultsWith = (replicated: (second: number) => number) => {
    let memory = REDIS_DECISIONS.noMemory;
    return Array.from({ length: 12 }, (_, second) => {
      const foreign = { ...FOLLOWER, address: '192.0.2.99', offset: 0n };
      const replicas = [{ ...FOLLOWER, offset: BigInt(replicated(second)) }, foreign];
      const server = { ...WRITABLE, offset: BigInt(100 * second), replicas };
      const decision = decideRedis(
        { ...SNAPSHOT, server },
        { ...INVOCATION, ...MASTER, state: 'master' },
        memory,
        1_000 * second,
      );
      memory = decision.memory;
      const { checks = [] } = (decision.move.kind === 'end' && decision.move.reports) || {};
      return checks.find(({ name }) => name === 'replicas-keep-up')?.result[0];
    }).join('');
  };
  t.is(
    resultsWith((second) => Math.max(0, 100 * second - 300)),
    'pppppppppppp',
  );
  t.is(
    resultsWith((second) => (second < 11 ? 30 * second : 1_100)),
    'ppppppppfffp',
  );
  t.is(
    resultsWith((second) => (second === 9 ? 0 : 100 * second)),
    'pppppppppppp',
    'a replica has just connected again',
  );
  t.is(
    resultsWith(() => 0),
    'ppppppffffff',
    'a replica is still busy with the first write',
  );
});

test('D10: with read replicas, an unlimited buffer for replicas is a warning', (t) => {
  const resultWith = (limit: string) => {
    const config = new Map([
      ['client-output-buffer-limit', `normal 0 0 0 slave ${limit} pubsub 1 1 1`],
    ]);
    const { reports } = play({
      given: READ_REPLICA,
      seen: { server: { ...REPLICA, config } },
      ending: 'live',
    });
    return reports?.checks?.find(({ name }) => name === 'limits-replica-buffers')?.result;
  };
  t.is(resultWith('0 0 0'), 'warning');
  t.is(resultWith('268435456 0 0'), 'passed');
});

test('files that the next start would not load are a warning', (t) => {
  const checkWith = (dir: string) => {
    const server = { ...REPLICA, config: new Map([['dir', '/data']]) };
    const nextFiles = new Map(Object.entries({ dir, appenddirname: 'unknown to Redis 6.2' }));
    const { reports } = play({ seen: { server, nextFiles }, ending: 'standby' });
    return reports?.checks?.find(({ name }) => name === 'finds-its-files');
  };
  t.is(checkWith('/data')?.result, 'passed');
  t.regex(
    checkWith('/old')?.text ?? '',
    /^the server is running with dir \/data, .* load from \/old\. /,
  );
});

test('rights that cannot be tried are not reported as checked', (t) => {
  const namesOf = (probes: RedisSnapshot['probes']) =>
    play({ seen: { probes }, ending: 'standby' }).reports?.checks?.map(({ name }) => name);
  t.true(namesOf(SNAPSHOT.probes)?.includes('has-rights'));
  t.false(namesOf({ ...SNAPSHOT.probes, rights: undefined })?.includes('has-rights'));
});

test('a master fails a check if it or its successor has too few replicas to take writes', (t) => {
  const members = ['a', 'b', 'c'].map((name, place) => ({ name, address: `192.0.2.${place + 1}` }));
  const checksWith = (minReplicasToWrite: number, lags: readonly number[]) => {
    const replicas = lags.map((lag, place) => ({
      ...FOLLOWER,
      address: `192.0.2.${place + 2}`,
      lag,
    }));
    const seen = {
      server: { ...WRITABLE, replicas },
      settings: { ...SNAPSHOT.settings, minReplicasToWrite },
    };
    const { reports } = play({ given: { ...MASTER, members }, seen, ending: 'promoted' });
    return new Map(reports?.checks?.map((check) => [check.name, check]));
  };
  const checkWith = (needed: number, ...lags: readonly number[]) =>
    checksWith(needed, lags).get('has-spare-replica');
  t.is(checksWith(1, [0]).get('takes-writes')?.result, 'passed');
  t.like(checksWith(1, [9]).get('takes-writes'), { result: 'failed', prevents: 'serving' });
  t.is(checkWith(0, 0), undefined);
  t.is(checkWith(1, 0, 0)?.result, 'passed');
  t.is(checkWith(1, 0, 9)?.result, 'failed');
  t.is(checkWith(2, 0, 0)?.result, 'failed');
  t.regex(
    checkWith(1, 0)?.text ?? '',
    /min-replicas-to-write is 1, but after a failover the number of replicas would be 0\. /,
  );
});

test('M20: a full disk fails a check only if the master refuses writes, and the leader moves the role', (t) => {
  const statusWith = (refusal: string | undefined) => {
    const room = { level: 'full', directory: '/redis', lacks: 'unknown' } as const;
    const seen = { server: { ...WRITABLE, refusal }, room, lackedRoomAt: Number.MAX_SAFE_INTEGER };
    const { steps, ending, reports } = play({ given: MASTER, seen, ending: 'promoted' });
    return [steps, ending, reports?.checks?.find(({ name }) => name === 'disk-has-room')?.result];
  };
  t.deepEqual(statusWith(undefined), [[], 'promoted', 'warning']);
  t.deepEqual(statusWith('MISCONF'), [[], 'promoted', 'failed']);
});
