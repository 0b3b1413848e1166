// Tests what the condition of the electors' hosts means for READY: their listeners for HTTP, and their disks.
import type { Report } from '@koi/lib/protocol/report';
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import type { HostCondition } from '../facts/host-condition.ts';
import { RunningCluster } from '../mastership/running-cluster.fixture.ts';

type Told = Partial<HostCondition> | undefined;

/** The view with a as master and one standby. `told`: the condition of b, if it has sent one. */
function viewWith(own: Told, told: Told, standby = 'b', report: Partial<Report> = {}) {
  const charter = { master: 'a', masterSession: 'session-a' };
  const cluster = new RunningCluster({ [standby]: report }, charter);
  const { driver, now } = cluster;
  const well = { http: 'unset', httpProblem: '', diskProblem: '' } as const;
  driver.step({ kind: 'condition', condition: { ...well, ...own } }, now);
  const condition = told && { ...well, ...told };
  driver.hear('b', { kind: 'heartbeat', leading: false, term: 0, round: 1, condition }, now);
  const { blocked, warnings = [] } = cluster.view;
  return [blocked.join(), warnings.join()] as const;
}

const PUBLIC = { http: 'network' } as const;
const UNBOUND = { ...PUBLIC, httpProblem: 'the address is not here' };
const NO_ANSWER = 'load balancers get no answer from b: the address is not here';

test('listeners that are alike, not set, or not reported cause no finding', (t) => {
  t.deepEqual(viewWith(PUBLIC, PUBLIC), ['', '']);
  t.deepEqual(viewWith({}, {}), ['', '']);
  t.deepEqual(viewWith({ http: 'local' }, {}), ['', '']);
  t.deepEqual(viewWith(PUBLIC, undefined), ['', '']);
});

test("BLOCKED: the master answers load balancers, and the successor's port is not bound", (t) => {
  t.deepEqual(viewWith(PUBLIC, UNBOUND), [NO_ANSWER, NO_ANSWER]);
  t.deepEqual(viewWith({}, UNBOUND), ['', NO_ANSWER]);
});

test('a host without a listener gets a warning, unless that is meant or it is passive', (t) => {
  t.regex(viewWith(PUBLIC, {}).join('|'), /^\|a answers load balancers, but b does not: set http/);
  t.regex(viewWith({}, PUBLIC).join('|'), /^\|b answers load balancers, but a does not/);
  t.regex(viewWith(PUBLIC, PUBLIC, 's').join('|'), /^\|.* s does not: .*\/hosts\/s\/primary/);
  t.deepEqual(viewWith(PUBLIC, {}, 'b', { differs: ['http'] }), ['', '']);
  t.is(viewWith(PUBLIC, {}, 'b', { mode: 'passive' })[1], '');
});

test('a listener that is not open is named, whatever its host does', (t) => {
  t.is(viewWith({}, UNBOUND, 's')[1], NO_ANSWER, 'a witness');
  t.is(viewWith({}, UNBOUND, 'b', { mode: 'passive' })[1], NO_ANSWER);
  t.is(viewWith(UNBOUND, {})[1], NO_ANSWER.replace('from b', 'from a'), 'the master');
  t.deepEqual(viewWith({}, {}, 's', { httpProblem: 'it is taken' }), [
    '',
    'Prometheus gets no answer from s: it is taken',
  ]);
});

test('the last words of an elector that has left the list do not count', (t) => {
  const cluster = new RunningCluster({ s: {} }, { master: 'a', masterSession: 'session-a' });
  const { driver, now } = cluster;
  const condition = { ...PUBLIC, httpProblem: '', diskProblem: '' };
  driver.step({ kind: 'condition', condition }, now);
  const before = cluster.view;
  const heartbeat = { kind: 'heartbeat', leading: false, term: 0, round: 1 } as const;
  driver.hear('s', { ...heartbeat, condition: { ...condition, ...UNBOUND } }, now);
  t.deepEqual([cluster.view.blocked, cluster.view.warnings], [before.blocked, before.warnings]);
});

test('BLOCKED: an elector that the next election needs could not store its vote', (t) => {
  const [blocked] = viewWith({}, { diskProblem: 'its disk is full' });
  t.regex(blocked, /^only 1 of 3 electors would be left, but 2 are needed: .*b: its disk is full$/);
});

test('M15: a switchover needs --force if load balancers would miss the host, or it lacks the address', (t) => {
  const answer = (told: Told, a: Partial<Report>, force = false) => {
    const { driver, now } = new RunningCluster(
      { a, b: {} },
      { master: 'a', masterSession: 'session-a' },
    );
    const well = { ...PUBLIC, httpProblem: '', diskProblem: '' };
    driver.step({ kind: 'condition', condition: well }, now);
    const condition = { ...well, ...told };
    driver.hear('b', { kind: 'heartbeat', leading: false, term: 0, round: 1, condition }, now);
    driver.order({ kind: 'promote', runner: 'b', force }, now);
    const refusal = driver.answered();
    return refusal?.kind === 'refuse' ? refusal.text : '';
  };
  const services = [serviceReportOf('address', { state: 'promoted' })];
  t.is(answer({}, {}), '');
  t.regex(
    answer(UNBOUND, {}),
    /^b would not be reached by the clients: load balancers get no answer/,
  );
  t.regex(answer({}, { services }), /^b would not serve the clients: b lacks address/);
  t.is(answer({}, { services, differs: ['address'] }), '');
  t.is(answer(UNBOUND, { services }, true), '');
});
