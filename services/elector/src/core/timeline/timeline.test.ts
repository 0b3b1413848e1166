// Tests the timeline's limits: how many events of each kind it keeps, and how long each may be.
import test from 'ava';
import { charterOf } from '../elector-core.fixture.ts';
import {
  CHANGES_MAX,
  type Charter,
  DECISIONS_MAX,
  type EventKind,
  type Rejection,
  WITH_REJECTIONS_BYTES_MAX,
} from '../facts/charter.ts';
import { REPEATS_KEPT } from './repeated-events.ts';
import { type EventContext, eventOf, withEvents } from './timeline-writer.ts';

function context(kind: EventKind): EventContext {
  return { kind, term: 3, epoch: 2, at: 1_000 };
}

function grown(charter: Charter, kind: EventKind, count: number): Charter {
  const fresh = Array.from({ length: count }, (_, index) =>
    eventOf({ subject: `r${index}`, rule: 'leader', text: `${kind} ${index}` }, context(kind)),
  );
  return { ...charter, decisions: withEvents(charter, fresh) };
}

test('decisions and changes share one order and one counter', (t) => {
  const one = grown(charterOf(1), 'change', 2);
  const two = grown(one, 'decision', 1);
  const three = grown(two, 'change', 1);
  t.deepEqual(
    three.decisions.map(({ number, kind }) => `${number} ${kind}`),
    ['1 change', '2 change', '3 decision', '4 change'],
  );
});

test('no number of changes pushes out a decision', (t) => {
  const decided = grown(charterOf(1), 'decision', 3);
  const { decisions } = grown(decided, 'change', CHANGES_MAX + 50);
  t.is(decisions.filter(({ kind }) => kind === 'decision').length, 3);
  const changes = decisions.filter(({ kind }) => kind === 'change');
  t.is(changes.length, CHANGES_MAX);
  t.is(changes[0]?.text, 'change 50', 'the oldest changes are forgotten');
  t.is(changes.at(-1)?.number, 3 + CHANGES_MAX + 50, 'their numbers are not used again');
});

test('no number of decisions pushes out a change', (t) => {
  const { decisions } = grown(grown(charterOf(1), 'change', 2), 'decision', DECISIONS_MAX + 1);
  t.is(decisions.filter(({ kind }) => kind === 'change').length, 2);
  t.is(decisions.filter(({ kind }) => kind === 'decision').length, DECISIONS_MAX);
});

/** Two hosts decline in turn. */
function withDeclines(charter: Charter, count: number, interval: number): Charter {
  let { decisions } = charter;
  for (let epoch = 1; epoch <= count; epoch += 1) {
    const subject = epoch % 2 === 0 ? 'a' : 'b';
    const note = { subject, rule: 'only-one', text: `${subject} in epoch ${epoch}` } as const;
    const event = eventOf(note, { ...context('decision'), at: epoch * interval });
    decisions = withEvents({ decisions }, [event]);
  }
  return { ...charter, decisions };
}

test('repeated events push out each other, except the first and the last ones', (t) => {
  const before = grown(charterOf(1), 'decision', DECISIONS_MAX - 2 * (1 + REPEATS_KEPT));
  const { decisions } = withDeclines(before, 500, 3_000);
  t.deepEqual(decisions.slice(0, before.decisions.length), before.decisions);
  t.deepEqual(
    decisions.slice(before.decisions.length).map(({ text }) => Number(text.split(' ').at(-1))),
    [1, 2, 491, 492, 493, 494, 495, 496, 497, 498, 499, 500],
  );
});

test('events that repeat only now and then leave no gap', (t) => {
  const { decisions } = withDeclines(charterOf(1), DECISIONS_MAX + 10, 3_600_000);
  t.is(decisions[0]?.number, 11);
});

function bytesOf(text: string, rejected: readonly Rejection[]): number {
  const all = [text, ...rejected.map(({ runner, rule, reason }) => runner + rule + reason)];
  return new TextEncoder().encode(all.join('')).length;
}

function rejections(count: number): readonly Rejection[] {
  return Array.from({ length: count }, (_, index) => ({
    runner: `runner-${index}`,
    rule: 'not-standby',
    reason: 'live: a service is not promotable',
  }));
}

test('an event keeps its rejections if there is room', (t) => {
  const note = {
    subject: 'r',
    rule: 'only-one',
    text: 'r is promoted',
    rejected: rejections(4),
  } as const;
  t.deepEqual(eventOf(note, context('decision')).rejected, rejections(4));
});

test('without enough room, the last rejection says how many are left out', (t) => {
  const text = 'ü'.repeat(50);
  const { rejected } = eventOf(
    { subject: 'r', rule: 'only-one', text, rejected: rejections(30) },
    context('decision'),
  );
  t.true(bytesOf(text, rejected) <= WITH_REJECTIONS_BYTES_MAX);
  t.deepEqual(rejected.slice(0, -1), rejections(rejected.length - 1));
  t.true(rejected.length > 3);
  t.deepEqual(rejected.at(-1), {
    runner: '',
    rule: '',
    reason: `and ${30 - rejected.length + 1} more`,
  });
});

test('a text that fills an event leaves no room for a rejection', (t) => {
  const { text, rejected } = eventOf(
    { subject: 'r', rule: 'only-one', text: '€'.repeat(400), rejected: rejections(2) },
    context('decision'),
  );
  t.is(text, '€'.repeat(333));
  t.deepEqual(rejected, []);
});
