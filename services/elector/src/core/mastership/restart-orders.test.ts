// Tests when a leader orders the restart of one service, and for how long it repeats that (F7).
import { RESTART_ORDER_LASTS, type ServiceReport } from '@koi/lib/protocol/report';
import { reportOf, serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import type { Charter } from '../facts/charter.ts';
import type { Command } from '../facts/input.ts';
import { type Runners, RunningCluster } from './running-cluster.fixture.ts';

const shop = (part: Partial<ServiceReport> = {}) => ({ services: [serviceReportOf('shop', part)] });
const HOSTS = { r: shop({ state: 'promoted' }), s: shop() };
const ON_MASTER = { kind: 'restart-service', service: 'shop' } as const;
const ON_S = { ...ON_MASTER, runner: 's' };

function order({ driver, now }: RunningCluster, command: Command) {
  driver.order(command, now);
  if (driver.answered() === undefined) driver.storeAll(['b', 'c'], now);
  return driver.answered();
}

/** The orders in the answer to the next report of s. */
function ordersOfS({ driver, now }: RunningCluster, session?: string) {
  driver.report('s', reportOf(now + 1, shop()), now + 1, session);
  const assignment = driver.assigned('s');
  if (assignment === undefined) throw new Error('s has got no answer');
  return assignment.restartOrders;
}

test("F7: only the master gets the order by default, with a number of the leader's term", (t) => {
  const cluster = new RunningCluster(HOSTS);
  for (const count of [1, 2]) {
    const number = cluster.view.term * 1_000_000 + count;
    t.like(order(cluster, ON_MASTER), { choice: { runner: 'r', restart: { group: '', number } } });
    t.deepEqual(cluster.driver.assigned('r')?.restartOrders, [{ service: 'shop', number }]);
  }
  t.is(ordersOfS(cluster), undefined);
  t.like(cluster.view.decisions.at(-1), { rule: 'restart-service', subject: 'r' });
});

test('F7: an order is repeated until it is reported', (t) => {
  const cluster = new RunningCluster(HOSTS);
  order(cluster, ON_S);
  cluster.run(2_000, HOSTS);
  const restartOrder = ordersOfS(cluster)?.[0]?.number;
  t.truthy(restartOrder);
  cluster.run(100, { ...HOSTS, s: shop({ restartOrder }) });
  t.is(ordersOfS(cluster), undefined);
});

test('F7: an order that is never reported is dropped, with an event', (t) => {
  const cluster = new RunningCluster(HOSTS);
  order(cluster, ON_S);
  cluster.run(RESTART_ORDER_LASTS + 6_000, HOSTS);
  t.is(ordersOfS(cluster), undefined);
  t.like(cluster.view.decisions.at(-1), { rule: 'restart-dropped', subject: 's' });
});

test('F7: the next session of a runner does not get the order', (t) => {
  const cluster = new RunningCluster(HOSTS);
  order(cluster, ON_S);
  cluster.run(3_000, { r: HOSTS.r });
  cluster.driver.attach('s', cluster.now, 'next');
  t.is(ordersOfS(cluster, 'next'), undefined);
});

const RELEASED = { ...shop(), state: 'standby', released: 4, promoted: false } as const;

const REFUSED: readonly (readonly [string, Command, Runners, Partial<Charter>, RegExp])[] = [
  ['of an unknown service', { ...ON_S, service: 'x' }, {}, {}, /^SERVICE_UNKNOWN: .*: shop$/],
  ['on an unknown host', { ...ON_S, runner: 'x' }, {}, {}, /^RUNNER_UNKNOWN/],
  ['of a database', ON_MASTER, { s: shop({ data: '7' }) }, {}, /has data.*"koi-admin restart"/],
  ['in maintenance', ON_S, {}, { maintenance: true }, /^MAINTENANCE/],
  ['without a master', ON_MASTER, { r: RELEASED }, { manual: true }, /nobody is master.*--host/],
  ['on a stopped host', ON_S, {}, { stopped: ['s'] }, /"koi-admin start s"/],
  ['on a failed host', ON_S, { s: { state: 'failed' } }, {}, /"koi-admin recover s"/],
  [
    'on a silent host',
    { ...ON_S, runner: 'u' },
    {},
    { runners: ['r', 's', 'u'] },
    /not responding/,
  ],
  ['on a host without it', ON_S, { s: {} }, {}, /s does not have shop/],
  ['with wrong files', ON_S, { s: shop({ failure: 'a typo' }) }, {}, /not come back.*a typo/],
  ['by the wrong command', { kind: 'restart', runners: ['shop'] }, {}, {}, /restart-service shop/],
];

for (const [what, command, runners, charter, expected] of REFUSED) {
  test(`F7: a restart ${what} is refused`, (t) => {
    const answer = order(new RunningCluster({ ...HOSTS, ...runners }, charter), command);
    t.regex(answer?.kind === 'refuse' ? `${answer.reason}: ${answer.text}` : '', expected);
  });
}
