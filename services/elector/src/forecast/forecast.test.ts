// Tests forecasts on copies of a cluster, with each single failure. test/daemons/hosts/forecast-faults.test.ts compares
// forecasts with real hosts.

import type { Report } from '@koi/lib/protocol/report';
import { reportOf, serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { charterOf, optionsFor } from '../core/elector-core.fixture.ts';
import type { Charter } from '../core/facts/charter.ts';
import type { ClusterSnapshot } from '../core/views/view-source.ts';
import { type Forecast, forecast, singleFaults } from './forecast.ts';

function runner(name: string, part: Partial<Report> = {}) {
  return { name, session: `${name}-1`, digest: 'times', report: reportOf(1, part) };
}

const HOLDS = { state: 'master', promoted: true, epoch: 3 } as const;

/** Three hosts: `leader` leads, b is master, and a and c could take over. */
function present(
  leader = 'a',
  part: Partial<Charter> = {},
  c: Partial<Report> = {},
): ClusterSnapshot {
  return {
    options: optionsFor(leader),
    term: 7,
    charter: charterOf(7, {
      master: 'b',
      masterSession: 'b-1',
      epoch: 3,
      runners: ['a', 'b', 'c'],
      ...part,
    }),
    electors: ['a', 'b', 'c'],
    runners: [runner('a'), runner('b', HOLDS), runner('c', { priority: 1, ...c })],
  };
}

async function run(
  of: ClusterSnapshot,
  fault: Forecast['fault'],
  subject: string,
): Promise<Forecast> {
  const found = await forecast(of, { fault, subject });
  if (found === undefined) throw new Error('the present could not be simulated');
  return found;
}

test('an elector and a runner of one name are one host', (t) => {
  const three = present();
  const mixed = { ...three, electors: ['a', 'b', 'd'] };
  t.deepEqual(
    singleFaults(mixed).map(({ fault, subject }) => `${fault} ${subject}`),
    ['host-dies a', 'host-dies b', 'runner-dies c', 'elector-dies d', 'service-fails b'],
  );
});

for (const leader of ['a', 'b', 'c']) {
  test(`${leader} leads and the master's host dies: the best of the others takes over`, async (t) => {
    const { master, failover = 0, leader: next } = await run(present(leader), 'host-dies', 'b');
    t.is(master, 'c');
    t.true(failover > 2_400 && failover < 2_950, `${failover}`);
    t.is(next, leader === 'b' ? 'a' : leader);
  });
}

test('another host dies: the master stays', async (t) => {
  const found = await run(present('c'), 'host-dies', 'a');
  // Two of three electors are left, and one of them is on the master's host.
  t.is(found.text, 'host a dies: b stays master, no further failover is possible');
  t.is(found.failover, undefined);
  t.is(found.leader, 'c');
});

test('the leader dies: the highest-ranked elector leads', async (t) => {
  const { leader } = await run(
    present('b', { master: 'c', masterSession: 'c-1' }),
    'elector-dies',
    'b',
  );
  t.is(leader, 'a');
});

test('a service of the master fails: the next host takes over at once', async (t) => {
  const { master, failover = 1_000 } = await run(present(), 'service-fails', 'b');
  t.is(master, 'c');
  t.true(failover < 100, `${failover}`);
});

test('no takeover is promised for a service that is restarted in place', async (t) => {
  const services = [
    serviceReportOf('db', { state: 'promoted' }),
    serviceReportOf('shop', { state: 'promoted', contained: true }),
  ];
  const runners = [runner('a'), runner('b', { ...HOLDS, services })];
  const { text } = await run({ ...present(), runners }, 'service-fails', 'b');
  t.regex(text, /^a service of b other than shop fails: /);
});

test('no other host can be master: nobody takes over', async (t) => {
  const lone = present('a', {}, { state: 'live' });
  const { text, master } = await run(
    { ...lone, runners: lone.runners.slice(1) },
    'runner-dies',
    'b',
  );
  t.is(master, undefined);
  t.regex(text, /^runner b dies: nobody can be master/);
});

test('two of three electors are left, and one dies: nobody can lead', async (t) => {
  const two = { ...present('a'), electors: ['a', 'b'] };
  const found = await run(two, 'elector-dies', 'b');
  t.is(found.leader, undefined);
  t.is(found.master, undefined);
});

test('in maintenance nobody takes over', async (t) => {
  const { failover } = await run(
    present('a', { maintenance: true, maintenanceChange: 1 }),
    'runner-dies',
    'b',
  );
  t.is(failover, undefined);
});

test('a forecast does not promise a takeover that needs a bad link', async (t) => {
  const { text } = await run({ ...present(), needsBadLink: true }, 'host-dies', 'b');
  t.regex(text, /c is promoted in about .* unless a bad link prevents it/);
});
