// Tests the one short sentence that says why a cluster is not protected.
import type { Report } from '@koi/lib/protocol/report';
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import type { Charter } from '../facts/charter.ts';
import { needing, type Runners, RunningCluster } from '../mastership/running-cluster.fixture.ts';

const PASSIVE: Partial<Report> = { mode: 'passive' };
const checks = [{ name: 'disk', result: 'failed', text: 'it is full: make room' }] as const;
const FULL: Partial<Report> = { services: [serviceReportOf('db', { checks })] };
const BROKEN: Partial<Report> = {
  state: 'failed',
  services: [serviceReportOf('db', { state: 'failed', failure: 'start: it ended with 1' })],
};

const CASES: readonly (readonly [string, Runners, Partial<Charter>, string, 'planned'?])[] = [
  ['a dead standby', { p: PASSIVE }, { runners: ['p', 'r', 's'] }, 's is not responding'],
  ['a failed service', { p: PASSIVE, s: BROKEN }, {}, 'db has failed on s: start: it ended with 1'],
  [
    'a failed check',
    { p: PASSIVE, s: FULL },
    {},
    'db on s fails the check disk: it is full: make room',
  ],
  [
    'a slow standby',
    { p: PASSIVE, s: needing({ backlog: 60_000 }) },
    {},
    'a takeover by s would take too long',
  ],
  [
    "a service that is not ready, beside another one's failed check",
    {
      s: {
        state: 'live',
        services: [
          serviceReportOf('web', { checks }),
          serviceReportOf('db', { promotable: false }),
        ],
      },
    },
    {},
    's is not ready to take over',
  ],
  ['only passive hosts', { p: PASSIVE }, {}, 'there is no standby'],
  [
    'maintenance',
    { s: {} },
    { maintenance: true, maintenanceChange: 1 },
    'maintenance is on',
    'planned',
  ],
  [
    'a host that reboots',
    {},
    { runners: ['r', 's'], stopped: ['s'] },
    'an administrator has stopped s',
    'planned',
  ],
  [
    'a failure beside planned work',
    { s: {}, u: BROKEN },
    { stopped: ['s'] },
    'db has failed on u: start: it ended with 1',
  ],
];

for (const [title, runners, charter, text, planned] of CASES) {
  test(`the main reason for ${title}`, (t) => {
    const { mainReason } = new RunningCluster(runners, charter).view;
    t.like(mainReason, { text, planned: planned !== undefined });
  });
}

test('a cluster that is READY has no main reason', (t) => {
  t.is(new RunningCluster({ p: PASSIVE, s: {} }).view.mainReason, undefined);
});
