// Tests how the answer to INFO is read.
import test from 'ava';
import { infoIn } from './info.ts';
import { FOLLOWER } from './rows.fixture.ts';

test('INFO is read from Redis and Valkey, and other text is none', (t) => {
  const lines = [
    'role:master',
    'slave0:ip=192.0.2.2,port=6379,state=online,offset=480,lag=3',
    'slave1:ip=2001:db8::3,port=6379,state=wait_bgsave,offset=0,lag=30,type=replica',
    'master_repl_offset:$(reboot)',
    'second_repl_offset:51',
    'db3:keys=1,expires=0',
  ];
  t.like(infoIn(lines.join('\r\n')), {
    source: undefined,
    offset: 0n,
    formerEnd: 51n,
    hasKeys: true,
    keys: new Map([['db3', 1n]]),
    replicas: [FOLLOWER, { address: '2001:db8::3', isOnline: false, lag: 30 }],
  });
  t.is(infoIn('HTTP/1.1 400 Bad Request'), undefined);
});

test('a read counts as a use of the server, like a write', (t) => {
  const usesAfter = (hits: number) =>
    infoIn(`role:master\r\nrdb_changes_since_last_save:3\r\nkeyspace_hits:${hits}`)?.keyAccesses;
  t.deepEqual([usesAfter(0), usesAfter(4)], [3n, 7n]);
});

test('INFO shows that a server is still loading its data', (t) => {
  const loadingAt = (flag: number) =>
    infoIn(`role:slave\r\nloading:${flag}\r\nloading_loaded_bytes:3\r\nloading_total_bytes:9`)
      ?.loading;
  t.deepEqual([1, 0].map(loadingAt), [{ done: 3, total: 9 }, undefined]);
});

test('INFO shows that a replica receives a copy, also one of unknown size', (t) => {
  const bytes = 'master_sync_read_bytes:3\r\nmaster_sync_total_bytes:-1';
  const copyingAt = (flag: number) =>
    infoIn(`role:slave\r\nmaster_sync_in_progress:${flag}\r\n${bytes}`)?.copying;
  t.deepEqual([1, 0].map(copyingAt), [{ done: 3, total: undefined }, undefined]);
});

test('A2: a replica whose progress INFO does not show has nothing, and lags without limit', (t) => {
  t.deepEqual(infoIn('role:master\r\nslave0:ip=192.0.2.2,port=6379,state=online')?.replicas, [
    { ...FOLLOWER, offset: 0n, lag: Number.POSITIVE_INFINITY },
  ]);
});
