// Tests by tables what Redis's data count for after a restart, and how a lone master prepares for one.
import test from 'ava';
import type { Invocation } from '../../core/facts/invocation.ts';
import {
  ALONE,
  checkRow,
  ELECTED,
  MASTER,
  ONLY_B,
  REPLICA,
  RESTARTED,
  type Row,
  SEALING,
  silent,
  WRITABLE,
} from './rows.fixture.ts';
import type { RedisSnapshot } from './snapshot.ts';
import type { Peer } from './step.ts';

const ONLY_A = { commits: 'off', members: ['a'], next: [] } as const;
const POINT = { time: 100, aofPosition: undefined };
const LONE_MASTER = { ...MASTER, inSync: ONLY_A, value: '7 + a -b' };
const LONE_SERVER = { ...WRITABLE, replicas: [] };

/** a was alone from second 100 on, and has restarted with a dump from before, or from after. */
const WAS_ALONE = { ...SEALING, inSync: ONLY_A, value: '7 + a -b -:100' };
const OLD = { server: ALONE, loaded: { ...RESTARTED, point: { ...POINT, time: 99 } } };
const NEW = { server: ALONE, loaded: { ...RESTARTED, point: POINT } };
const OLD_AOF = {
  server: { ...ALONE, replicationId: 'two', offset: 1n },
  loaded: { ...OLD.loaded, isFromAof: true },
};
const EMPTY = { ...OLD, server: { ...ALONE, replicationId: 'two', offset: 0n, hasKeys: false } };
const AHEAD = { ...ALONE, offset: 501n };
const CUT_OFF = { server: ALONE, unreachedMaster: { epoch: 7, age: 0 } };
const SUCCESSOR = { ...WRITABLE, replicationId: 'two', formerReplicationId: 'one' };
const NOTED = { promotion: { epoch: 8, passedOver: [{ host: 'b', offset: 400n }] } };

/** b gives this answer, and a seals with this position. */
function sealing(seen: Partial<RedisSnapshot>, peer: Peer, position: string, value?: string): Row {
  return {
    given: { ...WAS_ALONE, ...(value && { value }) },
    seen,
    effects: { 'ask-peers': { peers: new Map([['b', peer]]) } },
    steps: ['ask-peers'],
    ending: 'standby',
    reports: { position },
  };
}

function elected(peer: Peer, given: Partial<Invocation> = {}): Omit<Row, 'ending'> {
  return {
    given: { ...ELECTED, inSync: ONLY_A, ...given },
    seen: OLD,
    effects: {
      'ask-peers': { peers: new Map([['b', peer]]) },
      promote: { seen: { server: LONE_SERVER, loaded: undefined } },
    },
  };
}

/** a has a log. b has not followed it, and has a higher offset from an earlier count. */
function countedAnew(members: readonly string[]): Omit<Row, 'ending'> {
  const given = { inSync: { ...ONLY_A, members }, value: '6 + a -b' };
  return {
    ...elected({ ...AHEAD, replicationId: 'two' }, given),
    seen: { server: ALONE, loaded: { ...RESTARTED, point: { ...POINT, aofPosition: '2.90' } } },
  };
}

const ROWS: Readonly<Record<string, Row>> = {
  'with a log, the last master has more than a host in sync that has not followed it': {
    ...countedAnew(['a', 'b']),
    steps: ['ask-peers', 'promote'],
    ending: 'ok',
  },
  'it still compares its offset with that of a host out of sync': {
    ...countedAnew(['a']),
    steps: ['ask-peers'],
    ending: 'declined',
  },
  'a master that is left alone stores the point, and saves': {
    given: LONE_MASTER,
    seen: { server: LONE_SERVER },
    effects: { 'find-point': { point: POINT } },
    steps: ['find-point', 'save'],
    ending: 'promoted',
    reports: { keep: '7 + a -b -:100' },
  },
  'with a log it needs no dump': {
    given: LONE_MASTER,
    seen: { server: LONE_SERVER },
    effects: { 'find-point': { point: { ...POINT, aofPosition: '2.90' } } },
    steps: ['find-point'],
    ending: 'promoted',
    reports: { keep: '7 + a -b -:100/2.90' },
  },
  'it does that once': {
    given: { ...LONE_MASTER, value: WAS_ALONE.value },
    seen: { server: LONE_SERVER },
    ending: 'promoted',
  },
  'it waits for a dump that is under way': {
    given: LONE_MASTER,
    seen: { server: { ...LONE_SERVER, isSaving: true } },
    ending: 'promoted',
  },
  'a standby that is back ends the notes about it': {
    given: { ...LONE_MASTER, value: '7 + a -b -b:5 -:100' },
    seen: { server: WRITABLE },
    ending: 'promoted',
    reports: { keep: '7 + a b' },
  },
  'an old dump does not count if a host that fell behind has more': {
    ...sealing(OLD, AHEAD, '0'),
    say: /older data than b has\. .*run koi-admin promote --accept-loss$/,
  },
  'the offsets show that without a point, too': sealing(OLD, AHEAD, '0', '7 + a -b'),
  'and for a dump from before the first replica': sealing(
    { ...OLD, server: { ...OLD_AOF.server, offset: 0n } },
    AHEAD,
    '0',
    '7 + a -b',
  ),
  'and after a failover': sealing(OLD, { ...AHEAD, replicationId: 'two' }, '0', '7 + a -b'),
  'an old dump counts if that host has no more': sealing(OLD, ALONE, '0.500.1'),
  'or if it is empty': sealing(OLD, { ...AHEAD, hasKeys: false }, '0.500.1'),
  'an old dump waits for a host that does not answer': {
    ...sealing({ ...OLD, loaded: { ...OLD.loaded, age: 61_000 } }, silent('mute'), '0'),
    say: /from before b fell behind\. Bring b back/,
  },
  'a new dump does not': sealing(NEW, silent('mute'), '0.500.1'),
  'a new dump needs no offset': sealing({ ...NEW, server: OLD_AOF.server }, AHEAD, '0.1.1'),
  'an old log does not count': sealing(OLD_AOF, ALONE, '0'),
  'nor does a server that saves nothing': sealing(
    EMPTY,
    { ...ALONE, wasLinked: true },
    '0',
    '7 . a -b -:100',
  ),
  'that one waits for a host that may be cut off': sealing(
    EMPTY,
    silent('mute'),
    '0',
    '7 . a -b -:100',
  ),
  'but only for a minute': sealing(
    { ...EMPTY, loaded: { ...OLD.loaded, age: 61_000 } },
    silent('mute'),
    '7.0',
    '7 . a -b -:100',
  ),
  'and not for a server that has ended': sealing(
    EMPTY,
    silent('closed'),
    '0.0.1',
    '7 . a -b -:100',
  ),
  'old data get no new dump at a stop': {
    given: { ...WAS_ALONE, action: 'stop' },
    seen: OLD,
    steps: ['kill'],
    ending: 'ok',
  },
  'nor a new log': sealing(
    { ...OLD, wantsAof: true, server: { ...ALONE, config: new Map([['appendonly', 'no']]) } },
    AHEAD,
    '0',
  ),
  'a restarted server declines if any host has more': {
    ...elected(AHEAD),
    steps: ['ask-peers'],
    ending: 'declined',
    say: /older data than b has/,
  },
  'unless the loss is accepted': {
    ...elected(AHEAD),
    seen: { ...OLD, needed: { data: '0', host: 'a' } },
    steps: ['promote'],
    ending: 'ok',
    reports: { keep: '8 + a -b' },
  },
  'it stores which host it could not ask': {
    ...elected(silent('mute')),
    steps: ['ask-peers', 'promote'],
    ending: 'ok',
    reports: { keep: '8 + a -b -b:500' },
  },
  'A6: a status stores that host if the result of the promotion is lost': {
    given: { ...MASTER, epoch: 8, value: '7 + b a' },
    seen: { ...NOTED, server: LONE_SERVER },
    ending: 'promoted',
    reports: { keep: '8 + a -b -b:400' },
  },
  'and so does the next promotion, once': {
    ...elected(silent('mute'), { epoch: 9 }),
    seen: { ...OLD, ...NOTED },
    steps: ['ask-peers', 'promote'],
    ending: 'ok',
    reports: { keep: '9 + a -b -b:400' },
  },
  'the note ends with the first value of its epoch': {
    given: { ...MASTER, epoch: 8, value: '8 + a b' },
    seen: { ...NOTED, server: LONE_SERVER },
    ending: 'promoted',
    reports: { keep: '8 + a -b' },
  },
  'that host keeps its data if it has more': {
    given: { inSync: ONLY_B, value: '7 + b -a -a:499' },
    seen: { server: ALONE },
    effects: { 'ask-peer': { peer: WRITABLE } },
    steps: ['ask-peer'],
    ending: 'live',
    say: /^has data of its own.* promote a --accept-loss.* accept-loss: 7$/,
  },
  'and follows if it has not': {
    given: { inSync: ONLY_B, value: '7 + b -a -a:500' },
    seen: { server: ALONE },
    effects: { 'ask-peer': { peer: WRITABLE }, follow: { seen: { server: REPLICA } } },
    steps: ['ask-peer', 'follow'],
    ending: 'standby',
  },
  "a host that is not in sync waits for the new master's value": {
    given: { inSync: ONLY_B, value: '6 + a b' },
    seen: { server: ALONE },
    effects: { 'ask-peer': { peer: WRITABLE } },
    steps: ['ask-peer'],
    ending: 'live',
  },
  'a host that was cut off waits for news before it copies its old master': {
    seen: { server: ALONE, unreachedMaster: { epoch: 7, age: 9_000 } },
    effects: { 'ask-peer': { peer: { ...WRITABLE, replicationId: 'two' } } },
    steps: ['ask-peer'],
    ending: 'live',
  },
  'but it continues the same stream at once': {
    seen: CUT_OFF,
    effects: { 'ask-peer': { peer: WRITABLE }, follow: { seen: { server: REPLICA } } },
    steps: ['ask-peer', 'follow'],
    ending: 'standby',
  },
  'and follows a new master that has all of its stream': {
    seen: CUT_OFF,
    effects: {
      'ask-peer': { peer: { ...SUCCESSOR, formerEnd: 501n } },
      follow: { seen: { server: REPLICA } },
    },
    steps: ['ask-peer', 'follow'],
    ending: 'standby',
  },
  'but not one that lacks a byte of it': {
    seen: CUT_OFF,
    effects: { 'ask-peer': { peer: { ...SUCCESSOR, formerEnd: 500n } } },
    steps: ['ask-peer'],
    ending: 'live',
  },
  'a restarted server gives a host that is cut off the time to stop following': {
    ...sealing(OLD, silent('mute'), '', '7 + a -b'),
    ending: 'live',
    say: /is waiting up to 20 s for b/,
    reports: {},
  },
  'and then continues': sealing(
    { ...OLD, loaded: { ...OLD.loaded, age: 21_000 } },
    silent('mute'),
    '0.500.1',
    '7 + a -b',
  ),
  'a replica leaves a master that it cannot reach': {
    seen: { server: { ...REPLICA, unheardFor: 12 } },
    effects: {
      'reach-peer': { isReached: false },
      follow: { seen: { server: ALONE } },
      'ask-peer': { peer: silent('mute') },
    },
    steps: ['reach-peer', 'follow', 'ask-peer', 'note-silence'],
    ending: 'live',
  },
  'but not one that prepares its copy, or runs a long command': {
    seen: { server: { ...REPLICA, isLinked: false, unheardFor: 30 } },
    effects: { 'reach-peer': { isReached: true } },
    steps: ['reach-peer'],
    ending: 'standby',
  },
  'the dump that a copy has left does not count if the servers save nothing': sealing(
    EMPTY,
    ALONE,
    '0.0.1',
    '7 . a -b -:100',
  ),
  'nor does it keep a late host from following': {
    given: { inSync: ONLY_B, value: '7 . b -a -a:-1' },
    seen: { server: ALONE, loaded: RESTARTED },
    effects: { 'ask-peer': { peer: WRITABLE } },
    steps: ['ask-peer', 'follow'],
    ending: 'live',
  },
  "the last master's point says nothing about another host's dump, so that host saves at a stop": {
    given: { action: 'stop', inSync: ONLY_B, value: '7 + b -a -:100' },
    seen: OLD,
    steps: ['stop'],
    ending: 'ok',
  },
  'an empty server has less than a host with keys, even at the same offset': sealing(
    EMPTY,
    { ...ALONE, offset: 0n, hasUnsavedWrites: true },
    '0',
    '7 . a -b',
  ),
  'a server that has loaded its log has no offset to store for a host that it could not ask': {
    ...elected(silent('mute')),
    seen: OLD_AOF,
    steps: ['ask-peers', 'promote'],
    ending: 'ok',
    reports: { keep: '8 + a -b' },
  },
  'a server that has started empty writes no dump at a stop': {
    given: { action: 'stop' },
    seen: EMPTY,
    steps: ['kill'],
    ending: 'ok',
  },
  'a server that clients have emptied writes its dump at a stop': {
    given: { action: 'stop' },
    seen: { server: EMPTY.server },
    steps: ['stop'],
    ending: 'ok',
  },
};

for (const [name, row] of Object.entries(ROWS)) test(name, (t) => checkRow(t, row));
