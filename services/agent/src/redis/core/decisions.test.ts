// Tests the decisions for Redis by tables of snapshots: which steps a call takes, and how it ends.
import test from 'ava';
import {
  ALONE,
  AT_B,
  B,
  checkRow,
  ELECTED,
  EMPTY_DISK,
  FOLLOWER,
  MASTER,
  READ_REPLICA,
  REPLICA,
  RESTARTED,
  type Row,
  SEALING,
  SNAPSHOT,
  STOPPED,
  silent,
  WRITABLE,
} from './rows.fixture.ts';

const START = ['inspect-host', 'take-from-systemd', 'kill', 'inspect-disk'];
const PLANNED = { ...MASTER, action: 'demote', reason: 'planned' } as const;
const LEFT_BEHIND = {
  'wait-for-replicas': { awaited: { offset: 500n, behind: ['b'] } },
  demote: { seen: { server: ALONE } },
};

const needing = (replicas: string) => new Map([['min-replicas-to-write', replicas]]);
const WITH_B = { ...MASTER, inSync: { commits: 'off', members: ['a', 'b'], next: [] } } as const;

const lagging = (lag: number) => ({
  ...WRITABLE,
  replicas: WRITABLE.replicas.map((one) => ({ ...one, lag })),
});
const [HEARD, UNHEARD] = [lagging(1), lagging(2)];

const ROWS: Readonly<Record<string, Row>> = {
  'a master with a connected replica in sync confirms writes only while it hears a replica': {
    given: WITH_B,
    seen: { server: { ...HEARD, config: needing('0') } },
    effects: { correct: { seen: { server: { ...HEARD, config: needing('1') } } } },
    steps: ['set min-replicas-to-write'],
    ending: 'promoted',
    reports: { isSetInForce: true },
  },
  'it goes on alone once that replica has closed its connection': {
    given: WITH_B,
    seen: { server: { ...WRITABLE, replicas: [], config: needing('1') } },
    effects: { correct: { seen: { server: { ...WRITABLE, replicas: [], config: needing('0') } } } },
    steps: ['set min-replicas-to-write'],
    ending: 'promoted',
  },
  'and once the leader has taken a silent replica out of the set': {
    given: { ...MASTER, inSync: { commits: 'off', members: ['a'], next: [] } },
    seen: { server: { ...WRITABLE, config: needing('1') } },
    effects: { correct: { seen: { server: { ...WRITABLE, config: needing('0') } } } },
    steps: ['set min-replicas-to-write'],
    ending: 'promoted',
  },
  'and before maintenance, in which no status would notice that the replica has gone': {
    given: { ...WITH_B, beginsMaintenance: true },
    seen: { server: { ...WRITABLE, config: needing('1') } },
    effects: { correct: { seen: { server: { ...WRITABLE, config: needing('0') } } } },
    steps: ['set min-replicas-to-write'],
    ending: 'promoted',
  },
  'but a min-replicas-to-write from the settings stays in maintenance': {
    given: { ...WITH_B, beginsMaintenance: true },
    seen: {
      server: { ...WRITABLE, config: needing('1') },
      settings: { ...SNAPSHOT.settings, minReplicasToWrite: 1 },
    },
    ending: 'promoted',
  },
  'a master goes on if the host of its silent replica accepts a connection': {
    given: WITH_B,
    seen: { server: { ...UNHEARD, config: needing('1') } },
    effects: {
      'reach-peer': { isReached: true },
      correct: { seen: { server: { ...UNHEARD, config: needing('0') } } },
    },
    steps: ['reach-peer', 'set min-replicas-to-write'],
    ending: 'promoted',
  },
  'it needs that replica again as soon as the host is out of reach': {
    given: WITH_B,
    seen: { server: { ...UNHEARD, config: needing('0') } },
    effects: {
      'reach-peer': { isReached: false },
      correct: { seen: { server: { ...UNHEARD, config: needing('1') } } },
    },
    steps: ['reach-peer', 'set min-replicas-to-write'],
    ending: 'promoted',
  },
  'a former master needs no replica when it is promoted again': {
    given: ELECTED,
    seen: { server: { ...REPLICA, config: needing('1') } },
    effects: {
      correct: { seen: { server: { ...REPLICA, config: needing('0') } } },
      promote: { seen: { server: { ...WRITABLE, config: needing('0') } } },
    },
    steps: ['set min-replicas-to-write', 'promote'],
    ending: 'ok',
  },
  'D10: a read replica serves readers, and is no standby': {
    given: READ_REPLICA,
    ending: 'live',
    reports: { readReplica: 'serving' },
  },
  'D10: it serves nobody while its master does not answer it': {
    given: READ_REPLICA,
    seen: {
      probes: {
        ...SNAPSHOT.probes,
        logins: new Map([['b', { triedAt: 0, failure: { kind: 'silent', why: 'why', since: 0 } }]]),
      },
    },
    ending: 'live',
    reports: { readReplica: 'unready' },
  },
  'D10: nor after it has lost its data': {
    given: { ...READ_REPLICA, ...SEALING },
    seen: { server: { ...ALONE, hasKeys: false }, loaded: RESTARTED },
    ending: 'live',
    reports: { readReplica: 'unready', position: '0' },
  },
  'D10: it is a standby while it is in sync': { given: { readReplicas: ['a'] }, ending: 'standby' },
  'D10: a master reports its lag, but never that it keeps up': {
    given: { ...MASTER, readReplicas: ['b'] },
    seen: { server: WRITABLE },
    ending: 'promoted',
    reports: {
      replicas: { commits: 'off', hosts: [] },
      lags: [{ host: 'b', unflushed: 20n, unreplayed: 20n }],
      keep: '7 + a -b',
    },
  },
  'D10: a master that cannot save does not give way to it': {
    given: { ...MASTER, readReplicas: ['b'] },
    seen: { server: { ...WRITABLE, refusal: 'MISCONF' } },
    ending: 'promoted',
  },
  'a replica that follows rests': { ending: 'standby', reports: { data: '500.0', rest: 10_000 } },
  'a replica follows a master that takes writes': {
    seen: { server: ALONE },
    effects: { 'ask-peer': { peer: WRITABLE }, follow: { seen: { server: REPLICA } } },
    steps: ['ask-peer', 'follow'],
    ending: 'standby',
  },
  'a master that is not promoted yet is asked again': {
    seen: { server: ALONE },
    effects: { 'ask-peer': { peer: ALONE } },
    steps: ['ask-peer'],
    ending: 'live',
    reports: { asksStatus: true },
  },
  'an empty master with another history replaces no data': {
    seen: { server: ALONE },
    effects: { 'ask-peer': { peer: { ...WRITABLE, hasKeys: false, replicationId: 'two' } } },
    steps: ['ask-peer'],
    ending: 'live',
    say: /^has data of its own.* accept-loss: 7$/,
  },
  'an empty master that continues the history does': {
    given: { action: 'master-changed' },
    seen: { server: ALONE },
    effects: {
      'ask-peer': {
        peer: { ...WRITABLE, hasKeys: false, replicationId: 'two', formerReplicationId: 'one' },
      },
    },
    steps: ['ask-peer', 'follow'],
    ending: 'ok',
  },
  'a master that listens only on loopback is explained': {
    seen: { server: ALONE },
    effects: { 'ask-peer': { peer: silent('closed') } },
    steps: ['ask-peer'],
    ending: 'live',
    say: /check bind in \/redis.conf on b/,
  },
  'a copy reports its progress': {
    given: { inSync: { commits: 'off', members: ['b'], next: [] } },
    seen: { server: { ...REPLICA, isLinked: false, copying: { done: 5, total: 9 } } },
    ending: 'live',
    reports: {
      progress: {
        activity: 'is copying the data from b',
        bytes: { done: 5, total: 9 },
        trouble: undefined,
      },
    },
  },
  'a server that has copied a foreign one leaves it, and seals with nothing': {
    given: SEALING,
    seen: { server: { ...REPLICA, source: { ...AT_B, address: '192.0.2.9' } } },
    effects: {
      'note-origin': { seen: { hasForeignData: true } },
      follow: { seen: { server: ALONE } },
    },
    steps: ['note-origin', 'follow'],
    ending: 'standby',
    reports: { position: '0' },
  },
  'a master whose address koi does not know at the moment is not foreign': {
    given: { ...SEALING, members: [{ ...B, address: '' }] },
    ending: 'standby',
    reports: { position: '7.500' },
  },
  'nor is a former member to which koi has sent the server': {
    given: { ...SEALING, members: [{ name: 'a', address: '192.0.2.1' }] },
    seen: { lastSource: B.address },
    ending: 'standby',
    reports: { position: '7.500' },
  },
  'a replica seals with its offset': {
    given: SEALING,
    ending: 'standby',
    reports: { position: '7.500' },
  },
  'a restarted server seals with less for a minute': {
    given: SEALING,
    seen: { server: ALONE, loaded: RESTARTED },
    ending: 'standby',
    reports: { data: '0.500.0', position: '0.500.0' },
  },
  'after that minute it seals with its offset': {
    given: SEALING,
    seen: { server: ALONE, loaded: { ...RESTARTED, age: 61_000, isFromAof: true } },
    ending: 'standby',
    reports: { data: `0.${2n ** 60n}.0`, position: '7.500' },
  },
  'a server that has lost its disk seals with nothing': {
    given: SEALING,
    seen: { server: { ...ALONE, hasKeys: false }, loaded: RESTARTED },
    ending: 'standby',
    reports: { position: '0' },
  },
  'a master reports who keeps up': {
    given: { ...MASTER, value: '6 . b' },
    seen: { server: WRITABLE },
    ending: 'promoted',
    reports: {
      keep: '7 + a b',
      replicas: { commits: 'off', hosts: ['b'] },
      lags: [{ host: 'b', unflushed: 20n, unreplayed: 20n }],
    },
  },
  'a replica that is 4 s behind does not': {
    given: MASTER,
    seen: { server: { ...WRITABLE, replicas: [{ ...FOLLOWER, lag: 4 }] } },
    ending: 'promoted',
    reports: { keep: '7 + a -b', replicas: { commits: 'off', hosts: [] } },
  },
  'a full disk is found by a save': {
    seen: { server: { ...REPLICA, hasRoom: false } },
    steps: ['save'],
    ending: 'standby',
  },
  'an empty server is not made to save': {
    seen: { server: { ...REPLICA, hasRoom: false, hasKeys: false } },
    ending: 'standby',
  },
  'a setting that cannot be put back is tried once': {
    seen: { server: { ...REPLICA, config: new Map([['replica-read-only', 'no']]) } },
    effects: { correct: { failure: 'NOPERM' } },
    steps: ['set replica-read-only'],
    ending: 'standby',
  },
  'a replica that was writable copies the master again': {
    seen: {
      server: {
        ...REPLICA,
        isWritableReplica: true,
        config: new Map([['replica-read-only', 'no']]),
      },
    },
    effects: {
      'note-origin': { seen: { mayHaveOwnWrites: true } },
      correct: { seen: { server: REPLICA } },
      'drop-history': { seen: { server: ALONE, mayHaveOwnWrites: false, hasForeignData: true } },
      'ask-peer': { peer: WRITABLE },
      follow: { seen: { server: { ...REPLICA, isLinked: false } } },
    },
    steps: ['note-origin', 'set replica-read-only', 'drop-history', 'ask-peer', 'follow'],
    ending: 'standby',
  },
  'it keeps its data while there is no master to copy': {
    given: SEALING,
    seen: { mayHaveOwnWrites: true },
    ending: 'standby',
    reports: { position: '7.500' },
  },
  'a demoted server that still takes writes is stopped': {
    given: PLANNED,
    seen: { server: WRITABLE },
    effects: {
      demote: { seen: { server: { ...ALONE, isWritableReplica: true, config: undefined } } },
    },
    steps: ['wait-for-replicas', 'demote', 'stop'],
    ending: 'ok',
  },
  'a server that has ended has failed': {
    seen: { server: { ...STOPPED, hasEnded: true } },
    ending: 'failed',
  },
  'a master that refuses only koi stays': {
    given: MASTER,
    seen: { server: silent('full') },
    ending: 'ok',
  },
  'a stalled server has 4 s': {
    given: MASTER,
    seen: { server: silent('mute', true) },
    ending: 'failed',
    waits: 4,
  },
  'a long command has 30 s': {
    given: MASTER,
    seen: { server: silent('mute') },
    ending: 'failed',
    waits: 30,
  },
  'a long script is ended after 30 s': {
    given: MASTER,
    seen: { server: silent('busy') },
    effects: { 'end-script': { seen: { server: WRITABLE } } },
    steps: ['end-script'],
    ending: 'promoted',
    waits: 30,
  },
  'a host with all writes is promoted': {
    given: ELECTED,
    seen: { needed: { data: '7.500', host: 'b' } },
    effects: { promote: { seen: { server: WRITABLE } } },
    steps: ['promote'],
    ending: 'ok',
    reports: { keep: '8 + a b' },
  },
  'a host that lacks one declines': {
    given: ELECTED,
    seen: { needed: { data: '7.501', host: 'b' } },
    ending: 'declined',
    say: /all the writes from b$/,
  },
  'a planned demotion demands writes that a replica lacks': {
    given: PLANNED,
    seen: { server: WRITABLE },
    effects: LEFT_BEHIND,
    steps: ['wait-for-replicas', 'demote'],
    ending: 'ok',
    reports: { position: '7.500' },
  },
  'one after a failure does not': {
    given: { ...PLANNED, reason: 'failure' },
    seen: { server: WRITABLE },
    effects: LEFT_BEHIND,
    steps: ['wait-for-replicas', 'demote'],
    ending: 'ok',
    reports: {},
  },
  'a server that hangs is killed for a demotion': {
    given: { ...PLANNED, reason: 'failure' },
    seen: { server: silent('mute') },
    steps: ['kill'],
    ending: 'ok',
    waits: 2,
  },
  'one that refuses koi is stopped in order': {
    given: PLANNED,
    seen: { server: silent('denied') },
    steps: ['stop'],
    ending: 'ok',
  },
  'a stop saves the data': { given: { action: 'stop' }, steps: ['stop'], ending: 'ok' },
  'a stop saves nothing if that fails and others have the data': {
    given: { action: 'stop' },
    seen: { server: { ...REPLICA, refusal: 'MISCONF' } },
    steps: ['kill'],
    ending: 'ok',
  },
  'a stray file keeps a server from starting empty': {
    given: { action: 'start', master: undefined },
    seen: { server: STOPPED },
    effects: { 'inspect-disk': { disk: { ...EMPTY_DISK, unusedFile: '/other.rdb' } } },
    steps: START,
    ending: 'failed',
    say: /^\/other.rdb contains data/,
  },
  'not if there is a master to copy': {
    given: { action: 'start' },
    seen: { server: STOPPED },
    effects: {
      'inspect-disk': { disk: { ...EMPTY_DISK, unusedFile: '/other.rdb' } },
      'start-server': { seen: { server: ALONE } },
    },
    steps: [...START, 'start-server'],
    ending: 'ok',
  },
};

for (const [name, row] of Object.entries(ROWS)) test(name, (t) => checkRow(t, row));
