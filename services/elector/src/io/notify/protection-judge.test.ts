// Tests after which histories people hear that the protection is lost, or is back.

import { describeLeftover } from '@koi/lib/protocol/leftover';
import type { RunnerState, ServiceReport } from '@koi/lib/protocol/report';
import { downReportOf, reportOf, serviceReportOf } from '@koi/lib/protocol/report.fixture';
import type { Check } from '@koi/lib/protocol/service-health';
import test from 'ava';
import type { Decision } from '../../core/facts/charter.ts';
import { planned, reasonFrom, unplanned } from '../../core/facts/reason.ts';
import type { ClusterView } from '../../core/facts/view.ts';
import { emptyView } from '../admin/admin-stage.fixture.ts';
import { leaderReportsReturn, ProtectionJudge } from './protection-judge.ts';

const master = { name: 'a', state: 'master', reportAge: 0, stopped: false, rejected: '' } as const;
const runnersWith = (...checks: readonly Check[]) => [
  {
    ...master,
    report: reportOf(1, { services: [serviceReportOf('db', { state: 'promoted', checks })] }),
  },
];
const runners = runnersWith();

const REMEDY = '. Remedy: fix that on a, or move the services to b with "koi-admin promote b"';

type Part = Partial<ClusterView>;

const READY: Part = {};
const LOST: Part = {
  reasons: [reasonFrom('no-failover', unplanned('not-responding', 'b does not answer'))],
};
const PLANNED: Part = {
  reasons: [reasonFrom('no-failover', planned('maintenance', 'maintenance is on'))],
};
const NO_LEADER: Part = { ...LOST, leader: undefined };
const EMPTY: Part = { runners: [] };
const DOWN: Part = { ...LOST, master: undefined };
const SWITCHING: Part = { ...PLANNED, master: undefined, target: 'b' };
const FULL: Part = {
  runners: runnersWith({ name: 'disk', result: 'failed', text: 'it is full', prevents: 'serving' }),
};
const STUCK: Part = {
  runners: runnersWith({
    name: 'archives',
    result: 'warning',
    text: 'no room',
    prevents: 'restore',
  }),
};
const ASIDE: Part = {
  runners: runnersWith({ name: 'files-set-aside', result: 'warning', text: '2 files' }),
};
const LOW: Part = {
  runners: runnersWith({ name: 'disk-has-room', result: 'warning', text: '/db is nearly full' }),
};
/** The watchdog of the standby b has failed. */
const withoutWatchdog = (state: RunnerState): Part => {
  const watchdog = {
    device: 'softdog',
    state: 'failed',
    problem: 'it is busy',
    shortest: 0,
  } as const;
  return {
    runners: [...runners, { ...master, name: 'b', state, report: reportOf(1, { watchdog }) }],
  };
};
const RESTART: Part = {
  ...LOST,
  restart: {
    number: 1,
    group: undefined,
    step: 'start',
    left: ['b'],
    done: [],
    failure: '',
    synced: [],
    reviews: false,
  },
};

/** The seconds for which each state lasts. */
type History = readonly (readonly [number, Part])[];

/** What the elector a records, and whether it has found no leader. */
function play(history: History, decisions: Decision[] = []): readonly string[] {
  const judge = new ProtectionJudge('a');
  const said: string[] = [];
  for (const [seconds, part] of history) {
    for (let second = 0; second < seconds; second += 1) {
      const view = {
        ...emptyView,
        leader: 'a',
        master: 'a',
        successor: 'b',
        runners,
        decisions,
        ...part,
      };
      const { changes, isLeaderless } = judge.sample(view, 1_000, 30_000);
      if (isLeaderless && said.at(-1) !== 'no leader') said.push('no leader');
      for (const { rule, text, group } of changes) {
        decisions.push(eventOf(decisions.length + 1, { rule, ...(group && { group }) }));
        said.push(group === undefined ? text : `${group}: ${text}`);
      }
    }
  }
  return said;
}

function eventOf(number: number, part: Partial<Decision>): Decision {
  const about = { kind: 'change', at: 0, term: 1, epoch: 1, subject: '', rule: 'standby' } as const;
  return { number, ...about, text: '', rejected: [], ...part };
}

const FIRST = 'protected: b can take over from a';
const UNPROTECTED = 'no longer protected: no standby would take over if the master failed. Cause:';
const LOSS = `${UNPROTECTED} b does not answer`;
const AGAIN = 'protected again: b can take over from a';
const UP = 'up again: a is serving as master';

const repeated = (times: number, history: History) =>
  Array.from({ length: times }, () => history).flat();
const web = (part: Part): Part => ({
  groups: [{ ...emptyView, name: 'web', master: 'a', successor: 'b', runners, ...part }],
});
const others = emptyView.electors.map((one, index) => ({ ...one, name: 'bac'[index] ?? '' }));

const withShop = (shop: ServiceReport) => ({
  ...master,
  report: reportOf(1, { services: [shop] }),
});
const crashed = (state: ServiceReport['state']): Part => ({
  runners: [withShop(downReportOf('shop', { state }))],
});
const ORDERED: Part = {
  runners: [withShop(serviceReportOf('shop', { contained: true, restarting: true }))],
};
const crashOn = (host: string) => `shop on ${host} fails the check keeps-running: it crashes`;
const BROKEN_EVERYWHERE: Part = {
  runners: [
    withShop(downReportOf('shop')),
    { ...withShop(downReportOf('shop')), name: 'b', state: 'standby' },
  ],
  blocked: [crashOn('b')],
  reasons: [reasonFrom('no-failover', unplanned('check-failed', crashOn('b'), { host: 'b' }))],
};

/** The cluster is not protected, and b is in this state after its last report. */
const withB = (state: RunnerState, reported = state, services = [serviceReportOf('db')]): Part => ({
  ...LOST,
  electors: emptyView.electors.map((one) => ({ ...one, heard: true })),
  runners: [
    ...runners,
    { ...master, name: 'b', state, report: reportOf(1, { state: reported, services }) },
  ],
});
const SHUT_DOWN = withB('disconnected', 'stopped');
const DEAD = withB('disconnected', 'standby');
const adding = (failure: string) =>
  withB('standby', 'standby', [serviceReportOf('db'), serviceReportOf('redis', { failure })]);
const returning = (name: string, result: Check['result'] = 'failed'): History => {
  const checks = [{ name, result, text: '' }];
  return [
    [60, SHUT_DOWN],
    [40, withB('live', 'live', [serviceReportOf('db', { promotable: false, checks })])],
  ];
};
const PROMOTING: Part = { runners: [withShop(serviceReportOf('db', { state: 'promoting' }))] };

/** Each history starts after a minute of READY. */
const CASES: readonly (readonly [string, History, readonly string[]])[] = [
  [
    'a loss and its end',
    [
      [600, LOST],
      [600, READY],
    ],
    [LOSS, AGAIN],
  ],
  [
    'short losses',
    repeated(9, [
      [20, LOST],
      [40, READY],
    ]),
    [],
  ],
  [
    'short moments of READY',
    repeated(9, [
      [20, LOST],
      [5, READY],
    ]),
    [LOSS],
  ],
  [
    'leaders that change all the time',
    repeated(20, [
      [3, LOST],
      [1, NO_LEADER],
      [3, { ...LOST, leader: 'b' }],
    ]),
    [LOSS],
  ],
  [
    'one restart in place',
    [
      [3, crashed('starting')],
      [60, READY],
    ],
    [],
  ],
  [
    'a slow restart on request',
    [
      [120, ORDERED],
      [60, READY],
    ],
    [],
  ],
  [
    'a crash loop',
    [
      ...repeated(9, [
        [35, crashed('failing')],
        [40, crashed('promoted')],
      ]),
      [60, READY],
    ],
    [`down: ${crashOn('a')}${REMEDY}`, UP],
  ],
  [
    'a crash loop on all hosts',
    [
      [600, BROKEN_EVERYWHERE],
      [60, READY],
    ],
    [`down: ${crashOn('a')}${REMEDY}`, UP],
  ],
  ['a loss that another elector reports', [[600, { ...LOST, leader: 'b' }]], []],
  [
    'short maintenance, and a standby that catches up',
    [
      [800, PLANNED],
      [20, LOST],
      [60, READY],
    ],
    [],
  ],
  ['forgotten maintenance', [[1_000, PLANNED]], [`${UNPROTECTED} maintenance is on`]],
  [
    'an outage after a loss',
    [
      [60, LOST],
      [60, DOWN],
      [60, LOST],
    ],
    [LOSS, 'down: nobody is master', UP],
  ],
  [
    'an outage and its end',
    [
      [60, DOWN],
      [60, READY],
    ],
    [LOSS, 'down: nobody is master', UP, AGAIN],
  ],
  [
    'a failover',
    [
      [10, DOWN],
      [60, READY],
    ],
    [],
  ],
  [
    'a master that cannot serve',
    [
      [60, FULL],
      [60, READY],
    ],
    [`down: db on a fails the check disk: it is full${REMEDY}`, UP],
  ],
  ['a demotion by an administrator', [[600, { ...DOWN, ...PLANNED, manual: true }]], []],
  [
    'a stop that fails, and later succeeds',
    [
      [60, { runners: runnersWith({ name: 'is-down', result: 'failed', text: 'it is busy' }) }],
      [60, READY],
    ],
    [
      describeLeftover('db', 'a', 'it is busy'),
      'no host has a service left that it could not stop',
    ],
  ],
  [
    'files that are set aside, and then restored',
    [
      [60, ASIDE],
      [60, READY],
    ],
    ['db on a: 2 files', 'no host reports set-aside files any more'],
  ],
  [
    'a disk that is nearly full, except for moments, and then has room',
    [
      ...repeated(5, [
        [60, LOW],
        [10, READY],
      ]),
      [60, READY],
    ],
    ['db on a: /db is nearly full', 'no host reports a full or nearly full disk any more'],
  ],
  [
    'a disk that is nearly full, and a host that has not started its services since',
    [
      [60, LOW],
      [60, { runners: [...runners, { ...master, name: 'b', state: 'live', report: reportOf(1) }] }],
    ],
    ['db on a: /db is nearly full'],
  ],
  [
    'files that are set aside, while a host is silent',
    [
      [60, ASIDE],
      [
        60,
        {
          runners: [
            ...runners,
            { ...master, name: 'b', state: 'disconnected', report: reportOf(1) },
          ],
        },
      ],
    ],
    ['db on a: 2 files'],
  ],
  [
    'a watchdog that fails, and comes back',
    [
      [60, withoutWatchdog('standby')],
      [60, READY],
    ],
    ['the watchdog of b has failed: it is busy', 'no host reports a failed watchdog any more'],
  ],
  [
    'a failed watchdog, whose host falls silent',
    [
      [60, withoutWatchdog('standby')],
      [60, withoutWatchdog('disconnected')],
    ],
    ['the watchdog of b has failed: it is busy'],
  ],
  [
    'a watchdog that fails for a moment',
    [
      [5, withoutWatchdog('standby')],
      [60, READY],
    ],
    [],
  ],
  [
    'a stuck archive',
    [
      [60, STUCK],
      [60, { ...PLANNED, maintenance: true }],
      [60, STUCK],
      [60, READY],
    ],
    [
      'backups are missing data: db on a fails the check archives: no room',
      'the archive is working again',
    ],
  ],
  [
    'a reboot',
    [
      [200, SHUT_DOWN],
      [200, withB('live')],
    ],
    [],
  ],
  [
    'an outage in planned work',
    [
      [5, SHUT_DOWN],
      [70, { ...SHUT_DOWN, ...PROMOTING }],
    ],
    ['down: the master a is not running its services'],
  ],
  [
    'a loss long after a spare host was shut down',
    [
      [60, { runners: SHUT_DOWN.runners ?? [] }],
      [40, SHUT_DOWN],
    ],
    [LOSS],
  ],
  ['a standby that catches up after a reboot', returning('keeps-up'), []],
  ['a standby that returns with a full disk', returning('disk-takes-writes'), [LOSS]],
  ['a standby that returns behind a firewall', returning('logs-in-to-peers', 'warning'), [LOSS]],
  [
    'a master that dies just after the end of a loss',
    [
      [60, LOST],
      [25, READY],
      [9, { runners: runners.map((one) => ({ ...one, state: 'disconnected' })) }],
    ],
    [LOSS],
  ],
  ['a host that does not return', [[1_000, SHUT_DOWN]], [LOSS]],
  [
    'a failure after a reboot',
    [
      [60, SHUT_DOWN],
      [40, withB('failed')],
    ],
    [LOSS],
  ],
  [
    'a power cut after a reboot',
    [
      [60, SHUT_DOWN],
      [40, DEAD],
    ],
    [LOSS],
  ],
  [
    'a loss long after a reboot',
    [
      [60, SHUT_DOWN],
      [40, READY],
      [40, withB('live')],
    ],
    [LOSS],
  ],
  [
    'a new service',
    [
      [1, withB('standby')],
      [300, adding('')],
    ],
    [],
  ],
  [
    'a new service that fails',
    [
      [1, withB('standby')],
      [40, adding('it ended')],
    ],
    [LOSS],
  ],
  [
    'an outage that is just ending',
    [
      [28, DOWN],
      [10, PROMOTING],
      [60, READY],
    ],
    [],
  ],
  [
    'a switchover soon after outages',
    [
      [29, FULL],
      [10, READY],
      [3, SWITCHING],
      [60, READY],
    ],
    [],
  ],
  ['a switchover that hangs', [[40, SWITCHING]], ['down: nobody is master']],
  ['a promotion that hangs', [[70, PROMOTING]], ['down: the master a is not running its services']],
  ['a rolling restart', [[600, RESTART]], []],
  [
    'an election',
    [
      [10, NO_LEADER],
      [60, READY],
    ],
    [],
  ],
  [
    'no leader',
    [
      [600, NO_LEADER],
      [5, LOST],
      [60, READY],
    ],
    ['no leader'],
  ],
  ['no leader, next to an elector of higher rank', [[600, { ...NO_LEADER, electors: others }]], []],
  ['no leader in maintenance', [[600, { ...NO_LEADER, maintenance: true }]], []],
  [
    'a group',
    [
      [60, web(READY)],
      [60, web(LOST)],
    ],
    [`web: ${FIRST}`, `web: ${LOSS}`],
  ],
];

for (const [title, history, said] of CASES) {
  test(`protection: ${title}`, (t) => {
    t.deepEqual(play([[60, READY], ...history]), [FIRST, ...said]);
  });
}

test('a cluster that was never protected loses nothing, and one without services is not protected', (t) => {
  t.deepEqual(
    play([
      [600, EMPTY],
      [600, LOST],
      [5, READY],
      [600, LOST],
      [600, NO_LEADER],
    ]),
    [],
  );
});

test('a restarted elector continues from the timeline', (t) => {
  t.deepEqual(
    play(
      [
        [60, LOST],
        [60, READY],
      ],
      [eventOf(1, { rule: 'unprotected' })],
    ),
    [AGAIN],
  );
});

test('the last event is repeated before the timeline forgets it', (t) => {
  const later = Array.from({ length: 150 }, (_, index) => eventOf(index + 2, {}));
  const events = [eventOf(1, { rule: 'unprotected' }), ...later];
  t.deepEqual(play([[60, LOST]], events), ['still not protected']);
});

test('after a time without a leader, only one elector says that the protection is back', (t) => {
  const reports = (...rules: readonly Decision['rule'][]) => {
    const decisions = rules.map((rule, index) => eventOf(index + 1, { rule }));
    return leaderReportsReturn({ ...emptyView, decisions }, 2);
  };
  t.false(reports('unprotected', 'protected', 'protected'));
  t.true(reports('protected', 'unprotected'));
  t.true(reports('protected', 'unprotected', 'protected'));
});

test('the timeline shows whether a standby catches up after planned work', (t) => {
  const saidAfter = (...rules: readonly Decision['rule'][]) => {
    const events = rules.map((rule, index) => eventOf(index + 2, { rule, subject: 'b' }));
    return play([[60, withB('live')]], [eventOf(1, { rule: 'protected' }), ...events]);
  };
  t.deepEqual(saidAfter('promote'), []);
  t.deepEqual(saidAfter('stopped', 'not-heard', 'live'), []);
  t.deepEqual(saidAfter('promote', 'standby', 'not-heard', 'live'), [LOSS]);
});

test('people hear of a certificate that has to be renewed', (t) => {
  const view = { ...emptyView, leader: 'a', master: 'a', successor: 'b', runners };
  const judge = new ProtectionJudge('a');
  const sample = (...expiries: string[]) => judge.sample(view, 30_000, 30_000, expiries).changes;
  const aboutExpiry = ({ rule }: { rule: string }) => rule.startsWith('certificate');
  t.deepEqual([...sample(), ...sample()].filter(aboutExpiry), []);
  const changes = [...sample('that of b expires'), ...sample('that of b expires')];
  t.like(changes.find(aboutExpiry), { rule: 'certificate-expires', text: 'that of b expires' });
});

/** b has just been elected after the death of a. */
function afterFailover(state: 'promoting' | 'promoted'): Part {
  const services = [serviceReportOf('db', { state })];
  const times = {
    detectedAt: 0,
    demotedAt: 0,
    decidedAt: 0,
    promotedAt: undefined,
    gap: undefined,
  };
  const report = {
    epoch: 2,
    fromEpoch: 1,
    from: 'a',
    to: 'b',
    planned: false,
    margin: '',
    events: [],
    cause: '',
    ...times,
  };
  return {
    epoch: 2,
    master: 'b',
    successor: 'a',
    reports: [report],
    runners: [{ ...master, name: 'b', report: reportOf(1, { services }) }],
  };
}

test('a new master that does not serve within seconds is reported as down, with no all-clear', (t) => {
  const [slow, done] = [afterFailover('promoting'), afterFailover('promoted')];
  t.deepEqual(
    play([
      [60, READY],
      [4, slow],
      [60, done],
    ]),
    [FIRST],
  );
  t.deepEqual(
    play([
      [60, READY],
      [60, LOST],
      [200, slow],
    ]).slice(2),
    ['down: the master b is not running its services'],
  );
  t.regex(
    play([
      [60, READY],
      [5, slow],
    ]).at(-1) ?? '',
    /^down: /,
  );
});
