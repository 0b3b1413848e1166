// Tests after which setbacks `koi-admin why` advises longer leases.
import { PRESETS } from '@koi/lib/config/timing-rules';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { Roster } from '../choice/roster.ts';
import { optionsFor } from '../elector-core.fixture.ts';
import type { Times } from '../facts/options.ts';
import type { EventRule } from '../facts/rule-names.ts';
import { timesAdvice } from './times-advice.ts';

/** The moment of the setback. */
const AT = 3_600_000;

interface Story {
  /** What was left of r's lease. */
  readonly left?: number;
  /** The events about r, each with its time after the setback and its epoch. */
  readonly events?: readonly (readonly [rule: EventRule, after: number, epoch: number])[];
  /** The same times for the leaders' beginnings, the start of r, and the question. */
  readonly leaders?: readonly number[];
  readonly started?: number;
  readonly asked?: number;
  readonly times?: Times;
}

function adviceAfter(story: Story): string {
  const { left, events = [], leaders = [], started = -AT, asked = 900_000 } = story;
  const { times = PRESETS.default } = story;
  const roster = new Roster(times);
  roster.connect('r', 'session', '', 0);
  const leaseLow = left === undefined ? undefined : { left, lowTime: AT };
  roster.report('r', 'session', reportOf(1, { uptime: asked - started, leaseLow }), 0);
  const common = { kind: 'change', term: 1, subject: 'r', text: '', rejected: [] } as const;
  return timesAdvice({
    roster,
    options: { ...optionsFor('a'), times },
    now: 0,
    wall: AT + asked,
    leaders: leaders.map((after) => AT + after),
    events: [['only-one', -60_000, 1] as const, ...events].map(([rule, after, epoch], number) => {
      const kind = rule === 'only-one' ? 'decision' : 'change';
      return { ...common, kind, number, rule, epoch, at: AT + after };
    }),
  });
}

const FIVE_LEADERS = [0, 10_000, 20_000, 30_000, 40_000];
const gone = ['not-heard', 0, 1] as const;

const CASES: readonly (readonly [title: string, story: Story, says: RegExp | undefined])[] = [
  ['a near miss', { left: 399 }, /ago, r nearly lost its lease\. .*set-times virtual/],
  [
    'a near miss with the virtual times',
    { left: 399, times: PRESETS.virtual },
    /set-times patient/,
  ],
  ['enough of the lease', { left: 400 }, undefined],
  ['a near miss at the death of a leader', { left: 399, leaders: [-5] }, undefined],
  ['a near miss of last month', { left: 399, asked: 30 * 86_400_000 }, undefined],
  ['a lease lost in a pause', { left: 0, events: [['lease-lost', 300, 1]] }, /r lost its lease/],
  ['a lease lost in a long outage', { left: 0, events: [['lease-lost', 60_000, 1]] }, undefined],
  ['a pause of the clock too', { events: [gone, ['standby', 4_500, 2]] }, /r lost its role/],
  ['a silence that cost nothing', { events: [gone, ['master', 300, 1]] }, undefined],
  ['a death', { events: [gone] }, undefined],
  ['a quick reboot', { events: [gone, ['live', 6_000, 2]], started: 5_000 }, undefined],
  ['a long cut', { events: [gone, ['standby', 60_000, 2]] }, undefined],
  ['leaders that keep changing', { leaders: FIVE_LEADERS }, /changed 5 times within 40/],
  ['four leaders', { leaders: FIVE_LEADERS.slice(1) }, undefined],
  ['five leaders in an hour', { leaders: [-3_000_000, ...FIVE_LEADERS.slice(1)] }, undefined],
  ['leaders that change as hosts restart', { leaders: FIVE_LEADERS, started: 35_000 }, undefined],
  [
    "a longer master's lease alone",
    { leaders: FIVE_LEADERS, times: { ...PRESETS.default, masterLease: 20_000 } },
    /timing: virtual/,
  ],
  ['the patient times', { left: 1, leaders: FIVE_LEADERS, times: PRESETS.patient }, undefined],
];

for (const [title, story, says] of CASES) {
  test(`${says === undefined ? 'no advice' : 'advice'}: ${title}`, (t) => {
    t.regex(adviceAfter(story), says ?? /^$/);
  });
}
