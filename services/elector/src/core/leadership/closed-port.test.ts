// Tests P13: runners reach an elector no better than other electors do, so a leader behind a closed port has no master.
import test from 'ava';
import { Network } from '../elector-network.fixture.ts';

function withClosedLeader(): Network {
  const network = new Network(3);
  network.run(10_000);
  network.closePort('a');
  return network;
}

test('P13: a leader that nobody can call makes room, and stands again when its port is open', (t) => {
  const network = withClosedLeader();
  network.run(4_000);
  t.deepEqual(network.leaders(), ['a']);
  network.run(60_000);
  t.deepEqual(network.leaders(), ['b']);
  t.is(network.core('b').known.term, 2);
  network.openPort('a');
  network.run(2_000);
  network.kill('b');
  network.run(3_000);
  t.deepEqual(network.leaders(), ['a']);
  t.deepEqual(network.doubleLeaders, []);
});

test('P13: it keeps leading if the others are no majority without it', (t) => {
  const network = withClosedLeader();
  network.kill('c');
  network.run(60_000);
  t.deepEqual(network.leaders(), ['a']);
  t.is(network.core('a').known.term, 1);
});
