// Tests what a host says before the first primary, if `first-host` names another host or none.
import test from 'ava';
import { firstHostChecks, whyNotFirst } from '../rules/first-host.ts';
import { ON_B } from './snapshots.fixture.ts';

const WRONG = { ...ON_B, value: '', firstHost: 'pg-1' };

test('a first-host that names no host is a failed check, until there has been a primary', (t) => {
  const [check] = firstHostChecks(WRONG, 0);
  t.like(check, { name: 'first-host', result: 'failed' });
  t.regex(whyNotFirst(WRONG) ?? '', /^first-host is pg-1, but the hosts are a, b/);
  for (const other of [{ value: ON_B.value }, { members: [] }, { firstHost: 'a' }])
    t.deepEqual(firstHostChecks({ ...WRONG, ...other }, 0), []);
});

test('before the first primary, another host declines with the name of the first one', (t) => {
  t.is(
    whyNotFirst({ ...WRONG, firstHost: 'a' }),
    'first-host is a, so that host must become master first',
  );
  t.is(whyNotFirst(ON_B), undefined);
});
