// Tests the time that a standby gives for its takeover, after looks at its replay.
import test from 'ava';
import type { PostgresSnapshot, PostgresStandby } from '../../../postgresql/core/situation.ts';
import type { Reports } from '../../facts/move.ts';
import {
  AT,
  ends,
  inSync,
  moveAfter,
  mysqlMoveAfter,
  ON_B,
  sealed,
  standby,
  step,
} from '../snapshots.fixture.ts';

const MB = 1_000_000n;
const SEALING = { ...ON_B, isSealing: true, master: undefined };

const replaying = (replayed: bigint, offset: bigint, more: Partial<PostgresStandby> = {}) =>
  standby({ replayed, position: { ...AT, offset }, ...more });

/** The end of a status after these looks, one each second. */
function statusBy(
  play: typeof moveAfter | typeof mysqlMoveAfter,
  looks: readonly PostgresSnapshot[],
): Reports & { readonly ending: string } {
  const before = looks.slice(0, -1).map((look, index) => [1_000 * index, look] as const);
  const move = play(looks.at(-1) ?? standby(), ON_B, { before, now: 1_000 * before.length });
  if (move.kind !== 'end') throw new Error(`the status does not end: ${JSON.stringify(move)}`);
  return { ending: move.ending, ...move.reports };
}

const statusAfter = (...looks: readonly PostgresSnapshot[]) => statusBy(moveAfter, looks);
const mysqlStatusAfter = (...looks: readonly PostgresSnapshot[]) => statusBy(mysqlMoveAfter, looks);

function checkOf({ checks }: Reports): string {
  const check = checks?.find(({ name }) => name === 'keeps-up');
  return `${check?.result}: ${check?.text}`;
}

test('a standby that has replayed everything needs only its promotion', (t) => {
  const status = statusAfter(standby());
  t.deepEqual(status.takeover, { backlog: 0, promotion: 200 });
  t.is(checkOf(status), 'passed: ');
});

test('a backlog counts at the usual speed until koi has measured one', (t) => {
  const burst = statusAfter(standby(), replaying(AT.offset, AT.offset + 100n * MB));
  t.like(burst, { ending: 'standby', takeover: { backlog: 2_000 } });
  t.regex(burst.takeover?.text ?? '', /^it needs about 2 s to replay 95\.\d MiB\. /);
  const looks = [0n, 10n, 20n].map((done) => replaying(done * MB, 120n * MB));
  t.is(Math.round(statusAfter(...looks).takeover?.backlog ?? 0), 10_000);
});

test('a replay that has waited for work does not count as slow', (t) => {
  const trickle = [0n, 100n, 200n].map((done) => replaying(done, done + 50n));
  t.is(statusAfter(...trickle, replaying(300n, 300n + 5n * MB)).takeover?.backlog, 100);
});

test('transactions are not taken for bytes', (t) => {
  const status = mysqlStatusAfter(...[0n, 5n, 10n].map((done) => replaying(done, 410n)));
  t.is(status.ending, 'live');
  t.regex(checkOf(status), /^failed: it needs about 8[01] s to replay 400 transactions\. /);
});

test('a few large transactions count by their bytes', (t) => {
  const { takeover } = mysqlStatusAfter(replaying(0n, 2n, { backlogBytes: 80n * MB }));
  t.is(takeover?.backlog, 8_000);
  t.regex(takeover?.text ?? '', / 2 transactions \(76\.\d MiB\)\. /);
});

test('statements that outlast a look count with their whole time', (t) => {
  const looks = [0n, 0n, 1n, 1n, 2n].map((done) => replaying(done, 22n));
  t.is(mysqlStatusAfter(...looks).ending, 'live');
});

test('a replay behind a query starts only with the promotion, at the usual speed', (t) => {
  const looks = [0n, 100n, 100n].map((done) => replaying(done, 100n + 100n * MB));
  const { ending, takeover } = statusAfter(...looks);
  t.is(ending, 'standby');
  t.like(takeover, { backlog: 0, promotion: 2_700 });
  t.regex(takeover?.text ?? '', /A query on this standby/);
});

test('a slow replay that stops for a moment still counts as slow', (t) => {
  const looks = [0n, 1n, 2n, 2n].map((done) => replaying(done * MB, 100n * MB));
  t.is(statusAfter(...looks).ending, 'live');
});

test('other work adds to the promotion, and the largest part is named', (t) => {
  const work = [
    { duration: 1_500, text: 'small' },
    { duration: 4_000, text: 'large' },
  ];
  t.deepEqual(statusAfter(standby({ work })).takeover, {
    backlog: 0,
    promotion: 5_700,
    text: 'large',
  });
});

test('a PostgreSQL far behind only warns, since another standby can fetch its WAL', (t) => {
  const status = statusAfter(replaying(0n, 1_000n * MB));
  t.is(status.ending, 'live');
  t.regex(checkOf(status), /^warning: it needs about 20 s /);
});

test('a pause ends only if no other standby can take over', (t) => {
  const paused = sealed({ isPaused: true });
  const withHosts = (hosts: string) => moveAfter(paused, { ...SEALING, ...inSync(hosts) });
  t.like(withHosts('ab'), step({ kind: 'unblock-replay', endsPause: true }));
  t.like(withHosts('abc'), ends('live'));
  t.notDeepEqual(withHosts('ac'), withHosts('ab'));
  const lacking = sealed({ isPaused: true, lackingSetting: 'max_connections' });
  const pair = { ...SEALING, ...inSync('ab') };
  t.like(moveAfter(lacking, pair, { outcomes: [{}] }), step({ kind: 'set-confirmers' }));
});

test('a sealed standby that is far behind ends the queries that hold it up', (t) => {
  const far = sealed({ position: { ...AT, offset: 1_000n * MB }, hasReplayedAll: false });
  t.like(moveAfter(far, SEALING), step({ kind: 'unblock-replay' }));
  t.like(
    moveAfter(far, SEALING, { outcomes: [{}] }),
    ends('live', { position: `3.${1_000n * MB}` }),
  );
});
