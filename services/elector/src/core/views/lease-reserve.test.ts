// Tests what `koi-admin why` says about the leases of all runners.
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { Roster } from '../choice/roster.ts';
import { optionsFor, TIMES } from '../elector-core.fixture.ts';
import { leaseReserve } from './lease-reserve.ts';

function reserveOf(lefts: Readonly<Record<string, number>>) {
  const roster = new Roster(TIMES);
  for (const [name, left] of Object.entries(lefts)) {
    roster.connect(name, 'session', '', 0);
    roster.report(name, 'session', reportOf(1, { leaseLow: { left, lowTime: 1_000 } }), 0);
  }
  return leaseReserve({ roster, options: optionsFor('a'), wall: 6_000 });
}

test('the lowest lease of all runners counts, and is tight below a quarter', (t) => {
  t.is(reserveOf({}), undefined);
  t.like(reserveOf({ a: 1_300, b: 400 }), { runner: 'b', left: 400, tight: false });
  const text = 'at worst 399 ms of 1.6 s was left, on a 5.0 s ago';
  t.like(reserveOf({ a: 399, b: 400 }), { tight: true, text });
  t.regex(reserveOf({ a: 0 })?.text ?? '', /^at worst nothing of/);
});
