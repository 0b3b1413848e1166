// M12: tests when an elector tells clients that a host is master, and until when.
import type { Report, ServiceReport } from '@koi/lib/protocol/report';
import { reportOf, serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { Driver, optionsFor, TIMES } from '../elector-core.fixture.ts';
import { CALLED_HEARTBEATS } from './public-role.ts';

const CALLED_FOR = CALLED_HEARTBEATS * TIMES.heartbeat;
const MASTER: Partial<Report> = { state: 'master', epoch: 4, released: 3, promoted: true };

/** An elector that got a report of runner r with each heartbeat from 0 to `last`. */
function told(part: Partial<Report>, last: number): Driver {
  const driver = new Driver(optionsFor('a'));
  driver.attach('r', 0);
  for (let now = 0; now <= last; now += TIMES.heartbeat)
    driver.report('r', reportOf(now + 1, part), now);
  return driver;
}

const service = {
  name: 'web',
  priority: 1,
  promotable: true,
  action: '',
  processId: 0,
  failure: '',
};

test('a new master is called master only after no client can be sent to the previous one', (t) => {
  const publicRoles = told(MASTER, 800).core.publicRolesOf('');
  const from = CALLED_FOR * (1 + TIMES.drift);
  t.is(publicRoles.master(from - 1), undefined);
  t.is(publicRoles.master(from), 'r');
  t.is(publicRoles.of('r', from), 'master');
  t.is(publicRoles.of('s', from), 'none');
});

test('a host is called master for a limited time after our last reply, at most for its lease', (t) => {
  const ends = (part: Partial<Report>) => {
    const publicRoles = told({ ...MASTER, ...part }, 800).core.publicRolesOf('');
    for (let now = 800; now < 3_000; now += 1)
      if (publicRoles.master(now) === undefined) return now;
    return undefined;
  };
  // The runner had the reply to its report of 600 when it sent the one of 800.
  t.is(ends({}), 600 + CALLED_FOR);
  t.is(ends({ leaseLeft: 1_400 }), 600 + CALLED_FOR);
  t.is(ends({ leaseLeft: 300 }), 600 + 300 * (1 - TIMES.drift));
  t.is(ends({ leaseLeft: 0 }), 800);
  // If a runner had no reply to its last report, nobody knows when it sent the next one.
  t.is(ends({ unanswered: 200 }), 800);
});

test('a host is not called master while it promotes a service, or after another master has reported', (t) => {
  const services = [{ ...service, state: 'promoting' as const }];
  t.is(
    told({ ...MASTER, services }, 800)
      .core.publicRolesOf('')
      .master(800),
    undefined,
  );
  const driver = told(MASTER, 800);
  driver.attach('s', 800);
  driver.report('s', reportOf(1, { ...MASTER, epoch: 5 }), 800);
  t.is(driver.core.publicRolesOf('').master(801), undefined);
});

test('a standby is called a backup while it reports', (t) => {
  const publicRoles = told({}, 200).core.publicRolesOf('');
  t.is(publicRoles.of('r', 799), 'backup');
  t.is(publicRoles.of('r', 800), 'none');
  t.is(told({ state: 'live' }, 200).core.publicRolesOf('').of('r', 300), 'none');
});

test('a service that is new or leaves does not keep a host from being called master', (t) => {
  const calledWith = (part: Partial<ServiceReport>) => {
    const services = [serviceReportOf('db', { state: 'promoted' }), serviceReportOf('web', part)];
    return told({ ...MASTER, services }, 800)
      .core.publicRolesOf('')
      .master(800);
  };
  t.is(calledWith({ onProbation: true }), 'r');
  t.is(calledWith({ removed: true }), 'r');
  t.is(calledWith({}), undefined);
});
