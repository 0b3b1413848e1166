// Tests by tables the rules for Redis that no story of the simulator reaches.
import test from 'ava';
import {
  ALONE,
  AT_B,
  checkRow,
  ELECTED,
  EMPTY_DISK,
  MASTER,
  ONLY_B,
  play,
  READ_REPLICA,
  REPLICA,
  RESTARTED,
  type Row,
  SNAPSHOT,
  STOPPED,
  silent,
  WRITABLE,
} from './rows.fixture.ts';
import type { RedisServer, RedisSnapshot } from './snapshot.ts';

const LAUNCH = ['inspect-host', 'take-from-systemd', 'kill', 'inspect-disk', 'start-server'];

/** A start after which the server is in this state. */
function starting(server: RedisServer, seen: Partial<RedisSnapshot> = {}): Omit<Row, 'ending'> {
  const dump = { ...EMPTY_DISK.dump, hasData: true, writtenAt: 1 };
  return {
    given: { action: 'start' },
    seen: { ...seen, server: STOPPED },
    effects: {
      'inspect-disk': { disk: { ...EMPTY_DISK, dump } },
      'start-server': { seen: { server } },
    },
    steps: LAUNCH,
  };
}

const ROWS: Readonly<Record<string, Row>> = {
  'a host that fails its inspection starts no server': {
    ...starting(ALONE),
    effects: { 'inspect-host': { failure: 'no password' } },
    steps: ['inspect-host'],
    ending: 'failed',
    say: /^no password$/,
  },
  'a server that ends at once has its errors logged': {
    ...starting({ ...STOPPED, hasEnded: true }),
    steps: [...LAUNCH, 'tell-errors'],
    ending: 'failed',
    say: /it exited$/,
  },
  'a server that never listens has most of the time of the start': {
    ...starting(silent('closed')),
    steps: [...LAUNCH, 'tell-errors'],
    ending: 'failed',
    waits: 24,
  },
  'ACLs that keep koi out are named': {
    ...starting(silent('denied')),
    ending: 'failed',
    say: /do not let koi log in as the user default/,
  },
  'a server that clients have filled at once has started': {
    ...starting(silent('full')),
    ending: 'ok',
  },
  'without CONFIG the server writes its AOF, and starts again with it': {
    ...starting({ ...ALONE, config: undefined }, { wantsAof: true }),
    steps: [...LAUNCH, 'write-log', 'start-server'],
    ending: 'ok',
  },
  'without CONFIG no AOF is written from half-loaded data': {
    ...starting(
      { ...ALONE, config: undefined, loading: { done: 1, total: 9 } },
      { wantsAof: true },
    ),
    steps: [...LAUNCH, 'tell-errors'],
    ending: 'failed',
    say: /still loading/,
    waits: 24,
  },
  'a password from Windows is also accepted as people type it': {
    ...starting(ALONE, { settings: { ...SNAPSHOT.settings, password: 'secret\r' } }),
    steps: [...LAUNCH, 'give-typed-password'],
    ending: 'ok',
  },
  'a server that has started to load declines its promotion': {
    given: ELECTED,
    seen: { server: { ...ALONE, loading: { done: 0, total: 9 } } },
    ending: 'declined',
    say: /still loading/,
  },
  'a master whose server has restarted declines a second promotion': {
    given: { ...MASTER, action: 'promote' },
    seen: { server: ALONE, loaded: RESTARTED },
    ending: 'declined',
    say: /has restarted/,
  },
  'a server that has copied a foreign one declines': {
    given: ELECTED,
    seen: { server: ALONE, hasForeignData: true },
    ending: 'declined',
    say: /koi does not manage$/,
  },
  'a server that has lost its data declines': {
    given: ELECTED,
    seen: { server: { ...ALONE, hasKeys: false }, loaded: RESTARTED },
    ending: 'declined',
    say: /has no data/,
  },
  'without an in-sync set, a host that the value lists as behind declines': {
    given: { ...ELECTED, inSync: undefined, value: '7 + b -a' },
    ending: 'declined',
    say: /which hosts are in sync$/,
  },
  "a server at another port of the master's host is foreign, and so are its data": {
    given: { master: undefined },
    seen: { server: { ...REPLICA, source: { ...AT_B, port: 6380 } } },
    effects: { follow: { seen: { server: ALONE } } },
    steps: ['note-origin', 'follow'],
    ending: 'standby',
  },
  'a replica that is not in sync notes that its master is mute, and cannot take over': {
    given: { inSync: ONLY_B },
    seen: { server: { ...REPLICA, isLinked: false } },
    effects: { 'ask-peer': { peer: silent('mute') } },
    steps: ['ask-peer', 'note-silence'],
    ending: 'live',
    say: /^cannot replicate from b/,
  },
};

for (const [name, row] of Object.entries(ROWS)) test(`Redis: ${name}`, (t) => checkRow(t, row));

test('Redis: before the first master, a host with keys ranks above an empty one', (t) => {
  const dataWith = (hasKeys: boolean) =>
    play({
      given: { value: '', master: undefined },
      seen: { server: { ...ALONE, hasKeys } },
      ending: 'standby',
    }).reports?.data;
  t.deepEqual([true, false].map(dataWith), ['1.0', '0.0']);
});

test('Redis: D10: a read replica that takes writes serves only if koi has promoted it', (t) => {
  const stateAs = (role: Row['given']) =>
    play({ given: { ...READ_REPLICA, ...role }, seen: { server: WRITABLE }, ending: 'promoted' })
      .reports?.readReplica;
  t.deepEqual([MASTER, { master: undefined }].map(stateAs), ['serving', 'unready']);
});
