// Tests the reports of the changes of master: what they say about the data, and that they outlast their events.
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { ServiceReport } from '@koi/lib/protocol/report';
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import { digestOf } from '@koi/lib/settings/setting-digests';
import test from 'ava';
import { dataReports } from '../choice/data-reports.ts';
import type { RuleInput } from '../choice/rule-input.ts';
import { type Decision, foundingCharter } from '../facts/charter.ts';
import { type DataReason, type FailoverView, REPORTS_MAX } from '../facts/failover.ts';
import type { EventRule } from '../facts/rule-names.ts';
import { failoversOf } from './failovers.ts';
import { reportsAfter } from './incident-reports.ts';
import { eventOf, withEvents } from './timeline-writer.ts';

const DECISIONS: readonly EventRule[] = ['only-one', 'accept-loss', 'promote'];

/** A timeline with its reports, to which events are added one commit at a time. */
class History {
  decisions: readonly Decision[] = [];
  reports: readonly FailoverView[] = [];
  master = 'a';
  /** What the next election means for the data. */
  reason: DataReason = 'in-sync';
  #epoch = 0;
  #at = 0;

  add(rule: EventRule, subject: string, text: string = rule): void {
    if (rule === 'only-one') this.#epoch += 1;
    this.#at += 1_000;
    const kind = DECISIONS.includes(rule) ? 'decision' : 'change';
    const event = eventOf(
      { subject, rule, text },
      { kind, term: 1, epoch: this.#epoch, at: this.#at },
    );
    const events = withEvents(this, [event]);
    const data = [{ service: 'db', reason: this.reason, check: '' }];
    const news = { events, count: 1, group: undefined, data, leftOutOn: () => ['web'] };
    this.decisions = events;
    this.reports = reportsAfter(this.reports, news) ?? this.reports;
  }

  failOver(): void {
    if (this.#epoch > 0) this.add('not-heard', this.master, `${this.master} is silent`);
    this.master = this.master === 'a' ? 'b' : 'a';
    this.add('only-one', this.master);
    this.add('promoted', this.master);
  }
}

test('a report stays whole when the timeline has forgotten its end', (t) => {
  const history = new History();
  history.failOver();
  history.failOver();
  const before = failoversOf(history);
  t.like(before.at(-1), {
    from: 'b',
    to: 'a',
    cause: 'b is silent',
    gap: 2_000,
    leftOut: ['web'],
    data: [{ service: 'db' }],
  });
  for (let count = 0; count < 500; count += 1) history.add('elector-heard', `host-${count}`);
  t.false(history.decisions.some(({ rule }) => rule === 'promoted'));
  t.deepEqual(failoversOf(history), before);
});

test('an accepted loss is reported with the promotion that completes, and with no later one', (t) => {
  const history = new History();
  history.failOver();
  history.reason = 'accept-loss';
  history.add('only-one', 'b');
  history.reason = 'in-sync';
  history.add('released', 'b');
  history.add('only-one', 'b');
  history.add('promoted', 'b');
  history.failOver();
  t.deepEqual(
    history.reports.map(({ data }) => data?.[0]?.reason),
    ['in-sync', 'accept-loss', 'accept-loss', 'in-sync'],
  );
});

test('the newest reports are kept', (t) => {
  const history = new History();
  for (let count = 0; count < REPORTS_MAX + 5; count += 1) history.failOver();
  t.deepEqual([history.reports.length, history.reports[0]?.epoch], [REPORTS_MAX, 6]);
  t.true(history.reports.every(({ gap }) => gap === 2_000));
});

const SET: InSyncSet = {
  service: 'db',
  number: 1,
  members: ['a', 'b'],
  next: [],
  commits: 'available',
  needed: undefined,
  end: undefined,
};
const AFTER_LOSS = { members: ['b'], needed: { data: '0', host: 'b' } };
const failing = (name: string) => ({ checks: [{ name, result: 'failed', text: '' }] }) as const;

const ROWS: readonly (readonly [
  string,
  Partial<InSyncSet>,
  Partial<ServiceReport>,
  string,
  EventRule?,
])[] = [
  ['commits have waited', {}, {}, 'in-sync'],
  ['the server has crashed', {}, failing('answers'), 'in-sync'],
  [
    'the primary has stopped in order',
    { commits: 'off', end: { data: '1.9', host: 'a' } },
    {},
    'handed-over',
  ],
  ['commits have not waited', { commits: 'off' }, {}, 'asynchronous'],
  [
    'files were copied',
    { commits: 'off' },
    { digests: `agent=${digestOf('files')}` },
    'copied-files',
  ],
  ['some commits have not waited', {}, failing('all-commits-wait'), 'failed-check'],
  ['the new master lacks the unlogged rows', {}, failing('has-unlogged-rows'), 'unlogged-tables'],
  ['some tables are given up', {}, { digests: 'agent=aaaa may-lose=bbbb' }, 'may-lose'],
  ['a loss was accepted', AFTER_LOSS, {}, 'accept-loss', 'accept-loss'],
  ['a loss was accepted for a named host', AFTER_LOSS, {}, 'accept-loss', 'promote'],
  [
    'a loss was accepted before the last election',
    { ...AFTER_LOSS, commits: 'off' },
    {},
    'asynchronous',
  ],
];

for (const [title, set, service, reason, order] of ROWS) {
  test(`the report on the data, if ${title}`, (t) => {
    const history = new History();
    history.add('only-one', 'a');
    if (order !== undefined) history.add(order, 'b');
    const charter = {
      ...foundingCharter(),
      decisions: history.decisions,
      inSync: [{ ...SET, ...set }],
    };
    const roster = { get: () => ({ report: { services: [serviceReportOf('db', service)] } }) };
    t.like(dataReports('b', { charter, roster } as unknown as RuleInput), [
      { service: 'db', reason },
    ]);
  });
}

test('the report does not rule out a loss if the leader has never heard the last master', (t) => {
  const history = new History();
  history.add('only-one', 'a');
  const charter = { ...foundingCharter(), decisions: history.decisions, inSync: [SET] };
  const roster = new Map([['b', { report: { services: [serviceReportOf('db')] } }]]);
  t.like(dataReports('b', { charter, roster } as unknown as RuleInput), [
    { service: 'db', reason: 'checks-unknown' },
  ]);
});
