// What the plan says of removals, and which adoptions it refuses.
import type { UpgradeAnswer } from '@koi/lib/services/major-upgrade';
import test from 'ava';
import { describeRemoval, requireReplaceable } from './removal-plan.ts';

test('the plan of --finish has paths and sizes, and names what stays', (t) => {
  const kept = [{ path: '/data/log', reason: 'koi does not know it' }];
  const answer = { notes: [], removal: { removed: [{ path: '/data', bytes: 3 * 2 ** 29 }], kept } };
  t.deepEqual(describeRemoval(new Map([['a', answer]])), [
    'a: removes 1.5 GiB in /data',
    'a: keeps /data/log: koi does not know it',
  ]);
  t.throws(() => describeRemoval(new Map([['a', { notes: [] }]])), { message: /has not reported/ });
});

test('an adoption replaces no databases of another server', (t) => {
  const adopting = (found: UpgradeAnswer['found']) => () => {
    const converted = { notes: [], found: { system: '7', isManaged: false } };
    requireReplaceable(
      new Map([
        ['a', converted],
        ['b', { notes: [], found }],
      ]),
      'a',
      {},
    );
  };
  t.notThrows(adopting(undefined));
  t.notThrows(adopting({ system: '7', isManaged: false }));
  t.notThrows(adopting({ system: '8', isManaged: true }));
  t.throws(adopting({ system: '8', isManaged: false }), {
    message: /^on b, .* contains different databases/,
  });
});
