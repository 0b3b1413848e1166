// Tests which remembered positions outlast a new epoch (D9).
import test from 'ava';
import { DURABLE_POSITIONS_MAX } from '../facts/message.ts';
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

const ROLE = { epoch: 2, inSync: [emptySet('db')], runners: ['a', 'b'], values: [] };
const TOLD = { service: 'db', host: 'b', epoch: 2, position: '2.90' };

test('D9: a position proves nothing after an election that names none', (t) => {
  const positions = new DurablePositions();
  positions.add([TOLD], ROLE);
  t.is(positions.of('b', 'db', ROLE), '2.90');
  t.is(positions.of('b', 'db', { ...ROLE, epoch: 3 }), undefined);
});

test('D9: when there is no room for more positions, the known ones still rise', (t) => {
  const positions = new DurablePositions();
  for (let index = 0; index < DURABLE_POSITIONS_MAX; index += 1)
    positions.add([{ ...TOLD, service: `db${index}` }], ROLE);
  positions.add([TOLD, { ...TOLD, service: 'db0', position: '2.95' }], ROLE);
  t.is(positions.of('b', 'db0', ROLE), '2.95');
  t.is(positions.of('b', 'db', ROLE), undefined);
});

test('D9: a position counts only for its own host, and not before its epoch', (t) => {
  const positions = new DurablePositions();
  positions.add([TOLD, { ...TOLD, host: 'a', epoch: 3 }], ROLE);
  t.is(positions.of('a', 'db', ROLE), undefined);
  t.is(positions.of('a', 'db', { ...ROLE, epoch: 3 }), '2.90');
});

test('D9: the position of a forgotten host ends with the next election', (t) => {
  const positions = new DurablePositions();
  positions.add([TOLD], ROLE);
  const inSync = [{ ...emptySet('db'), needed: { host: 'a', data: '2.90' } }];
  t.is(positions.of('b', 'db', { ...ROLE, epoch: 3, inSync }), '2.90');
  t.is(positions.of('b', 'db', { ...ROLE, epoch: 3, inSync, runners: ['a'] }), undefined);
});
