// Tests which remembered positions outlast a new epoch (D9).
import test from 'ava';
import { DurablePositions } from './durable-positions.ts';
import { emptySet } from './sealed-data.ts';

test('an election lowers a position to the one that it names, but a resumption does not', (t) => {
  const set = { ...emptySet('db'), needed: { host: 'a', data: '1.50' } };
  const role = { epoch: 2, inSync: [set], runners: ['a', 'b'], values: [] };
  const positions = new DurablePositions();
  positions.add([{ service: 'db', host: 'b', epoch: 2, position: '2.90' }], role);
  t.is(positions.of('b', 'db', { ...role, epoch: 3 }), '1.50');
  t.is(positions.of('b', 'db', { ...role, epoch: 3, promotedIn: 2 }), '2.90');
});
