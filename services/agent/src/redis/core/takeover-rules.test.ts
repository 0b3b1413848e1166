// Tests that a takeover with Redis is quick, and that only data can stop it (T1, T2, T4, T6).
import test from 'ava';
import {
  ALONE,
  B,
  checkRow,
  ELECTED,
  FOLLOWER,
  MASTER,
  play,
  REPLICA,
  type Row,
  SEALING,
  SNAPSHOT,
  silent,
  WRITABLE,
} from './rows.fixture.ts';

const PREPARING = {
  ...MASTER,
  action: 'before-demote',
  reason: 'planned',
  timeLimit: 5_000,
} as const;
const C = { name: 'c', address: '192.0.2.3' };
const THREE = { members: [{ name: 'a', address: '192.0.2.1' }, B, C] };
const FOLLOWED_TWICE = { ...WRITABLE, replicas: [FOLLOWER, { ...FOLLOWER, address: C.address }] };
const WAIT = 'wait-for-replicas';

function behind(...hosts: readonly string[]): NonNullable<Row['effects']> {
  return { [WAIT]: { awaited: { offset: 500n, behind: hosts } } };
}

/** A master to which no new client has connected for so many seconds, and which has served nobody for `idle`. */
function closedFor(seconds: number, kind: 'silent' | 'refused', isFull = false, idle = seconds) {
  const client = { triedAt: 0, failure: { kind, why: 'why', since: -seconds * 1_000 } };
  return {
    given: MASTER,
    seen: {
      server: { ...WRITABLE, freeConnections: isFull ? 0 : 100 },
      probes: { ...SNAPSHOT.probes, client },
    },
    known: { keyAccesses: { value: 0n, since: -idle * 1_000 } },
    effects: { 'ask-peer': { peer: REPLICA } },
  };
}

const ROWS: Readonly<Record<string, Row>> = {
  'T6: a demotion does not wait again for a server that a status has found silent': {
    given: { ...MASTER, action: 'demote', reason: 'failure' },
    seen: { server: silent('mute', true) },
    known: { silentSince: -4_000 },
    steps: ['kill'],
    ending: 'ok',
  },
  'T6: nor does a stop': {
    given: { action: 'stop', reason: 'failure' },
    seen: { server: silent('mute') },
    known: { silentSince: -30_000 },
    steps: ['kill'],
    ending: 'ok',
  },
  'T6: a master that answers koi with an error stays': {
    given: MASTER,
    seen: { server: silent('error') },
    ending: 'ok',
  },
  'T6: a master that admits nobody gives way': {
    ...closedFor(10, 'silent'),
    steps: ['ask-peer'],
    ending: 'failed',
    say: /has not accepted a new client .* so b is taking over$/,
  },
  'T6: not while it gets writes': { ...closedFor(60, 'silent', false, 5), ending: 'promoted' },
  "T6: nor if it refuses only koi's password": { ...closedFor(60, 'refused'), ending: 'promoted' },
  'T6: a full master has more time': { ...closedFor(20, 'refused', true), ending: 'promoted' },
  'T6: after that time it gives way too': {
    ...closedFor(30, 'refused', true),
    steps: ['ask-peer'],
    ending: 'failed',
  },
  'T6: but not to a replica that is full itself': {
    ...closedFor(30, 'refused', true),
    effects: { 'ask-peer': { peer: silent('full') } },
    steps: ['ask-peer'],
    ending: 'promoted',
  },
  'T2: no status waits for a script on a replica': {
    seen: { server: silent('busy') },
    ending: 'live',
  },
  'T2: an election ends that script': {
    given: SEALING,
    seen: { server: silent('busy') },
    effects: { 'end-script': { seen: { server: REPLICA } } },
    steps: ['end-script'],
    ending: 'standby',
    reports: { position: '7.500' },
  },
  'T2: so does a promotion': {
    given: ELECTED,
    seen: { server: silent('busy') },
    effects: { 'end-script': { seen: { server: ALONE } }, promote: { seen: { server: WRITABLE } } },
    steps: ['end-script', 'promote'],
    ending: 'ok',
  },
  'T2: a paused replica applies its writes before it seals': {
    given: SEALING,
    seen: { server: { ...REPLICA, unapplied: 9n } },
    effects: { unpause: { seen: { server: { ...REPLICA, offset: 509n } } } },
    steps: ['unpause'],
    ending: 'standby',
    reports: { position: '7.509' },
  },
  'T2: a replica with a full disk seals without a save': {
    given: SEALING,
    seen: { server: { ...REPLICA, hasRoom: false, refusal: 'MISCONF' } },
    ending: 'standby',
    reports: { position: '7.500' },
  },
  'T2: the readers of a full server give way, and a failure of that refuses nothing': {
    given: ELECTED,
    effects: {
      promote: { seen: { server: { ...WRITABLE, freeConnections: 1 } } },
      'drop-clients': { failure: 'NOPERM' },
    },
    steps: ['promote', 'drop-clients'],
    ending: 'ok',
    say: /NOPERM/,
  },
  'T4: a standby tells the time of its takeover': {
    ending: 'standby',
    reports: { takeover: { backlog: 0, promotion: 100 } },
  },
  'T4: a switchover to a quick replica is prepared at once': {
    given: { ...PREPARING, ...THREE },
    seen: { server: FOLLOWED_TWICE, successor: 'b' },
    effects: behind('c'),
    steps: [WAIT],
    ending: 'ok',
    waits: 1,
  },
  'T4: one to a slow replica is declined': {
    given: { ...PREPARING, ...THREE },
    seen: { server: FOLLOWED_TWICE, successor: 'c' },
    effects: behind('c'),
    steps: [WAIT, WAIT, WAIT, WAIT],
    ending: 'declined',
    say: /^c needs more than 1 s/,
    waits: 4,
  },
  'T4: without a successor it is declined if all replicas are slow': {
    given: PREPARING,
    seen: { server: WRITABLE },
    effects: behind('b'),
    steps: [WAIT, WAIT, WAIT, WAIT],
    ending: 'declined',
    waits: 4,
  },
  'T4: a master that runs a script declines it': {
    given: PREPARING,
    seen: { server: silent('busy') },
    ending: 'declined',
    waits: 2,
  },
};

for (const [name, row] of Object.entries(ROWS)) test(`Redis, ${name}`, (t) => checkRow(t, row));

test('Redis, T4: clients do not wait for a replica that was slow in the preparation', (t) => {
  const seen = { server: FOLLOWED_TWICE, successor: 'b' };
  const given = { ...PREPARING, ...THREE };
  const { laggards } = play({ given, seen, effects: behind('c'), ending: 'ok' }).memory;
  const demoting = { ...given, action: 'demote' } as const;
  const { outcomes } = play({ given: demoting, seen, known: { laggards }, ending: 'ok' }).memory;
  t.like(outcomes[0]?.step, { pausesWrites: true, replicas: [B] });
  t.notRegex(JSON.stringify(outcomes[0]?.step), /"c"/);
});

test('Redis, T4: a paused replica fails a check, and its backlog has a time', (t) => {
  const server = { ...REPLICA, unapplied: 40_000_000n, hasBlockedClients: true };
  const known = { stuckOffset: { value: server.offset, since: -2_000 } };
  const { checks, takeover } = play({ seen: { server }, known, ending: 'standby' }).reports ?? {};
  t.like(
    checks?.filter(({ result }) => result !== 'passed'),
    [{ name: 'applies-writes', result: 'failed' }],
  );
  t.is(takeover?.backlog, 2_000);
  t.regex(takeover?.text ?? '', /^38\.1 MiB /);
});

test('Redis: a large transaction that is still arriving fails no check', (t) => {
  const server = { ...REPLICA, unapplied: 8_000_000n };
  const known = { stuckOffset: { value: server.offset, since: -2_000 } };
  const { checks } = play({ seen: { server }, known, ending: 'standby' }).reports ?? {};
  t.is(checks?.find(({ name }) => name === 'applies-writes')?.result, 'passed');
});
