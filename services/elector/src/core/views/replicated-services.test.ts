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

test('a set lasts since the last event about its service', (t) => {
  const others = event(20, CHANGE.inSync, '', 'web');
  t.is(sinceOf(['a', 'b'], KEEPS_UP, others, event(30, CHANGE.promoted, 'a')), 10);
});

test('a master that was elected with only its own data is alone since its promotion', (t) => {
  t.is(sinceOf(['a'], KEEPS_UP, event(30, CHANGE.promoted, 'a')), 30);
  const alone = event(40, CHANGE.inSync, '', 'db');
  t.is(sinceOf(['a'], KEEPS_UP, event(30, CHANGE.promoted, 'a'), alone), 40);
});
