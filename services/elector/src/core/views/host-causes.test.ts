// Tests the one short sentence that says why a cluster is not protected.

import type { Report } from '@koi/lib/protocol/report';
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { setOf } from '../choice/rule-input.fixture.ts';
import type { Charter } from '../facts/charter.ts';
import { needing, type Runners, RunningCluster } from '../mastership/running-cluster.fixture.ts';
import { verdictOf } from './verdict.ts';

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
    const { reasons } = new RunningCluster(runners, charter).view;
    t.like(reasons[0], { cause: text, planned: planned !== undefined });
  });
}

test('a cluster that is READY has no main reason', (t) => {
  t.deepEqual(new RunningCluster({ p: PASSIVE, s: {} }).view.reasons, []);
});

test('a reason has its code, host, service and age as fields', (t) => {
  const cluster = new RunningCluster({ s: FULL });
  cluster.run(6_000, { s: FULL });
  const { findings } = verdictOf(cluster.view);
  const began = cluster.view.decisions.find(({ rule }) => rule === 'check-failed');
  t.like(findings, [
    { code: 'check-failed', host: 's', service: 'db', check: 'disk', since: began?.at ?? -1 },
  ]);
  t.is(findings.length, 1);
});

test('a check without a result is not called failed', (t) => {
  const pending = [serviceReportOf('db', { checks: [{ ...checks[0], untried: true }] })];
  t.is(new RunningCluster({ s: { services: pending } }).view.reasons[0]?.code, 'check-unknown');
});

test('one cause with two consequences is one finding', (t) => {
  const inSync = [setOf(['r', 's'], { service: 'db' })];
  const { view } = new RunningCluster({ p: PASSIVE }, { runners: ['p', 'r', 's'], inSync });
  const silent = verdictOf(view).findings.filter(({ host }) => host === 's');
  t.like(silent, [{ code: 'not-responding', cause: 's is not responding' }]);
  t.is(silent.length, 1);
  t.is(silent[0]?.details.length, 2);
});
