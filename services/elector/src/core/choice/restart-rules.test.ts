// Tests when a rolling restart counts a host as back in sync.
import test from 'ava';
import { servicesInSyncOn } from './restart-rules.ts';
import { having, sealedAt, setOf, situation } from './rule-input.fixture.ts';

test('D6: the master must have put the set in force, unless its commits wait for nobody', (t) => {
  const inSyncWith = (commits: 'off' | 'available', inForce: number) => {
    const r = { ...having(sealedAt('', { commits, inForce })), state: 'master' } as const;
    const charter = { master: 'r', inSync: [setOf(['r', 's'], { commits })] };
    return servicesInSyncOn('s', [situation({ r, s: {} }, charter)]);
  };
  t.deepEqual(inSyncWith('available', 0), []);
  t.deepEqual(inSyncWith('available', 1), ['db']);
  t.deepEqual(inSyncWith('off', 0), ['db']);
});
