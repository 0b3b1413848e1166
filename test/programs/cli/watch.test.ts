// Tests `koi-admin watch`: its output, updates of changed parts only, the change to another elector, and the state of
// the terminal afterwards.

import { setTimeout as delay } from 'node:timers/promises';
import anyTest from 'ava';
import { LEADERLESS_MAX } from '../../../services/admin-cli/src/electors/reconnecting-stream.ts';
import { startFake } from './fake-elector.ts';
import { koiAdmin, startKoiAdmin, writeElectors } from './koi-admin.ts';
import { ScreenReader } from './screen-reader.ts';
import { blockedBy, NO_LEADER, SHOP } from './shop.ts';

// koi-admin waits only a second for an elector, and all tests here share one event loop with theirs.
const test = anyTest.serial;

const WALL = Date.parse('2026-11-23T12:03:11Z');

const FIRST = `cluster shop, as a sees it (q quits)
leader: b (term 3)
master: a (epoch 2)
automatic failover: BLOCKED: no standby would take over if the master failed
  cause: no other runner is electable
electors
├─ b  leader     127.0.0.1:42012  priority 3
├─ a  follower   127.0.0.1:42011  priority 2  no charter
└─ c  not heard  127.0.0.1:42013  priority 1
   its list has 2 electors
runners
├─ a  master                             epoch 2
│  ├─ 01  database  promoted   status is running  needs a restart to apply max_…
│  └─     web       promoting
├─ b  failed        passive  priority 7
│  cannot become master: it is passive
│  └─ web  failed  not promotable  start exited with 1
└─ c  disconnected
   stopped by an administrator
   cannot become master: it has not reported
latest changes (UTC)
12:03:11 leader: b (term 3)
12:03:11 master: a (epoch 2)
12:03:11 automatic failover: BLOCKED: no standby would take over if the master …`;

const OFFICE = {
  elector: 'a',
  cluster: { ...SHOP.cluster, leader: 'a', term: 4n },
};

test('it fills the window, and redraws only changed parts', async (t) => {
  const fake = await startFake(t, {});
  fake.views.write(SHOP);
  const screen = new ScreenReader(80, 25);
  const run = startKoiAdmin(['watch', '--elector', fake.address], { screen, wall: WALL });
  await screen.until('latest changes');
  t.is(screen.text, FIRST);
  t.deepEqual([...screen.modes], ['1049']);
  screen.takeWritten();
  fake.views.write(OFFICE);
  await screen.until('12:03:11 leader: a (term 4)');
  t.true(screen.text.includes('leader: a (term 4)'));
  const written = screen.takeWritten();
  t.true(written < 80, `${written} characters for two lines`);
  screen.type('q');
  t.deepEqual(await run.result, { exit: 0, out: '', err: '' });
  t.deepEqual([...screen.modes].toSorted(), ['25', '7']);
  t.false(screen.listening);
});

test('Ctrl-C and SIGTERM restore the terminal', async (t) => {
  for (const end of ['key', 'signal'] as const) {
    const fake = await startFake(t, {});
    fake.views.write(SHOP);
    const screen = new ScreenReader(80, 25);
    const run = startKoiAdmin(['watch', '--elector', fake.address], { screen });
    await screen.until('cluster shop');
    if (end === 'key') screen.type('\u0003');
    else run.interrupt();
    t.is((await run.result).exit, 0);
    t.deepEqual([...screen.modes].toSorted(), ['25', '7']);
  }
});

test('a failed connection restores the terminal too', async (t) => {
  const screen = new ScreenReader(80, 25);
  const { exit } = await koiAdmin(['watch', '--elector', '127.0.0.1:1'], { screen });
  t.is(exit, 3);
  t.deepEqual([...screen.modes].toSorted(), ['25', '7']);
});

test('it never writes outside a small window', async (t) => {
  for (const [columns, rows] of [
    [40, 10],
    [20, 4],
    [8, 1],
  ] as const) {
    const fake = await startFake(t, {});
    fake.views.write(SHOP);
    const screen = new ScreenReader(columns, rows);
    const run = startKoiAdmin(['watch', '--elector', fake.address], { screen, wall: WALL });
    await screen.until('cluster');
    screen.type('q');
    await run.result;
    if (rows === 10) t.regex(screen.text, /… 16 more lines: enlarge the window/);
    const lines = screen.text.split('\n');
    t.true(lines.length <= rows, screen.text);
    t.true(
      lines.every((line) => line.length <= columns),
      screen.text,
    );
  }
});

test('it continues with another elector when its own dies, and shows this', async (t) => {
  const [first, second] = [await startFake(t, {}), await startFake(t, {})];
  first.views.write(SHOP);
  second.views.write({ ...OFFICE, elector: 'b' });
  const screen = new ScreenReader(80, 30);
  const config = writeElectors(t, first.address, second.address);
  const run = startKoiAdmin(['watch', '--config', config], { screen, wall: WALL });
  await screen.until('as a sees it');
  await first.die();
  await screen.until('cluster shop, as b sees it');
  for (const news of [
    'a: the connection broke; trying another elector',
    'automatic failover: UNKNOWN: this view is out of date',
    'b is responding now',
    'leader: a (term 4)',
  ]) {
    t.true(screen.text.includes(`12:03:11 ${news}`), news);
  }
  screen.type('q');
  await run.result;
});

test('without a terminal it prints a line for each change', async (t) => {
  const fake = await startFake(t, {});
  fake.views.write(SHOP);
  const run = startKoiAdmin(['watch', '--elector', fake.address], { wall: WALL });
  await run.until('automatic failover');
  fake.views.write({ ...OFFICE, cluster: { ...OFFICE.cluster, ...NO_LEADER } });
  await run.until('leader: nobody');
  fake.views.write({
    ...OFFICE,
    cluster: {
      ...OFFICE.cluster,
      master: '',
      maintenance: true,
      ...blockedBy('nobody is master'),
      runners: [],
    },
  });
  await run.until('runner c: removed');
  run.interrupt();
  t.is(
    (await run.result).out,
    `12:03:11 leader: b (term 3)
12:03:11 master: a (epoch 2)
12:03:11 automatic failover: BLOCKED: no standby would take over if the master failed; \
cause: no other runner is electable
12:03:11 leader: nobody
12:03:11 automatic failover: UNKNOWN: nobody leads
12:03:11 leader: a (term 4)
12:03:11 maintenance: on
12:03:11 master: nobody
12:03:11 automatic failover: BLOCKED: no standby would take over if the master failed; cause: nobody is master
12:03:11 runner a: removed
12:03:11 service database of a: removed
12:03:11 service web of a: removed
12:03:11 runner b: removed
12:03:11 service web of b: removed
12:03:11 runner c: removed
`,
  );
});

test('-o json prints one view per line', async (t) => {
  const fake = await startFake(t, {});
  fake.views.write(SHOP);
  const run = startKoiAdmin(['watch', '-o', 'json', '--elector', fake.address]);
  await run.until('"term":"3"');
  fake.views.write(OFFICE);
  await run.until('"term":"4"');
  run.interrupt();
  const { out } = await run.result;
  const views = out
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  t.deepEqual(
    views.map(({ cluster }) => cluster.leader),
    ['b', 'a'],
  );
});

test('it leaves an elector without a leader for one that has a leader', async (t) => {
  const [first, second] = [await startFake(t, {}), await startFake(t, {})];
  first.views.write({ ...SHOP, cluster: { ...SHOP.cluster, ...NO_LEADER } });
  second.views.write({ ...OFFICE, elector: 'b' });
  const config = writeElectors(t, first.address, second.address);
  const run = startKoiAdmin(['watch', '--config', config], { wall: WALL });
  await run.until('b is responding now');
  run.interrupt();
  const { out } = await run.result;
  t.true(
    out.includes('12:03:11 a: the elector does not know of a leader; trying another elector\n'),
    out,
  );
});

test('it stays with the elector of --elector when that loses its leader', async (t) => {
  const { views, address } = await startFake(t, {});
  views.write(SHOP);
  const run = startKoiAdmin(['watch', '--elector', address], { wall: WALL });
  await run.until('leader: b');
  views.write({ ...SHOP, cluster: { ...SHOP.cluster, ...NO_LEADER } });
  await run.until('leader: nobody');
  await delay(LEADERLESS_MAX + 200);
  run.interrupt();
  t.notRegex((await run.result).out, /trying another elector/);
});
