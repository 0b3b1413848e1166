// Tests the rules of the agent `files` by a table of calls.
import test from 'ava';
import type { Invocation } from '../../core/facts/invocation.ts';
import { ON_A } from '../../core/synchronous/snapshots.fixture.ts';
import { FILES_DECISIONS } from './decisions.ts';
import { NO_MARK, promotedMark } from './mark.ts';
import type { Directory, FilesMemory, FilesSnapshot, Following, Standby } from './snapshot.ts';

const VALUE = '1 k:t';
const B = { name: 'b', address: '192.0.2.2', epoch: 4 };
const DIRECTORY: Directory = {
  path: '/d',
  key: 'k',
  token: 't',
  lack: undefined,
  refusal: undefined,
  files: 9,
  exists: true,
  fragile: [],
  unwatched: undefined,
};
const IDLE: FilesSnapshot = {
  isStarted: true,
  role: { kind: 'idle' },
  directories: [DIRECTORY],
  mark: { ...NO_MARK, epoch: 4, number: 10 },
  fault: undefined,
  mayLose: [],
  service: 'files',
  stateDirectory: '/state',
  filesAside: { last: 0, other: 0 },
  isAccepted: false,
  successor: '',
  needed: undefined,
};
const FOLLOWING: Following = {
  kind: 'following',
  master: B,
  value: VALUE,
  behind: 0,
  trouble: undefined,
  bytes: 0,
};
const STANDBY: Standby = {
  host: 'b',
  isComplete: true,
  silentFor: 0,
  trouble: '',
  hasAll: true,
  lackedBytes: 0,
  behind: 0,
};
const ON_STANDBY = { isPromoted: false, master: B };
const PROMOTE = { action: 'promote' } as const;
const PREPARE = { action: 'before-demote', reason: 'planned' } as const;
const REBOOT = { action: 'demote', reason: 'shutdown' } as const;

const having = (changes: Partial<Directory>) => ({ directories: [{ ...DIRECTORY, ...changes }] });
const EMPTIED = having({ token: '', lack: 'emptied' });
const NEW = having({ token: '', lack: 'never-copied' });

function serving(standby: Partial<Standby> = {}) {
  const standbys = [{ ...STANDBY, ...standby }];
  return {
    mark: promotedMark(IDLE.mark, 5),
    role: { kind: 'serving', epoch: 5, flushed: 20, standbys },
  } as const;
}

/** Plays a call in which no step changes what the agent sees. */
function play(given: Partial<Invocation>, seen: Partial<FilesSnapshot>, before?: FilesMemory) {
  const usual = {
    action: 'status',
    value: VALUE,
    epoch: 5,
    isPromoted: true,
    master: undefined,
    firstHost: '',
  } as const;
  const invocation = { ...ON_A, ...usual, inSync: undefined, ...given };
  let memory: FilesMemory = { ...before, startedAt: 0, outcomes: [] };
  for (let now = 0; now < 200_000;) {
    const decision = FILES_DECISIONS.decide({ ...IDLE, ...seen }, invocation, memory, now);
    const { move } = decision;
    memory =
      move.kind === 'step' ? FILES_DECISIONS.withOutcome(decision.memory, move) : decision.memory;
    if (move.kind === 'wait') now += 500;
    if (move.kind !== 'end') continue;
    const { checks = [], ...reports } = move.reports ?? {};
    const failed = checks
      .filter(({ result }) => result === 'failed')
      .map(({ name }) => name)
      .join();
    const steps = memory.outcomes.map(({ step }) => step.kind).join();
    return { ...reports, ending: move.ending, steps, failed, waited: now, memory };
  }
  throw new Error('the call does not end');
}

const IN_SYNC = { inSync: { commits: 'off', members: ['a', 'b'], next: [] } } as const;
const SEALING = { ...ON_STANDBY, isSealing: true };

const ROWS: Readonly<
  Record<string, readonly [Partial<Invocation>, Partial<FilesSnapshot>, object]>
> = {
  'it starts': [{ action: 'start' }, {}, { steps: 'start', ending: 'ok' }],
  'it stops': [{ action: 'stop' }, {}, { steps: 'stop', ending: 'ok' }],
  'a stopped one copies nothing': [
    ON_STANDBY,
    { isStarted: false },
    { steps: '', ending: 'stopped' },
  ],
  'a master without its files waits for nobody': [
    REBOOT,
    { ...serving(), role: { ...serving({ hasAll: false }).role, flushed: undefined } },
    { waited: 0, position: undefined },
  ],
  'a standby follows the master': [ON_STANDBY, {}, { steps: 'follow', ending: 'standby' }],
  'it follows anew in a new epoch': [
    { ...ON_STANDBY, master: { ...B, epoch: 6 } },
    { role: FOLLOWING },
    { steps: 'follow' },
  ],
  'it follows nobody without a master': [
    { isPromoted: false },
    { role: FOLLOWING },
    { steps: 'rest' },
  ],
  'it is left alone before an adoption': [
    { ...ON_STANDBY, value: '' },
    NEW,
    { steps: '', failed: '' },
  ],
  'a lagging copy blocks READY, and seals': [
    SEALING,
    { role: { ...FOLLOWING, behind: 16_000 } },
    { ending: 'standby', failed: 'follows', position: '4.10' },
  ],
  'a copy without its owner is the last choice': [
    SEALING,
    { mark: { ...IDLE.mark, unknownOwners: ['passwd:vmail'] } },
    { failed: 'knows-owners', data: '0.4.10', position: '4.10' },
  ],
  'an emptied copy is not ready': [
    ON_STANDBY,
    EMPTIED,
    { ending: 'live', failed: 'has-all-files' },
  ],
  'it seals with nothing': [SEALING, EMPTIED, { ending: 'standby', position: '0' }],
  'so does a copy of other files': [SEALING, having({ token: 'u' }), { position: '0' }],
  'so does a host that lacks a directory': [
    { ...SEALING, value: '1 k:t l:u' },
    {},
    { position: '0' },
  ],
  'copying ends before a promotion': [
    PROMOTE,
    { role: FOLLOWING },
    { steps: 'rest,serve', ending: 'ok' },
  ],
  'an interrupted promotion is none': [{}, {}, { steps: '', ending: 'standby' }],
  'an incomplete copy declines': [PROMOTE, EMPTIED, { ending: 'declined' }],
  'an accepted loss adopts it': [
    PROMOTE,
    { ...EMPTIED, needed: { host: 'a', data: '0' } },
    { steps: 'rest,adopt,serve' },
  ],
  'that counts only once': [
    PROMOTE,
    { ...EMPTIED, ...serving(), needed: { host: 'a', data: '0' } },
    { steps: 'rest' },
  ],
  'only first-host begins': [
    { ...PROMOTE, value: '', firstHost: 'b' },
    NEW,
    { ending: 'declined' },
  ],
  'a new directory is adopted': [
    { value: '' },
    { ...serving(), ...NEW },
    { steps: 'adopt', replicas: undefined },
  ],
  'not before it is read': [
    { value: '' },
    { ...serving(), ...having({ token: '', files: undefined }) },
    { steps: '' },
  ],
  'nor if it is refused': [
    { value: '' },
    { ...serving(), ...having({ token: '', refusal: 'no' }) },
    { steps: '', failed: 'can-copy' },
  ],
  'its token is stored': [
    { value: '' },
    serving(),
    { keep: VALUE, replicas: { commits: 'off', hosts: ['b'] } },
  ],
  'an emptied master stays, and says so': [
    {},
    { ...serving(), ...EMPTIED },
    { steps: '', ending: 'promoted', failed: 'has-all-files', keep: undefined },
  ],
  'an administrator accepts that': [
    {},
    { ...serving(), ...EMPTIED, isAccepted: true },
    { steps: 'adopt,accept' },
  ],
  'on a standby that adopts nothing': [
    ON_STANDBY,
    { ...EMPTIED, isAccepted: true },
    { steps: 'accept,follow' },
  ],
  'a silent member stays in sync': [
    IN_SYNC,
    serving({ isComplete: undefined }),
    { replicas: { hosts: ['b'] } },
  ],
  'an incomplete one leaves': [
    IN_SYNC,
    serving({ isComplete: false }),
    { replicas: { hosts: [] } },
  ],
  'a slow successor ends a switchover': [
    PREPARE,
    { ...serving({ hasAll: false }), successor: 'b' },
    { ending: 'declined', waited: 60_000 },
  ],
  'a silent one does so at once': [
    PREPARE,
    { ...serving({ hasAll: false, silentFor: 5_000 }), successor: 'b' },
    { ending: 'declined', waited: 0 },
  ],
  'a slow bystander does not': [
    PREPARE,
    { ...serving({ hasAll: false }), successor: 'c' },
    { ending: 'ok', waited: 500 },
  ],
  'a reboot demands the last files': [REBOOT, serving(), { steps: 'flush', position: '5.20' }],
  'unless nobody gets them': [
    REBOOT,
    serving({ hasAll: false, trouble: 'full' }),
    { ending: 'ok', waited: 0, position: undefined },
  ],
  "an application's failover waits longer": [
    REBOOT,
    serving({ hasAll: false }),
    { waited: 15_000 },
  ],
  "a database's failover waits for a second": [
    { ...REBOOT, reason: 'failure' },
    serving({ hasAll: false }),
    { ending: 'ok', waited: 1_000 },
  ],
};

for (const [title, [given, seen, wanted]] of Object.entries(ROWS))
  test(`files: ${title}`, (t) => void t.like(play(given, seen), wanted));

test('files: after a failed last pass, the successor declines once', (t) => {
  const { memory } = play(PREPARE, { ...serving(), successor: 'b' });
  const { position = '' } = play(
    { action: 'demote', reason: 'planned' },
    serving({ hasAll: false }),
    memory,
  );
  const needed = { host: 'b', data: position };
  const first = play(PROMOTE, { needed });
  t.is(first.ending, 'declined');
  t.is(play(PROMOTE, { needed }, first.memory).ending, 'ok');
});
