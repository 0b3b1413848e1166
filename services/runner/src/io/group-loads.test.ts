// Tests that the groups of a host share the number of services that it promotes.
import test from 'ava';
import type { Input } from '../core/facts/input.ts';
import { definition, Trial } from '../core/runner-core.fixture.ts';
import { GroupLoads } from './group-loads.ts';

test('two large groups get equal shares, and a small one all that it needs', (t) => {
  const loads = new GroupLoads();
  const groups = [70, 70, 3].map((length) => {
    const services = Array.from({ length }, (_, index) => definition(`s${index}`));
    const trial = Trial.standby(...services);
    const feed = (input: Input) => void trial.feed(input);
    loads.set(feed, services);
    return { trial, feed };
  });
  const promote = ({ trial }: { trial: Trial }) => {
    trial.promote(1);
    trial.finish();
    return trial.runner.services.filter(({ state }) => state === 'promoted').length;
  };
  t.deepEqual(groups.map(promote), [26, 26, 3]);
  for (const { feed } of groups.splice(0, 1)) loads.set(feed, []);
  t.deepEqual(groups.map(promote), [70, 3]);
});
