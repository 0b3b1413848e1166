// Tests the rules that choose a master: one case for each rule that rejects a runner, and for each preference.

import type { Report } from '@koi/lib/protocol/report';
import { downReportOf, reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { charterOf, optionsFor } from '../elector-core.fixture.ts';
import type { Charter } from '../facts/charter.ts';
import type { RejectionRule } from '../facts/rule-names.ts';
import { Peers } from '../leadership/peers.ts';
import { rejection } from './eligibility.ts';
import { stillPromoted } from './obstacle.ts';
import { RepeatedDeclines } from './repeated-declines.ts';
import { awaitsFitSuccessor } from './restart-rules.ts';
import { Roster } from './roster.ts';
import { having, NOW, setOf, situation } from './rule-input.fixture.ts';
import { choose } from './rules.ts';
import { objectionTo } from './successor-objection.ts';

const REJECTED: readonly {
  readonly title: string;
  readonly rule: RejectionRule;
  readonly reason: RegExp;
  readonly report?: Partial<Report>;
  readonly charter?: Partial<Charter>;
  readonly age?: number;
}[] = [
  {
    title: 'older than three heartbeats + 50 ms',
    rule: 'not-heard',
    reason: /no response for 650 ms/,
    age: 650,
  },
  {
    title: 'still in maintenance',
    rule: 'in-maintenance',
    reason: /maintenance/,
    report: { maintenance: true },
  },
  { title: 'passive', rule: 'passive', reason: /passive/, report: { mode: 'passive' } },
  {
    title: 'stopped by an administrator',
    rule: 'stopped',
    reason: /administrator/,
    charter: { stopped: ['r'] },
  },
  { title: 'live', rule: 'not-standby', reason: /not ready/, report: { state: 'live' } },
  { title: 'stopped', rule: 'not-standby', reason: /stopped/, report: { state: 'stopped' } },
  { title: 'failed', rule: 'not-standby', reason: /failed/, report: { state: 'failed' } },
];

for (const { title, rule, reason, report = {}, charter = {}, age = 0 } of REJECTED) {
  test(`rejected: ${title}`, (t) => {
    const given = situation({ r: report }, charter, age);
    const choice = choose(given);
    t.is(choice.chosen, undefined);
    t.is(choice.rejections[0]?.rule, rule);
    t.regex(choice.rejections[0]?.reason ?? '', reason);
  });
}

test('electable: a report just within three heartbeats + 50 ms', (t) => {
  t.is(choose(situation({ r: {} }, {}, 649)).chosen?.name, 'r');
});

test('rejected: no report, a broken stream, other protocol times', (t) => {
  const given = situation({ r: undefined, s: {} });
  const silent = given.roster.get('r');
  t.is(silent === undefined ? '' : rejection(silent, given)?.rule, 'not-heard');
  given.roster.disconnect('s', 's', NOW);
  const broken = given.roster.get('s');
  t.is(broken === undefined ? '' : rejection(broken, given)?.rule, 'not-connected');
  given.roster.connect('u', 'u', 'other', NOW);
  given.roster.report('u', 'u', reportOf(1), NOW);
  const other = given.roster.get('u');
  t.is(other === undefined ? '' : rejection(other, given)?.rule, 'other-times');
});

test('a live runner is rejected with the service that is not promotable', (t) => {
  const service = {
    name: 'web',
    priority: 20,
    state: 'started',
    promotable: false,
    action: '',
    processId: 0,
    failure: '',
  } as const;
  const given = situation({ r: { state: 'live', services: [service] } });
  t.is(choose(given).rejections[0]?.reason, 'web is not promotable');
  const checks = [{ name: 'first-host', result: 'failed', text: 'first-host is x' }] as const;
  const stuck = situation({ r: { state: 'live', services: [{ ...service, checks }] } });
  t.is(choose(stuck).rejections[0]?.reason, 'web is not promotable: first-host is x');
  const failure = 'its scripts will not be run';
  const refused = situation({ r: { state: 'live', services: [{ ...service, failure }] } });
  t.is(choose(refused).rejections[0]?.reason, 'web: its scripts will not be run');
});

test("the administrator's target is chosen before anything else", (t) => {
  const choice = choose(situation({ r: { priority: 9 }, s: {} }, { target: 's' }));
  t.is(choice.chosen?.name, 's');
  t.like(choice, { rule: 'target' });
});

test('higher priority first, before uptime', (t) => {
  const choice = choose(situation({ r: { priority: 1, uptime: 5 }, s: { uptime: 500 } }));
  t.is(choice.chosen?.name, 'r');
  t.like(choice, { rule: 'highest-priority' });
});

test('an uptime is as old as its report', (t) => {
  const options = optionsFor('a');
  const roster = new Roster(options.times);
  // r has the longer uptime, but s has reported later.
  for (const [name, uptime, age] of [
    ['r', 1_000, 190],
    ['s', 1_100, 10],
  ] as const) {
    roster.connect(name, name, 'times', NOW - age);
    roster.report(name, name, reportOf(1, { uptime }), NOW - age);
  }
  t.is(choose({ charter: charterOf(1), roster, options, now: NOW }).chosen?.name, 'r');
});

test('with equal priorities the longest uptime decides, then the greatest name', (t) => {
  const longest = choose(situation({ r: { uptime: 500 }, s: { uptime: 5 } }));
  t.is(longest.chosen?.name, 'r');
  t.like(longest, { rule: 'longest-uptime' });
  const equal = choose(situation({ r: { uptime: 5 }, s: { uptime: 5 } }));
  t.is(equal.chosen?.name, 's');
  t.like(equal, { rule: 'greatest-name' });
});

test('a runner that failed within the last minute is held back, unless it is the only candidate', (t) => {
  const failed = { sinceFailure: 41_000, uptime: 500_000 };
  const choice = choose(situation({ r: failed, s: {} }));
  t.is(choice.chosen?.name, 's');
  t.is(choice.rejections[0]?.rule, 'recently-failed');
  t.regex(choice.rejections[0]?.reason ?? '', /failed 41.0 s ago, and is held back for 60.0 s/);
  t.is(choose(situation({ r: failed })).chosen?.name, 'r');
  t.is(choose(situation({ r: { ...failed, sinceFailure: 60_000 }, s: {} })).chosen?.name, 'r');
});

test('a heard runner that is still promoted blocks a choice, unless it was released or counted out', (t) => {
  const promoted = { promoted: true };
  t.is(stillPromoted(situation({ r: promoted, s: {} }), new Set()), 'r');
  t.is(stillPromoted(situation({ r: promoted, s: {} }), new Set(['r'])), undefined);
  t.is(stillPromoted(situation({ r: promoted, s: {} }, {}, 600), new Set()), undefined);
});

test('M10: declines that are a minute apart are not in a row, so the host does not rest', (t) => {
  const restsAfter = (gap: number) => {
    const given = situation({ r: { declined: 'db: no' } });
    const declines = new RepeatedDeclines();
    for (const entry of given.roster.all()) {
      for (const now of [NOW, NOW + gap, NOW + 2 * gap]) {
        declines.elected(entry, given.charter);
        declines.update(entry, now);
      }
    }
    return declines.resting({ ...given, now: NOW + 2 * gap }).has('r');
  };
  t.true(restsAfter(59_999));
  t.false(restsAfter(60_000));
});

test('M15: a restart waits for a fit successor only in a group of which the host is master', (t) => {
  const given = situation(
    { r: { state: 'master' }, s: { services: [downReportOf('web')] } },
    { master: 'r' },
  );
  t.true(awaitsFitSuccessor('r', given));
  t.false(awaitsFitSuccessor('s', given));
});

test('M15: the leader objects to a successor whose elector is silent, if load balancers ask that elector', (t) => {
  const flawWith = (http: 'network' | 'local', heardAt: number) => {
    const given = situation({ a: { state: 'master' }, b: {} }, { master: 'a' });
    const peers = new Peers(given.options);
    peers.condition = { http, httpProblem: '', diskProblem: '' };
    for (const peer of peers.listed()) {
      peer.condition = peers.condition;
      peer.heardAt = heardAt;
    }
    return objectionTo('b', { ...given, peers })?.flaw;
  };
  t.is(flawWith('network', 0), 'would not be reached by the clients');
  t.is(flawWith('network', NOW), undefined);
  t.is(flawWith('local', 0), undefined);
});

test('D6: a host that lacks a database is rejected, unless that promises nothing', (t) => {
  const ruleWith = (commits: 'available' | 'off') =>
    choose(situation({ r: having() }, { inSync: [setOf(['r'], { commits })] })).rejections[0]?.rule;
  t.is(ruleWith('available'), 'lacks-service');
  t.is(ruleWith('off'), undefined);
});
