// Tests the moves that the stories cannot show: between two named groups, and what administrators are told (M16).
import type { Report, ServiceReport } from '@koi/lib/protocol/report';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { MAIN, roleIn } from '../choice/group-charter.ts';
import { goOn, LED_AT, lead } from '../elector-core.fixture.ts';
import { wholeVerdictOf } from '../views/verdict.ts';

/** What runners report, by `HOST.GROUP`. */
type Reports = Readonly<Record<string, Partial<Report>>>;

const SITE: ServiceReport = {
  name: 'site',
  priority: 1,
  state: 'started',
  promotable: true,
  action: '',
  processId: 0,
  failure: '',
};
const RUNS = { services: [SITE] };
const WAITS = { services: [], waiting: ['site'], state: 'live' } as const;
const HOSTS = { r: { services: [] }, s: { services: [] } };

function sessionOf(key: string) {
  const [runner = '', group] = key.split('.');
  return { runner, session: key, ...(group && { group }) };
}

/** Lets exactly these runners report, for each phase in turn. Returns the view and the charter at the end. */
function play(...phases: readonly Reports[]) {
  const driver = lead();
  let time = LED_AT;
  let before: readonly string[] = [];
  const report = (key: string, own: Partial<Report>, now: number) => {
    const session = sessionOf(key);
    const { master, epoch } = roleIn(driver.disk.charter, session.group ?? MAIN);
    const services = (own.services ?? []).map((one) => ({ ...one, state: 'promoted' }) as const);
    const held = master === session.runner && ({ state: 'master', epoch, services } as const);
    driver.step({ kind: 'report', ...session, report: reportOf(now, { ...own, ...held }) }, now);
    if (driver.sent('store').length > 0) driver.storeAll(['b', 'c'], now);
  };
  for (const phase of phases) {
    const reports = { ...HOSTS, ...phase };
    for (const key of before) driver.step({ kind: 'runner-lost', ...sessionOf(key) }, time);
    before = Object.keys(reports);
    for (const key of before)
      driver.step({ kind: 'runner-connected', ...sessionOf(key), digest: 'times' }, time);
    goOn(driver, time + 50, time + 8_000, (now) => {
      for (const [key, own] of Object.entries(reports)) report(key, own, now);
      driver.storeAll(['b', 'c'], now);
    });
    time += 8_000;
  }
  return { view: driver.core.cluster(time), home: driver.disk.charter?.homes?.[0] };
}

test('M16: a cluster without groups has no homes', (t) => {
  t.is(play({ r: RUNS, s: RUNS }).home, undefined);
});

test('M16: the verdict names the hosts of an unfinished move, and the remedy', (t) => {
  const { view } = play({ s: RUNS }, { s: RUNS, 'r.web': WAITS });
  t.like(wholeVerdictOf(view), {
    state: 'blocked',
    reason:
      'group web: site is in no group on s and in group web on r: put it into the same group on all hosts',
  });
});

test('M16: a renamed group passes its service on, and is forgotten at once', (t) => {
  const first = { 'r.old': RUNS, 's.old': RUNS };
  const half = { 'r.new': WAITS, 's.old': RUNS };
  t.like(play(first, half).home, { group: 'old', stage: 'settled' });
  const { view, home } = play(first, half, { 'r.new': WAITS, 's.new': WAITS });
  t.like(home, { group: 'new', stage: 'settled' });
  t.deepEqual(
    view.groups?.map(({ name }) => name),
    ['new'],
  );
});

test('M17: a group whose only service was refused is forgotten with its directory', (t) => {
  const empty = { 'r.wiki': { services: [] }, 's.wiki': { services: [] } };
  t.is(play(empty).view.groups?.length, 1);
  t.deepEqual(play(empty, {}).view.groups ?? [], []);
});
