// Tests the snapshots of MariaDB and MySQL with the answers of real servers: npm run record -- mysql.
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import anyTest, { type ExecutionContext } from 'ava';
import type { CommonSnapshot } from '../core/synchronous/facts/snapshot.ts';
import { type Answers, replay } from '../io/recorded-answers.fixture.ts';
import { observerOf } from './observed-host.fixture.ts';
import { type Dialect, MARIADB, MYSQL } from './server/dialect.ts';

// The tests set the clock of the whole process.
const test = anyTest.serial;

/** Only a fault uses it up: all answers are there at once. */
const PATIENCE: Duration = 60_000;

/** The clock stands still, unless a test lets time pass. */
let time = 0;
performance.now = () => time;

interface Scene {
  readonly dialect: Dialect;
  readonly name: string;
  readonly host: 'a' | 'b';
  readonly differs?: readonly string[];
  readonly onQuestion?: (server: string, question: string) => unknown;
}

async function watch(t: ExecutionContext, { name, onQuestion, ...scene }: Scene) {
  const folder = mkdtempSync(join(tmpdir(), 'koi-observed-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true, maxRetries: 9 }));
  const file = new URL(`./${scene.dialect.name.toLowerCase()}.answers.json`, import.meta.url);
  const answersIn = (one: string) => replay(t, file, one, { placeholders: { folder } });
  let present = answersIn(name);
  const answers: Answers = {
    async to(...question) {
      await onQuestion?.(question[0], question[1]);
      return present.to(...question);
    },
  };
  const observer = await observerOf({ ...scene, folder, answers });
  return {
    folder,
    observer,
    changeTo(next: string) {
      present = answersIn(next);
    },
    /** b answers as the primary a did, but keeps the compared settings of the scene `settings`. a is down. */
    takeOver(settings: string) {
      const [own, healthy] = [answersIn(settings), answersIn('healthy')];
      present = {
        async to(server, question, ask) {
          if (server === 'a') throw new Error('a is down');
          const isCompared = /max_allowed_packet|mysql\.func|time_zone|Max_used|plugin/.test(
            question,
          );
          return await (isCompared ? own.to('b', question, ask) : healthy.to('a', question, ask));
        },
      };
    },
    /** The first look begins the work in the background, and the second one has its results. */
    async lookAfter(duration: Duration = 0): Promise<CommonSnapshot> {
      time += duration;
      await observer.observe(PATIENCE, true);
      await sleep(1);
      return await observer.observe(PATIENCE, true);
    },
  };
}

async function snapshotOf(t: ExecutionContext, scene: Scene): Promise<CommonSnapshot> {
  return await (await watch(t, scene)).lookAfter();
}

/** The checks that have not passed, except the one that tries this machine's own disk. */
function faultsIn({ checks }: CommonSnapshot): readonly string[] {
  return checks
    .filter(({ name, result }) => result !== 'passed' && name !== 'writes-temporary-files')
    .map(({ name, result }) => `${name} ${result}`);
}

function textOf({ checks }: CommonSnapshot, check: string): string {
  return checks.find(({ name }) => name === check)?.text ?? '';
}

function backlogOf({ server }: CommonSnapshot): bigint | undefined {
  return server.kind === 'standby' ? server.position.offset - server.replayed : undefined;
}

const BOTH_CONFIRM = { synchronousStandbys: { needed: 1, hosts: ['b', 'c'] } };

for (const dialect of [MARIADB, MYSQL]) {
  const primary = (name: string): Scene => ({ dialect, name, host: 'a' });
  const standby = (name: string): Scene => ({ dialect, name, host: 'b' });

  test(`${dialect.name}: a primary has two standbys that confirm and have everything`, async (t) => {
    const snapshot = await snapshotOf(t, primary('healthy'));
    const { server } = snapshot;
    if (server.kind !== 'primary') return t.fail(server.kind);
    const { offset, history } = server.position;
    const inStep = { flushed: offset, replayed: offset, isStreaming: true };
    const followers = ['b', 'c'].map((host) => ({ host, ...inStep }));
    t.like(server, { ...BOTH_CONFIRM, followers });
    t.deepEqual(snapshot.data.mark, { state: 'good', role: 'primary', history });
    t.deepEqual([history, faultsIn(snapshot)], [1, []]);
    t.deepEqual([...snapshot.probes.logins.keys()], ['b', 'c']);
  });

  test(`${dialect.name}: a standby follows, and serves the same clients`, async (t) => {
    const snapshot = await snapshotOf(t, standby('healthy'));
    t.like(snapshot, {
      server: { kind: 'standby', isReceiving: true, isSealed: false, mayLackFrom: undefined },
      source: { host: 'a', epoch: 1 },
      data: { mark: { state: 'good', role: 'standby' }, wereWritable: false },
      isStartedByKoi: true,
    });
    t.deepEqual([backlogOf(snapshot), faultsIn(snapshot)], [0n, []]);
    t.true(snapshot.checks.some(({ name }) => name === 'serves-same-clients'));
    t.false(snapshot.checks.some(({ name }) => name === 'sees-standbys'));
  });

  test(`${dialect.name}: a sealed standby follows nobody, and has executed everything`, async (t) => {
    t.like(await snapshotOf(t, standby('sealed')), {
      server: { kind: 'standby', isReceiving: false, isSealed: true, hasReplayedAll: true },
      source: undefined,
    });
  });

  test(`${dialect.name}: a standby whose SQL thread is stopped counts what it has received`, async (t) => {
    const snapshot = await snapshotOf(t, standby('SQL thread stopped'));
    t.like(snapshot.server, { isReceiving: true, hasReplayedAll: false });
    t.deepEqual([backlogOf(snapshot), faultsIn(snapshot)], [1n, ['sql-thread-runs warning']]);
  });

  test(`${dialect.name}: broken replication fails a check without the statement, and is no follower`, async (t) => {
    const snapshot = await snapshotOf(t, standby('broken'));
    t.like(snapshot.server, { kind: 'standby', isReceiving: false });
    t.deepEqual(faultsIn(snapshot), ['executes failed']);
    t.regex(textOf(snapshot, 'executes'), /error 1396/);
    t.notRegex(textOf(snapshot, 'executes'), /lonely/);
    t.true(snapshot.chores.includes('reconnects'));
    const { server } = await snapshotOf(t, primary('broken'));
    t.deepEqual(server.kind === 'primary' && server.followers, []);
  });

  test(`${dialect.name}: T5: a standby names what would turn clients away, unless that is intended`, async (t) => {
    const { lookAfter, changeTo } = await watch(t, standby('settings changed'));
    const snapshot = await lookAfter();
    t.deepEqual(faultsIn(snapshot), ['serves-same-clients failed']);
    t.regex(textOf(snapshot, 'serves-same-clients'), /max_allowed_packet is 1048576 here/);
    t.true(snapshot.chores.includes('keeps-settings'));
    changeTo('healthy');
    t.deepEqual(faultsIn(await lookAfter(2_000)), []);
    const intended = { ...standby('settings changed'), differs: ['max_allowed_packet'] };
    t.deepEqual(faultsIn(await snapshotOf(t, intended)), []);
  });

  test(`${dialect.name}: T5: a difference is reported after a takeover, until it is corrected`, async (t) => {
    const { lookAfter, takeOver } = await watch(t, standby('settings changed'));
    await lookAfter();
    takeOver('settings changed');
    const snapshot = await lookAfter(10_000);
    t.is(snapshot.server.kind, 'primary');
    t.regex(
      textOf(snapshot, 'serves-same-clients'),
      /taken over although max_allowed_packet is 1048576 here/,
    );
    takeOver('healthy');
    t.is(textOf(await lookAfter(10_000), 'serves-same-clients'), '');
  });

  test(`${dialect.name}: T5: no look waits for a table that only the comparison reads`, async (t) => {
    const lock = Promise.withResolvers<void>();
    const { lookAfter } = await watch(t, {
      ...standby('settings changed'),
      onQuestion: (_, question) => question.includes('mysql.func') && lock.promise,
    });
    const snapshot = await lookAfter();
    t.deepEqual([snapshot.server.kind, faultsIn(snapshot)], ['standby', []]);
    lock.resolve();
    t.deepEqual(faultsIn(await lookAfter()), ['serves-same-clients failed']);
  });

  test(`${dialect.name}: locked accounts hide no event, and their last reading does not count for ever`, async (t) => {
    const { observer, lookAfter, changeTo } = await watch(t, primary('healthy'));
    await lookAfter();
    changeTo('accounts locked');
    const atOnce = await lookAfter();
    t.deepEqual(faultsIn(atOnce), []);
    t.true(atOnce.chores.includes('runs-events'));
    const soon = await lookAfter(2_000);
    t.like(soon.server, BOTH_CONFIRM);
    t.deepEqual(faultsIn(soon), ['reads-accounts warning']);
    const late = await lookAfter(30_000);
    t.like(late.server, { kind: 'primary', synchronousStandbys: undefined });
    t.deepEqual(faultsIn(late), ['reads-accounts failed']);
    t.truthy(
      observer.whyUnproved(BOTH_CONFIRM.synchronousStandbys),
      'T6: no step waits for the lock',
    );
    t.is(observer.whyUnproved({ needed: 1, hosts: ['b'] }), undefined, 'a change is still made');
    changeTo('healthy');
    const afterwards = await lookAfter();
    t.like(afterwards.server, BOTH_CONFIRM);
    t.deepEqual(faultsIn(afterwards), []);
  });
}

test('a look that waits for a standby does not undo a demotion that has begun meanwhile', async (t) => {
  const onQuestion = (server: string) => server === 'b' && rmSync(flag, { force: true });
  const { folder, observer, lookAfter } = await watch(t, {
    dialect: MARIADB,
    name: 'healthy',
    host: 'a',
    onQuestion,
  });
  const flag: string = join(folder, 'a/run/writable');
  t.true(existsSync(flag));
  await lookAfter();
  await observer.observe(PATIENCE, true);
  t.false(existsSync(flag));
});

test("MariaDB: a standby names the temporary tables of the primary's sessions", async (t) => {
  const snapshot = await snapshotOf(t, { dialect: MARIADB, name: 'temporary table', host: 'b' });
  t.deepEqual(faultsIn(snapshot), ['survives-a-restart warning']);
  t.like(
    snapshot.checks.find(({ name }) => name === 'survives-a-restart'),
    { prevents: 'restart' },
  );
  t.regex(textOf(snapshot, 'survives-a-restart'), /binlog_format = ROW/);
});

test('MySQL: a standby in offline_mode is not ready', async (t) => {
  const snapshot = await snapshotOf(t, { dialect: MYSQL, name: 'offline', host: 'b' });
  t.deepEqual(faultsIn(snapshot), ['is-online failed']);
});
