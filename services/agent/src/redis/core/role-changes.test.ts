// Tests by tables the promotions, switchovers and demotions of Redis in which something goes wrong.
import test from 'ava';
import { REDIS_DECISIONS } from './decisions.ts';
import {
  ALONE,
  B,
  checkRow,
  ELECTED,
  FOLLOWER,
  INVOCATION,
  MASTER,
  play,
  type Row,
  SNAPSHOT,
  STOPPED,
  silent,
  WRITABLE,
} from './rows.fixture.ts';
import type { RedisServer } from './snapshot.ts';

const PREPARE = { ...MASTER, action: 'before-demote' } as const;
const DEMOTE = { ...MASTER, action: 'demote', reason: 'planned' } as const;
const BUSY = { server: silent('busy') };
const UNKILLABLE = { 'end-script': { failure: 'UNKILLABLE' } };

const ROWS: Readonly<Record<string, Row>> = {
  'T2: a promotion waits 2 s for the end of a script that it has killed': {
    given: ELECTED,
    seen: BUSY,
    steps: ['end-script'],
    ending: 'declined',
    waits: 2,
  },
  'T2: a promotion declines at once if a script cannot be killed': {
    given: ELECTED,
    seen: BUSY,
    effects: UNKILLABLE,
    steps: ['end-script'],
    ending: 'declined',
  },
  'a master whose script cannot be killed fails without a further wait': {
    given: MASTER,
    seen: BUSY,
    effects: UNKILLABLE,
    steps: ['end-script'],
    ending: 'failed',
    waits: 30,
  },
  'D4: no offset proves that a host has the data that another one has loaded from its disk': {
    given: ELECTED,
    seen: { needed: { data: '0.400.1', host: 'b' } },
    ending: 'declined',
    say: /all the writes from b$/,
  },
  'A11: a promotion that has changed nothing declines': {
    given: ELECTED,
    effects: { promote: { failure: 'no lease', isHarmless: true } },
    steps: ['promote'],
    ending: 'declined',
  },
  'A11: a promotion that has broken off fails, even if the server takes writes': {
    given: ELECTED,
    effects: { promote: { failure: 'timeout', seen: { server: WRITABLE } } },
    steps: ['promote'],
    ending: 'failed',
  },
  'a server that is silent after its promotion fails after 5 s': {
    given: ELECTED,
    effects: { promote: { seen: { server: silent('mute') } } },
    steps: ['promote'],
    ending: 'failed',
    waits: 5,
  },
  'a server that is still a replica after its promotion fails at once': {
    given: ELECTED,
    steps: ['promote'],
    ending: 'failed',
  },
  'a master that only refuses koi does not decline a switchover': {
    given: PREPARE,
    seen: { server: silent('denied') },
    ending: 'failed',
  },
  'the preparation of a switchover fails with its wait for the replicas': {
    given: PREPARE,
    seen: { server: WRITABLE },
    effects: { 'wait-for-replicas': { failure: 'timeout' } },
    steps: ['wait-for-replicas'],
    ending: 'failed',
  },
  'a planned demotion gives a long command its full time before the kill': {
    given: DEMOTE,
    seen: { server: silent('mute') },
    known: { silentSince: -10_000 },
    steps: ['kill'],
    ending: 'ok',
    waits: 15,
  },
  'T6: a planned demotion counts the time for which a process has stood still': {
    given: DEMOTE,
    seen: { server: silent('mute', true) },
    known: { silentSince: -10_000 },
    steps: ['kill'],
    ending: 'ok',
    waits: 5,
  },
  'a demotion continues after a failed wait for the replicas, and demands no position': {
    given: DEMOTE,
    seen: { server: WRITABLE },
    effects: { 'wait-for-replicas': { failure: 'timeout' }, demote: { seen: { server: ALONE } } },
    steps: ['wait-for-replicas', 'demote'],
    ending: 'ok',
    say: /^timeout$/,
    reports: {},
  },
  'a demotion fails if the server survives its kill': {
    given: DEMOTE,
    seen: BUSY,
    effects: { 'stop-server': { failure: 'it still runs' } },
    steps: ['kill'],
    ending: 'failed',
  },
};

for (const [name, row] of Object.entries(ROWS)) test(`Redis: ${name}`, (t) => checkRow(t, row));

const C = { name: 'c', address: '192.0.2.3' };
const THREE_HOSTS = { members: [...INVOCATION.members, C] };

/** Returns the replicas for which a call waits. */
function awaitedIn(row: Omit<Row, 'ending'>) {
  const { outcomes } = play({ ...row, ending: 'ok' }).memory;
  return outcomes.flatMap(({ step }) => (step.kind === 'wait-for-replicas' ? step.replicas : []));
}

for (const [title, hosts, at, awaited] of [
  ['leaves out a replica that has just been slow', ['c'], -60_000, [B]],
  ['waits for a replica that was slow over a minute ago', ['c'], -60_001, [B, C]],
  ['waits for all replicas if all were slow', ['b', 'c'], 0, [B, C]],
] as const) {
  test(`Redis: T4: a demotion ${title}`, (t) => {
    const server = { ...WRITABLE, replicas: [FOLLOWER, { ...FOLLOWER, address: C.address }] };
    const given = { ...DEMOTE, ...THREE_HOSTS };
    t.deepEqual(
      awaitedIn({ given, seen: { server }, known: { laggards: { hosts, at } } }),
      awaited,
    );
  });
}

test('Redis: T4: a switchover waits for a successor that does not follow, unless it is the master', (t) => {
  const awaitedFor = (successor: string) =>
    awaitedIn({ given: { ...PREPARE, ...THREE_HOSTS }, seen: { server: WRITABLE, successor } });
  t.deepEqual(['c', 'a'].map(awaitedFor), [[B, C], [B]]);
});

test('Redis: A11: once its promotion has begun, a server may take writes unless it is a replica or down', (t) => {
  const promotion = { epoch: INVOCATION.epoch, passedOver: [] };
  const may = (server: RedisServer) =>
    REDIS_DECISIONS.mayTakeWrites({ ...SNAPSHOT, server, promotion }, INVOCATION);
  t.deepEqual([WRITABLE, silent('mute'), ALONE, STOPPED].map(may), [true, true, false, false]);
});
