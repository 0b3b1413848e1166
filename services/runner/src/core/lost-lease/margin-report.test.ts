// M4: tests the report of a lost lease. It has the margin as fields, and claims a service to be down only if one of its
// scripts has checked that.
import test from 'ava';
import { definition, logged, Trial } from '../runner-core.fixture.ts';

const NOT_KNOWN = /; it is not known whether web is down: it has no stop script/;

test('M4: a demote script that succeeds proves that the service is down, even without a stop script', (t) => {
  const trial = Trial.master({ ...definition('web'), missing: ['stop'] });
  const effects = [...trial.pass(1_600 + 310), ...trial.end('web')];
  t.regex(logged(effects), /down 310 ms after the lease ended/);
  t.notRegex(logged(effects), /not known/);
});

test('M4: without demote and stop scripts, nobody knows whether the service is down', (t) => {
  const trial = Trial.master({ ...definition('web'), missing: ['demote', 'stop'] });
  t.regex(logged([...trial.pass(1_600), ...trial.end('web')]), NOT_KNOWN);
});

test('M4: the margin is reported although the epoch is released as soon as the service is down', (t) => {
  const trial = Trial.master(definition('web'));
  const effects = [
    ...trial.pass(1_600 + 310),
    ...trial.assign({ release: 1 }),
    ...trial.end('web'),
  ];
  t.regex(logged(effects), /down 310 ms after the lease ended/);
  t.is(trial.report?.released, 1);
});

test('M4: a master that hears of its successor while its lease seems to run claims no margin', (t) => {
  const trial = Trial.master(definition('web'));
  trial.assign({ target: 'standby', master: 'successor', release: 1, lease: undefined });
  trial.finish();
  const { lostLease, text = '' } =
    trial.report?.failures.find(({ action }) => action === 'lease') ?? {};
  t.regex(text, /^epoch 1: down \d+ ms after it learned of its successor, which may have been/);
  t.like(lostLease, { epoch: 1, margin: undefined, late: true });
});

for (const [down, margin, late] of [
  [310, 690, false],
  [1_040, 40, true],
] as const) {
  test(`M4: down after ${down} ms: the report has the margin`, (t) => {
    const trial = Trial.master(definition('web'));
    trial.pass(1_600 + down);
    trial.end('web');
    trial.feed({ kind: 'killed', service: 'web' });
    trial.finish();
    const { lostLease, text = '' } =
      trial.report?.failures.find(({ action }) => action === 'lease') ?? {};
    t.like(lostLease, { epoch: 1, margin, late });
    t.true(text.includes(`${margin} ms ${late ? 'after somebody' : 'before anybody'} else`));
  });
}
