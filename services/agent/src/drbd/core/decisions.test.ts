// Tests the rules of the agent `drbd` by a table of calls.
import { JUST_CREATED } from '@koi/lib/services/drbd-volume';
import test from 'ava';
import type { Invocation } from '../../core/facts/invocation.ts';
import { ON_A } from '../../core/synchronous/snapshots.fixture.ts';
import { DRBD_DECISIONS } from './decisions.ts';
import { type DeviceState, NO_BASE } from './device-state.ts';
import { type Invitation, invitationText } from './invitation.ts';
import type { DrbdMemory, DrbdSnapshot, StampFacts } from './snapshot.ts';

const B = { name: 'b', address: '192.0.2.2', epoch: 5 };
const INVITATION: Invitation = {
  epoch: 5,
  current: 'X',
  base: NO_BASE,
  count: 7,
  block: 9,
  owners: [],
  ranges: [],
};
const GIT = { table: 'passwd', name: 'git', number: 104 } as const;
const RANGE = { table: 'passwd', from: 1_000, to: 1_450, digest: 'abc' } as const;
const PAIRED: DeviceState = {
  connection: 'Connected',
  role: 'Primary',
  peerRole: 'Secondary',
  disk: 'UpToDate',
  peerDisk: 'UpToDate',
  isFrozen: false,
  differingBytes: 0,
  compared: undefined,
};
const STAMP: StampFacts = {
  last: { epoch: 5, count: 50 },
  readPendingFor: 0,
  block: 9,
  isWriting: false,
  failure: undefined,
};
const SERVING: DrbdSnapshot = {
  volume: {
    volume: 'id',
    device: '/dev/vg0/app',
    directory: '/app',
    hosts: ['a', 'b'],
    port: 7_788,
    minor: 0,
  },
  isStarted: true,
  refusal: undefined,
  device: PAIRED,
  generation: { current: 'X', base: NO_BASE },
  isMounted: true,
  mayWriteAlone: false,
  isCutOff: false,
  stamp: STAMP,
  marks: [],
  failedAt: '',
  link: '',
  connectsAs: 'X',
  connectsTo: 'b',
  surveyed: { owners: [], ranges: [] },
  strangers: [],
  differingRanges: [],
  hasPassword: true,
  volumeBytes: 1_000,
  hasDeviceGrown: false,
  hasVolumeGrown: false,
  fileSystemErrors: 0,
  countsUsage: false,
  successor: '',
};

type Given = Partial<Invocation>;
type Seen = Partial<DrbdSnapshot>;

const setOf = (members: string, next = ''): Given => ({
  inSync: { commits: 'available', members: [...members], next: [...next] },
});
const inviting = (terms: Partial<Invitation>): Given => ({
  value: invitationText({ ...INVITATION, ...terms }),
});
const device = (state: Partial<DeviceState>): Seen => ({ device: { ...PAIRED, ...state } });
const stamp = (facts: Partial<StampFacts>): Seen => ({ stamp: { ...STAMP, ...facts } });
const secondary = (state: Partial<DeviceState> = {}): Seen => ({
  ...device({ role: 'Secondary', peerRole: 'Primary', ...state }),
  isMounted: false,
});

const APART = { connection: 'StandAlone', peerRole: 'Unknown', peerDisk: 'DUnknown' };
const WAITING = { ...APART, connection: 'WFConnection' };
const ALONE = { generation: { current: 'Y', base: 'X' } };
const BOOTED = secondary({ ...APART, disk: 'Consistent' });
const UNCOMPARED: Seen = { marks: ['unverified', 'was-standby'] };
const FAILED_AT = '2027-01-08 03:00:00.250 UTC';
/** The disk has failed, and works again. */
const BACK: Seen = { ...BOOTED, marks: ['stale', 'unverified'], failedAt: FAILED_AT };
const GROWING: Seen = { ...secondary({ ...APART, disk: 'Inconsistent' }), marks: ['only-growing'] };
const SEALING: Given = { isPromoted: false, isSealing: true };
const ON_STANDBY: Given = { isPromoted: false, master: B };
/** b has gone on alone from the stamp 50. */
const LEFT: Given = {
  ...ON_STANDBY,
  ...setOf('b'),
  ...inviting({ ...ALONE.generation, count: 50 }),
};
const PROMOTE: Given = { action: 'promote' };
const PREPARE: Given = { action: 'before-demote' };
const needing = (offset: bigint): Given => ({
  ...PROMOTE,
  needed: { host: 'b', position: { history: 5, offset }, isLast: false },
});

/** Plays a call. Only becoming primary and mounting change what the agent sees. */
function play(given: Given, seen: Seen, before: Partial<DrbdMemory> = {}, failing = '') {
  const usual: Given = {
    action: 'status',
    epoch: 5,
    isPromoted: true,
    master: undefined,
    isKept: true,
  };
  const members = [{ name: 'a', address: '192.0.2.1' }, B];
  const invocation = { ...ON_A, ...usual, members, ...setOf('ab'), ...inviting({}), ...given };
  let snapshot = { ...SERVING, ...seen };
  let memory: DrbdMemory = { attempts: {}, ...before, startedAt: 60_000, outcomes: [] };
  for (let now = 60_000; now < 200_000;) {
    const { move, ...decision } = DRBD_DECISIONS.decide(snapshot, invocation, memory, now);
    memory = decision.memory;
    if (move.kind === 'wait') now += 500;
    if (move.kind === 'step') {
      const fails = move.step.kind === failing;
      memory = DRBD_DECISIONS.withOutcome(memory, {
        ...move,
        ...(fails && { failure: 'it fails' }),
      });
      if (move.step.kind === 'become-primary' && !fails) snapshot = { ...snapshot, device: PAIRED };
      if (move.step.kind === 'mount' && !fails) snapshot = { ...snapshot, isMounted: true };
    }
    if (move.kind !== 'end') continue;
    const { checks = [], ...reports } = move.reports ?? {};
    const failed = checks.filter(({ result }) => result !== 'passed').map(({ name }) => name);
    const all = [...new Set(memory.outcomes.map(({ step }) => step.kind))];
    const steps = all.filter((kind) => kind !== 'note-rest').join();
    const said = checks.map(({ text }) => text).join();
    const isForced = memory.outcomes.some(({ step }) => 'isForced' in step && step.isForced);
    const standbys = reports.replicas?.hosts.join();
    return {
      ...reports,
      ending: move.ending,
      steps,
      standbys,
      failed: failed.join(),
      said,
      isForced,
      isNoted: all.includes('note-rest'),
    };
  }
  throw new Error('the call does not end');
}

type Row = readonly [Given, Seen, object, Partial<DrbdMemory>?, string?];

const ROWS: Readonly<Record<string, Row>> = {
  'it starts and attaches': [{ action: 'start' }, { device: undefined }, { steps: 'start,attach' }],
  'a start without a disk succeeds': [
    { action: 'start' },
    { device: undefined },
    { ending: 'ok' },
    {},
    'attach',
  ],
  'it stops': [{ action: 'stop' }, {}, { steps: 'take-down', ending: 'ok' }],
  'a failed stop is reported': [{ action: 'stop' }, {}, { ending: 'failed' }, {}, 'take-down'],
  'a stopped one does nothing': [
    ON_STANDBY,
    { isStarted: false, device: undefined },
    { ending: 'stopped', steps: '' },
  ],
  'a primary by hand is reported': [ON_STANDBY, {}, { ending: 'promoted', steps: '' }],
  'a third host has no data, and says what to do': [
    { ...ON_STANDBY, host: 'c', isSealing: true },
    { device: undefined },
    { ending: 'live', steps: '', position: '0', failed: 'volume' },
  ],
  'V9: a mount point with files is refused': [
    ON_STANDBY,
    { device: undefined, refusal: 'it has files' },
    { ending: 'live', steps: '', failed: 'volume' },
  ],

  'a paired host takes over without leaving its peer': [
    PROMOTE,
    secondary({ peerRole: 'Secondary' }),
    { steps: 'become-primary,mount', ending: 'ok' },
  ],
  'V2: otherwise it waits for the electors, and declines without them': [
    PROMOTE,
    secondary(),
    { steps: 'disconnect,stall', ending: 'declined' },
  ],
  'V2: with their permission it writes alone': [
    PROMOTE,
    { ...BOOTED, mayWriteAlone: true },
    { steps: 'become-primary,mount', ending: 'ok' },
  ],
  'a failed mount fails the promotion': [
    PROMOTE,
    { isMounted: false },
    { ending: 'failed' },
    {},
    'mount',
  ],
  'V3: a stale disk declines': [
    PROMOTE,
    { ...BOOTED, marks: ['stale'] },
    { ending: 'declined', steps: '' },
  ],
  'an unfinished copy declines': [
    PROMOTE,
    secondary({ disk: 'Inconsistent' }),
    { ending: 'declined', steps: '' },
  ],
  'D4: a disk that lacks two stamps declines': [
    needing(52n),
    BOOTED,
    { ending: 'declined', steps: '' },
  ],
  'D4: one stamp may have been on its way': [
    needing(51n),
    { ...BOOTED, mayWriteAlone: true },
    { ending: 'ok' },
  ],

  'a master reports its paired standby': [
    {},
    {},
    {
      ending: 'promoted',
      steps: 'raise-stamp',
      standbys: 'b',
      isSetInForce: true,
      durable: '5.50',
    },
  ],
  'D2: it confirms no larger set without the standby': [
    setOf('a', 'ab'),
    device(WAITING),
    { standbys: '', isSetInForce: false },
  ],
  'V5: a new generation ends the old terms, and the stamp rests': [
    setOf('a'),
    { ...ALONE, ...device(WAITING) },
    {
      steps: 'disconnect',
      keep: invitationText({ ...INVITATION, ...ALONE.generation, count: 50 }),
    },
  ],
  'V5: the master does not connect before the cluster has the invitation': [
    { ...inviting(ALONE.generation), isKept: false },
    { ...ALONE, ...device(APART) },
    { steps: '' },
  ],
  'V5: then it connects': [
    inviting(ALONE.generation),
    { ...ALONE, ...device(APART) },
    { steps: 'connect,raise-stamp' },
  ],
  'V5: the standby joins only when the invitation is withdrawn': [
    inviting({ base: 'W' }),
    {},
    { standbys: '', keep: invitationText(INVITATION) },
  ],
  'V4: a stamp that has moved is found again': [
    {},
    stamp({ block: undefined }),
    { steps: 'find-stamp' },
  ],
  'V6: disks that differ are parted': [
    {},
    device({ differingBytes: 4_096 }),
    { standbys: '', steps: 'disconnect,raise-stamp' },
  ],
  'V3: a master without its disk fails': [{}, device({ disk: 'Diskless' }), { ending: 'failed' }],
  'so does one whose disk hangs': [{}, stamp({ readPendingFor: 31_000 }), { ending: 'failed' }],
  'so does one that was unmounted': [{}, { isMounted: false }, { ending: 'failed' }],
  'frozen writes are reported': [
    {},
    device({ ...WAITING, isFrozen: true }),
    { steps: '', failed: 'disk-takes-writes' },
    { frozenSince: 0 },
  ],
  'a full volume is reported under a name that moves no role': [
    {},
    { volumeRoom: { level: 'full', directory: '/srv', lacks: 'unknown' } },
    { ending: 'promoted', failed: 'volume-has-room' },
  ],
  'a full disk under its notes is reported, and the master stays': [
    {},
    { notesRoom: { level: 'full', directory: '/var', lacks: 'unknown' } },
    { ending: 'promoted', failed: 'disk-has-room' },
  ],
  'a handler that has failed is called again': [
    setOf('a'),
    device({ ...WAITING, isFrozen: true }),
    { steps: 'disconnect' },
    { frozenSince: 0 },
  ],
  'the volume and its file system grow': [
    {},
    { hasDeviceGrown: true, hasVolumeGrown: true },
    { steps: 'raise-stamp,grow-volume,grow-file-system' },
  ],

  'V7: a shutdown only thaws the file system': [
    PREPARE,
    device(APART),
    { ending: 'ok', steps: 'thaw' },
  ],
  'a switchover proves the link': [
    PREPARE,
    { successor: 'b' },
    { ending: 'ok', steps: 'thaw,raise-stamp' },
  ],
  'and is declined without it': [
    PREPARE,
    { successor: 'b', ...device(APART) },
    { ending: 'declined' },
  ],
  'D5: a paired demotion names its position': [
    { action: 'demote' },
    secondary({ peerRole: 'Secondary' }),
    { position: '5.50' },
  ],
  'D5: one that was cut off does not': [
    { action: 'demote' },
    device(APART),
    { ending: 'ok', position: undefined },
  ],
  'V7: a device that is still held is named': [
    ON_STANDBY,
    { ...device({ ...APART, disk: 'Diskless' }), isCutOff: true },
    { ending: 'live', steps: 'take-down', failed: 'volume' },
  ],

  'a standby reports what is on its disk': [
    ON_STANDBY,
    secondary(),
    { ending: 'standby', durable: '5.50', steps: '' },
  ],
  'D3: and seals with it': [
    { isPromoted: false, isSealing: true },
    BOOTED,
    { position: '5.50', steps: '' },
  ],
  'V3: a stale disk does not seal': [
    { isPromoted: false, isSealing: true },
    { ...BOOTED, marks: ['stale'] },
    { position: '0' },
  ],
  'V5: a disk that was attached waits until the master has left it': [
    ON_STANDBY,
    BOOTED,
    { steps: '' },
  ],
  'one that was only disconnected does not': [ON_STANDBY, secondary(APART), { steps: 'connect' }],
  'V5: the copy that the master has left connects': [LEFT, BOOTED, { steps: 'connect' }],
  'a new disk connects': [
    LEFT,
    {
      ...secondary({ ...APART, disk: 'Inconsistent' }),
      generation: { current: JUST_CREATED, base: NO_BASE },
    },
    { steps: 'connect', ending: 'live' },
  ],
  'V5: an old secret is given up': [LEFT, secondary(WAITING), { steps: 'disconnect' }],
  'V5: an older stamp means a new copy': [
    LEFT,
    { ...BOOTED, ...stamp({ last: { epoch: 5, count: 48 } }) },
    { steps: 'start-anew' },
  ],
  'V5: so does a later one': [
    LEFT,
    { ...BOOTED, ...stamp({ last: { epoch: 5, count: 52 } }) },
    { steps: 'start-anew' },
  ],
  'V5: and another generation': [
    LEFT,
    { ...BOOTED, generation: { current: 'W', base: NO_BASE } },
    { steps: 'start-anew' },
  ],
  'D7: and writes of its own': [
    LEFT,
    { ...BOOTED, generation: { current: 'Z', base: 'X' } },
    { steps: 'start-anew' },
  ],
  'V8: a copy in sync is never given up': [
    { ...LEFT, ...setOf('ab') },
    { ...BOOTED, marks: ['stale'] },
    { steps: '' },
  ],
  "V8: nor is one for an earlier master's invitation": [
    { ...LEFT, master: { ...B, epoch: 6 } },
    { ...BOOTED, marks: ['stale'] },
    { steps: '' },
  ],
  'a standby that cannot connect says so': [
    { ...ON_STANDBY, ...inviting({}) },
    secondary(WAITING),
    { failed: 'reaches-peer' },
    { apartSince: 0 },
  ],
  'V6: an unverified disk is compared, and is not ready': [
    ON_STANDBY,
    { ...secondary(), marks: ['unverified'], link: 'new' },
    { steps: 'compare', failed: 'same-data', ending: 'standby' },
    { comparesOn: 'old' },
  ],
  'V6: a comparison counts if its link has lasted': [
    ON_STANDBY,
    { ...secondary(), marks: ['unverified'], link: 'one' },
    { steps: 'mark-verified' },
    { comparesOn: 'one' },
  ],
  'V6: a difference makes the copy stale': [
    ON_STANDBY,
    { ...secondary({ differingBytes: 4_096 }), marks: ['unverified'], link: 'one' },
    { steps: 'mark-stale' },
    { comparesOn: 'one' },
  ],
  'V5: a master does not vouch for one host by its connection to another': [
    {},
    { connectsTo: 'c' },
    { standbys: '', steps: 'disconnect,raise-stamp' },
  ],
  'V8: a host that hosts no longer names follows nobody': [
    { ...LEFT, host: 'c' },
    BOOTED,
    { steps: '', ending: 'live' },
  ],
  'a disk that was disconnected by hand does not seal': [
    { isPromoted: false, isSealing: true },
    secondary({ ...APART, disk: 'Outdated' }),
    { position: '0', ending: 'standby' },
  ],
  'D7: it does after an accepted loss': [
    { isPromoted: false, isSealing: true, ...setOf('a') },
    secondary({ ...APART, disk: 'Outdated' }),
    { position: '5.50' },
  ],
  'V10: a standby that has crashed waits for the last master, and says so': [
    { isPromoted: false, isSealing: true },
    { ...BOOTED, ...UNCOMPARED },
    { position: '0', data: '5.50', ending: 'standby', failed: 'volume' },
  ],
  'V10: it declines a promotion': [
    PROMOTE,
    { ...BOOTED, ...UNCOMPARED },
    { ending: 'declined', steps: '' },
  ],
  'V10: it takes over after an accepted loss': [
    { ...PROMOTE, ...setOf('a') },
    { ...BOOTED, ...UNCOMPARED, mayWriteAlone: true },
    { ending: 'ok' },
  ],
  'V6: a disk that has caught up does not seal before it has been compared': [
    SEALING,
    { ...secondary(APART), ...UNCOMPARED },
    { position: '0', data: '5.50', ending: 'standby', failed: 'volume' },
  ],
  'V6: it does afterwards': [
    SEALING,
    { ...secondary(APART), marks: ['was-standby'] },
    { position: '5.50', failed: '' },
  ],
  'V6: a master that has crashed seals': [
    SEALING,
    { ...BOOTED, marks: ['unverified'] },
    { position: '5.50' },
  ],
  'V6: but not if the cluster has had a later master': [
    { ...SEALING, ...inviting({ epoch: 6 }) },
    { ...BOOTED, marks: ['unverified'] },
    { position: '0' },
  ],
  'V6: it counts as a standby before it connects to another master': [
    LEFT,
    { ...BOOTED, marks: ['unverified'] },
    { steps: 'mark-standby' },
  ],
  'V6: and connects then': [LEFT, { ...BOOTED, ...UNCOMPARED }, { steps: 'connect' }],
  'V6: a master does not vouch for the standby before its own disk has been compared': [
    setOf('a'),
    { marks: ['unverified'], link: 'one' },
    { standbys: '', steps: 'raise-stamp,compare' },
  ],
  'V12: a disk that was used without DRBD gets a new copy': [
    LEFT,
    { ...BOOTED, marks: ['touched'] },
    { steps: 'start-anew' },
  ],
  'V12: it does not seal': [
    SEALING,
    { ...BOOTED, marks: ['touched'] },
    { position: '0', failed: 'volume' },
  ],
  'V12: it takes over if it is alone in sync': [
    { ...PROMOTE, ...setOf('a') },
    { ...BOOTED, marks: ['touched'], mayWriteAlone: true },
    { ending: 'ok', isForced: false },
  ],
  'V12: a disk is noted while nobody is master': [
    { isPromoted: false },
    secondary({ peerRole: 'Secondary' }),
    { isNoted: true },
  ],
  'V12: and while it is disconnected': [ON_STANDBY, secondary(WAITING), { isNoted: true }],
  'V12: but only once': [
    ON_STANDBY,
    secondary(WAITING),
    { isNoted: false },
    { atRestSince: 1, attempts: { 'note-rest': { at: 1, failure: undefined } } },
  ],
  'V12: and not while a master writes to it': [ON_STANDBY, secondary(), { isNoted: false }],
  "V3: a master's disk that has outlasted the other one continues": [
    SEALING,
    { ...BACK, ...ALONE },
    { steps: 'unmark-stale' },
  ],
  "V3: a standby's needs an administrator": [
    SEALING,
    { ...BACK, ...ALONE, marks: ['stale', 'unverified', 'was-standby'] },
    { steps: 'mark-failed' },
  ],
  'V3: so does the one that has failed first': [SEALING, BACK, { steps: 'mark-failed' }],
  'V3: a disk stays stale if its host was alone in sync': [
    { ...SEALING, ...setOf('a') },
    { ...BACK, ...ALONE },
    { steps: '', position: '0', data: '0' },
  ],
  'V3: or if it is stale for another reason': [
    SEALING,
    { ...BACK, ...ALONE, failedAt: '' },
    { steps: '', position: '0' },
  ],
  'V3: a disk that has failed waits for an accepted loss': [
    SEALING,
    { ...BACK, marks: ['failed'] },
    { position: '0', data: '5.50', ending: 'standby' },
  ],
  'V3: of two with the same stamp, the one that has lasted longer has more data': [
    SEALING,
    { ...BACK, ...ALONE, marks: ['failed'] },
    { position: '0', data: '5.51' },
  ],
  'V3: it gets a new copy from a master': [
    LEFT,
    { ...BOOTED, marks: ['failed'] },
    { steps: 'start-anew' },
  ],
  'V13: a copy that lacks only new blocks waits for an accepted loss': [
    SEALING,
    GROWING,
    { position: '0', data: '5.50', ending: 'standby' },
  ],
  'V13: and takes over then': [
    { ...PROMOTE, ...setOf('a') },
    { ...GROWING, mayWriteAlone: true },
    { ending: 'ok', isForced: true },
  ],
  'V13: any other unfinished copy does not': [
    { ...PROMOTE, ...setOf('a') },
    { ...GROWING, marks: [], mayWriteAlone: true },
    { ending: 'declined', steps: '' },
  ],
  'errors in the file system are reported': [
    {},
    { fileSystemErrors: 1 },
    { failed: 'file-system' },
  ],
  'V11: a master with other numbers still says so': [
    {},
    { strangers: [GIT] },
    { failed: 'same-owners' },
  ],
  'V11: the master stores the owners of its files': [
    {},
    { surveyed: { owners: [GIT], ranges: [RANGE] } },
    { keep: `${invitationText(INVITATION)} passwd:git:104 passwd/1000-1450/abc` },
  ],
  'V11: it keeps them until it has looked itself': [
    inviting({ owners: [GIT], ranges: [RANGE] }),
    { surveyed: undefined },
    { keep: undefined, failed: '' },
  ],
  'V11: koi is not ready before it knows the owners': [
    {},
    { surveyed: undefined },
    { failed: 'same-owners' },
  ],
  'V11: a standby with other accounts in a range is not ready': [
    ON_STANDBY,
    { ...secondary(), differingRanges: [RANGE] },
    { ending: 'standby', failed: 'same-owners' },
  ],
  'V11: a standby with other numbers is not ready': [
    ON_STANDBY,
    { ...secondary(), strangers: [GIT] },
    { ending: 'standby', failed: 'same-owners' },
  ],
  'a disk that cannot be read is named': [
    ON_STANDBY,
    { ...secondary(), ...stamp({ readFailure: 'EIO' }) },
    { failed: 'volume' },
  ],
  'the usage counter is a warning': [
    ON_STANDBY,
    { ...secondary(), countsUsage: true },
    { failed: 'usage-count' },
  ],
};

for (const [title, [given, seen, expected, before, failing]] of Object.entries(ROWS))
  test(title, (t) => t.like(play(given, seen, before, failing), expected));

test('V3: only the disk that has lasted longer is called the newer one', (t) => {
  const failed: Seen = { ...BACK, marks: ['failed'] };
  t.regex(play(SEALING, { ...failed, ...ALONE }).said, /03:00:00.250 UTC.*this is the newer copy/);
  t.regex(play(SEALING, failed).said, /03:00:00.250 UTC, so it may be missing writes/);
});
