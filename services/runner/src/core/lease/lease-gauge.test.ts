// Tests what a master reports about the nearest that it has come to the end of its lease.
import test from 'ava';
import { definition, Trial } from '../runner-core.fixture.ts';

/** A master whose lease is renewed after each of these times. */
function renewedAfter(...waits: readonly number[]): Trial {
  const trial = Trial.master(definition('web'));
  for (const wait of waits) {
    trial.pass(wait);
    trial.promote(1);
  }
  trial.pass(200);
  return trial;
}

test('a master reports the least that was left of its lease, apart from the first one', (t) => {
  t.is(renewedAfter(1_400, 200, 1_000, 200).report?.leaseLow?.left, 600);
});

test('nothing is left of a lease that was lost', (t) => {
  t.is(renewedAfter(200, 200, 2_000).report?.leaseLow?.left, 0);
});

test('a lease that was given back does not count as lost', (t) => {
  const trial = renewedAfter(200, 200);
  trial.assign({ target: 'standby', release: 1 });
  trial.finish();
  trial.pass(5_000);
  t.is(trial.report?.leaseLow?.left, 1_400);
});
