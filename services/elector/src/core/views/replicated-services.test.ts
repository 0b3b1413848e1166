// Tests what the cluster says about the hosts that have every confirmed commit.
import test from 'ava';
import { emptySet } from '../choice/sealed-data.ts';
import { type Decision, foundingCharter } from '../facts/charter.ts';
import { CHANGE, type EventRule } from '../facts/rule-names.ts';
import { replicatedServices } from './cluster-view.ts';

const event = (at: number, rule: EventRule, subject: string, service?: string): Decision => ({
  number: at,
  kind: 'change',
  at,
  term: 1,
  epoch: 1,
  subject,
  rule,
  text: '',
  rejected: [],
  ...(service && { service }),
});

const KEEPS_UP = event(10, CHANGE.inSync, '', 'db');

/** Since when the service db has had these members. */
function sinceOf(members: readonly string[], ...decisions: readonly Decision[]) {
  const charter = {
    ...foundingCharter(),
    master: 'a',
    inSync: [emptySet('db', members)],
    decisions,
  };
  return replicatedServices(charter)[0]?.since;
}

const ELECTED = { ...event(30, 'only-one', 'a'), kind: 'decision' } as const;

test('a set lasts since the last event about its service', (t) => {
  const others = event(20, CHANGE.inSync, '', 'web');
  t.is(sinceOf(['a', 'b'], KEEPS_UP, others, ELECTED), 10);
});

test('a master that was elected with only its own data is alone since its election', (t) => {
  t.is(sinceOf(['a'], KEEPS_UP, ELECTED), 30);
  const alone = event(40, CHANGE.inSync, '', 'db');
  t.is(sinceOf(['a'], KEEPS_UP, ELECTED, alone), 40);
});
