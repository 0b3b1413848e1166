// Tests when a master lists its clients, and when it wakes those of the last one.
import test from 'ava';
import { type ClientEffect, ClientWatch, type Holding } from './client-watch.ts';

const STANDBY: Holding = { epoch: 0, addresses: [] };
const MASTER: Holding = { epoch: 2, addresses: ['192.0.2.10'] };

/** The times of an effect, if each holding lasts for a minute and is reported every 100 ms. */
function timesOf(effect: ClientEffect, ...holdings: readonly Holding[]): readonly number[] {
  const watch = new ClientWatch();
  return holdings.flatMap((holding, minute) =>
    Array.from({ length: 600 }, (_, index) => minute * 60_000 + index * 100).filter((now) =>
      watch.step(holding, now).includes(effect),
    ),
  );
}

test('a new master wakes at once, and a few times more', (t) => {
  t.deepEqual(timesOf('wake', STANDBY, MASTER), [60_000, 60_600, 61_500, 64_000, 70_000, 90_000]);
});

test('a restarted koi-runner wakes nobody', (t) => {
  t.deepEqual(timesOf('wake', MASTER), []);
});

test('only a master with a lease and an address lists, twice a second', (t) => {
  t.is(timesOf('list', MASTER).length, 120);
  t.deepEqual(timesOf('list', STANDBY, { ...MASTER, epoch: 0 }, { ...MASTER, addresses: [] }), []);
});
