// Tests whom a standby follows, and whether it offers to take over.
import test from 'ava';
import {
  ends,
  inSync,
  moveAfter,
  mysqlMoveAfter,
  ON_B,
  sealed,
  standby,
  step,
} from '../snapshots.fixture.ts';

const SEALING = { ...ON_B, isSealing: true, master: undefined };
const RESUMED = { ...ON_B, master: { name: 'a', address: '192.0.2.1', epoch: 8, promotedIn: 7 } };
const LOST = standby({ isReceiving: false });

test('S6: a standby whose last source is unknown is compared with a resumed primary', (t) => {
  t.like(moveAfter(sealed(), RESUMED), step({ kind: 'compare' }));
  t.like(
    moveAfter(sealed(), RESUMED, { before: [[0, standby()]] }),
    step({ kind: 'follow-again' }),
  );
});

test('S6: queries give way to a resumed primary only if its commits wait for this standby', (t) => {
  const late = {
    ...standby({ isReceiving: false, replayed: 4_000n }),
    source: { host: 'a', epoch: 8 },
  };
  const under = (commits: 'strict' | 'available', members: string) =>
    moveAfter(
      late,
      { ...RESUMED, commits, inSync: { commits, members: [...members], next: [] } },
      { before: [[0, standby()], 100], outcomes: [{ finding: 'follows' }] },
    );
  t.like(under('strict', 'abc'), step({ kind: 'unblock-replay' }));
  t.like(under('strict', 'ac'), ends('live'));
  t.like(under('available', 'abc'), ends('live'));
});

test('a paused standby neither follows a new master nor waits for its replay', (t) => {
  const changed = { ...ON_B, action: 'master-changed' } as const;
  const late = { hasReplayedAll: false, replayed: 4_000n };
  t.like(moveAfter(sealed({ ...late, isPaused: true }), changed), ends('ok', { asksStatus: true }));
  t.like(moveAfter(sealed(late), changed), { kind: 'wait' });
});

test('D7: changed data without a known fork seal only on the only host in sync', (t) => {
  const data = { mark: { state: 'diverged', role: 'by-hand' } } as const;
  const alone = sealed({ synchronousStandbys: { needed: 0, hosts: [] } }, data);
  t.like(moveAfter(alone, { ...SEALING, ...inSync('b') }), { reports: { position: '3.5000' } });
  t.like(moveAfter(sealed({}, data), SEALING), {
    reports: { position: undefined, data: '3.5000' },
  });
});

test('a standby cannot take over from a master that refuses it, but can from a silent one', (t) => {
  const after = (finding: 'refused' | 'silent') =>
    moveAfter(LOST, ON_B, { outcomes: [{ finding, detail: 'why' }] });
  t.like(after('refused'), { ...ends('live'), say: 'cannot replicate from a: why' });
  t.like(after('silent'), ends('standby'));
});

test('A7: a standby that has stopped following is repaired if it has diverged', (t) => {
  t.like(
    moveAfter(LOST, ON_B, { outcomes: [{ finding: 'diverged' }] }),
    step({ kind: 'mark', mark: { state: 'diverged' } }),
  );
  t.like(moveAfter(LOST, ON_B, { outcomes: [{ finding: 'follows' }] }), ends('live'));
});

test('a former read replica is not restarted during a takeover', (t) => {
  const outdated = sealed({ outdatedStart: 'sync_replication_slots = on' });
  t.like(moveAfter(outdated, ON_B), step({ kind: 'stop-server' }));
  t.like(moveAfter(outdated, { ...ON_B, isSealing: true }), ends('standby'));
  t.like(moveAfter(outdated, { ...ON_B, master: undefined }), ends('standby'));
});

test('a standby that waits for an abandoned timeline is restarted, except during a takeover', (t) => {
  const stuck = sealed({ abandonedTimeline: 4 });
  t.like(moveAfter(stuck, ON_B), step({ kind: 'stop-server' }));
  t.like(moveAfter(stuck, SEALING), ends('standby'));
});

test('a standby that follows is compared after a restart, and a dead master does not hold it back', (t) => {
  const restarted = standby({ lineage: 'new' });
  for (const play of [moveAfter, mysqlMoveAfter]) {
    const after = (finding: 'follows' | 'diverged' | 'silent') =>
      play(restarted, ON_B, { outcomes: [{ finding }] });
    t.like(play(restarted, ON_B), step({ kind: 'compare' }));
    t.like(after('diverged'), step({ kind: 'mark', mark: { state: 'diverged' } }));
    t.like(after('follows'), ends('standby'));
    t.like(after('silent'), ends('standby'));
  }
});

test("D3: a later timeline is foreign only if it cannot be that of koi's last promotion", (t) => {
  const position = { history: 4, offset: 5_000n };
  const move = (lastPromotion: number, hadTimelineAtStart: boolean, course = {}) =>
    moveAfter(sealed({ position, hadTimelineAtStart }), { ...SEALING, lastPromotion }, course);
  t.like(move(7, true), step({ mark: { role: 'by-hand' } }));
  t.like(
    move(7, true, { outcomes: [{ failure: 'no space' }] }),
    ends('live', { position: undefined }),
  );
  t.like(move(8, true), ends('standby', { position: '4.5000' }));
  t.like(move(7, false), ends('standby', { position: '4.5000' }));
});

test('D3: a standby that may have written counts only after a comparison or an accepted loss', (t) => {
  const doubted = sealed({ isInDoubt: true });
  t.like(moveAfter(doubted, SEALING), ends('live', { position: undefined }));
  const status = moveAfter(doubted, SEALING);
  const checks = status.kind === 'end' ? status.reports?.checks : [];
  const check = checks?.find(({ name }) => name === 'own-history');
  t.regex(check?.text ?? '', /promote HOST --accept-loss/);
  t.is(check?.prevents, 'serving', 'a switchover to it is refused');
  const inGroup = JSON.stringify(moveAfter(doubted, { ...SEALING, group: 'wiki' }));
  t.regex(inGroup, /promote HOST --accept-loss --group wiki/);
  t.like(moveAfter(doubted, { ...ON_B, action: 'promote', epoch: 8 }), ends('declined'));
  for (const [offset, isLast] of [
    [6_000n, false],
    [4_000n, true],
  ] as const) {
    const needed = { host: 'a', position: { history: 3, offset }, isLast };
    t.like(moveAfter(doubted, { ...ON_B, needed }), step({ kind: 'compare' }));
  }
  t.like(moveAfter(doubted, RESUMED, { before: [[0, standby()]] }), step({ kind: 'compare' }));
  const alone = sealed({ isInDoubt: true, synchronousStandbys: { needed: 0, hosts: [] } });
  t.like(moveAfter(alone, { ...SEALING, ...inSync('b') }), ends('standby', { position: '3.5000' }));
});
