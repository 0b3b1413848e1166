// Tests that the judge of the tests with a kernel sees two active hosts, and each kind of outage.
import test from 'ava';
import { longestOutage, type Sighting, turnsIn } from './sightings.ts';

const seen = (host: string, service: Sighting['service'], ...times: readonly number[]) =>
  times.map((at) => ({ host, service, at }));

test('a move has two turns, and an address that outlasts it adds more', (t) => {
  const move = [...seen('b', 'program', 5, 7), ...seen('a', 'program', 1, 2)];
  t.is(turnsIn(move), 'a b');
  t.is(turnsIn([...move, ...seen('a', 'address', 6)]), 'a b a b');
});

test('an outage is the longest pause of either service, also at the start or the end', (t) => {
  const address = seen('a', 'address', 2, 4, 6, 8);
  const outage = (...program: readonly Sighting[]) =>
    longestOutage([...address, ...program], 0, 10);
  t.is(outage(...seen('b', 'program', 8), ...seen('a', 'program', 1, 3)), 5);
  t.is(outage(...seen('a', 'program', -1, 7)), 7);
  t.is(outage(...seen('a', 'program', 2, 11)), 8);
  t.is(outage(), 10);
});
