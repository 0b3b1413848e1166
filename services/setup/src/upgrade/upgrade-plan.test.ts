// Tests the estimate of the time for which clients cannot write.
import test from 'ava';
import { describePause } from './upgrade-plan.ts';

function pauseWith(load: number): string {
  const services = [{ service: 'db', pauseLimit: 30_000 }];
  const facts = new Map([
    ['a', { services, load: 0.1 }],
    ['b', { services, load }],
    ['witness', { services: [], load: 50 }],
  ]);
  return describePause('db', { facts }, 3_000).join('\n');
}

test('the predicted pause grows with the load of the busiest host that has the database', (t) => {
  t.regex(pauseWith(0.9), /about 15 s.*clients wait, and stay connected$/);
  t.regex(pauseWith(4), /about 55 s.*\nrisk: PgBouncer's clients get errors after 30 s/);
});
