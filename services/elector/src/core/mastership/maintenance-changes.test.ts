// Tests who may acknowledge the end of maintenance for a master whose session is gone, and what the verdict says (M8).
import type { Report } from '@koi/lib/protocol/report';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { LED_AT } from '../elector-core.fixture.ts';
import type { Charter } from '../facts/charter.ts';
import { verdictOf } from '../views/verdict.ts';
import { attachAll, HOLDING, led, reporting } from './led-cluster.fixture.ts';

const END = LED_AT + 6_000;
const BOOT = { machine: 'm', id: 'first' };
const REBOOT = { ...BOOT, id: 'second' };
const OWING = { masterSession: 'gone', masterBoot: BOOT, maintenanceChange: 2 };

/** Returns the view after a session with the master's name has reported this for some seconds. */
function viewAfter(report: Partial<Report>, charter: Partial<Charter> = {}) {
  const driver = led({ ...OWING, ...charter });
  attachAll(driver);
  const informed = { maintenanceChange: charter.maintenanceChange ?? 2 };
  reporting(driver, LED_AT + 10, END, { r: { ...informed, ...report }, s: informed });
  return driver.core.cluster(END);
}

test('M8: a master that was rebooted in maintenance is succeeded', (t) => {
  t.is(viewAfter({ boot: REBOOT }).epoch, 5);
});

const NO_PROOF: Readonly<Record<string, readonly [Partial<Report>, Partial<Charter>?]>> = {
  'a clone': [{ boot: { machine: 'clone', id: 'second' } }],
  'a runner that has lost its record in the same boot': [{ boot: BOOT }],
  'a machine without an identity': [{}],
  'any machine, if the boot of the master is not known': [
    { boot: REBOOT },
    { masterBoot: undefined },
  ],
  'a rebooted host before its statuses': [{ boot: REBOOT, awaitsStatus: true }],
  'a rebooted host on which a service was started by hand': [{ boot: REBOOT, promoted: true }],
  'a report that may come from a boot before the epoch': [{ boot: REBOOT, maintenanceChange: 0 }],
};

for (const [title, [report, charter]] of Object.entries(NO_PROOF))
  test(`M8: the end of maintenance is not acknowledged by ${title}, and the verdict names the way out`, (t) => {
    const view = viewAfter(report, charter);
    t.is(view.epoch, 4);
    t.like(verdictOf(view), { state: 'blocked', impact: 'not-serving' });
    t.regex(verdictOf(view).reason, /"koi-admin confirm-down r"/);
  });

test('M8: during maintenance, the verdict says that a rebooted master does not serve', (t) => {
  const view = viewAfter(
    { boot: REBOOT, maintenance: true },
    { maintenance: true, maintenanceChange: 1 },
  );
  t.is(view.epoch, 4);
  t.like(verdictOf(view), {
    impact: 'not-serving',
    reason: 'maintenance is on, so koi has started no service on r since its reboot',
  });
});

test('M8: the charter gets the boot of a master that was elected without one, and of no other session', (t) => {
  const storedBy = (report: Partial<Report>) => {
    const driver = led({ masterSession: 'gone' });
    attachAll(driver);
    driver.report('r', reportOf(LED_AT + 10, { ...report, boot: BOOT }), LED_AT + 10);
    return driver.sent('store').some(({ body }) => body.charter.masterBoot?.id === BOOT.id);
  };
  t.deepEqual([HOLDING, { ...HOLDING, epoch: 0 }].map(storedBy), [true, false]);
});
