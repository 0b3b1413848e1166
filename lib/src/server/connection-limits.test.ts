// Tests which connections are admitted, with a clock that the test moves.
import test from 'ava';
import { FakeClock } from '../loop/fake-clock.fixture.ts';
import {
  CONNECTIONS_PER_ADDRESS_MAX,
  HANDSHAKES_OF_STRANGERS,
  HANDSHAKES_PER_ADDRESS,
} from '../rpc/limits.ts';
import { ConnectionLimits } from './connection-limits.ts';

const SECOND = 1_000;

/** Long enough for every bucket to be full again. */
const LATER = 60 * SECOND;

function stage(expected: readonly string[] = []) {
  const clock = new FakeClock();
  const limits = new ConnectionLimits(clock, expected);
  /** Admits a connection. A refusal fails the test. */
  const letIn = (from: string) => {
    const refusal = limits.admit(from);
    if (refusal !== undefined) throw new Error(`${from} is refused: ${refusal}`);
    return { prove: () => limits.prove(from), release: () => limits.release(from) };
  };
  /** Opens connections and proves each of them until one is refused. Returns them and the refusal. */
  const fill = (from: (n: number) => string, max: number) => {
    for (let n = 0; n < max; n += 1) {
      clock.pass(SECOND);
      const refusal = limits.admit(from(n));
      if (refusal !== undefined) return { count: n, refusal };
      limits.prove(from(n));
    }
    return { count: max, refusal: '' };
  };
  return { clock, limits, letIn, fill };
}

test('connections from one address are limited, and a closed one makes room', (t) => {
  const { letIn, fill, limits } = stage();
  const first = letIn('a');
  first.prove();
  const { count, refusal } = fill(() => 'a', 2 * CONNECTIONS_PER_ADDRESS_MAX);
  t.is(count, CONNECTIONS_PER_ADDRESS_MAX - 1);
  t.regex(refusal, /connections from this address are already open/);
  first.release();
  t.not(typeof limits.admit('a'), 'string');
  t.is(typeof limits.admit('a'), 'string');
});

test('the rate of handshakes from one address is limited', (t) => {
  const { clock, limits, letIn } = stage();
  for (let n = 0; n < HANDSHAKES_PER_ADDRESS.burst; n += 1) letIn('a').release();
  t.regex(String(limits.admit('a')), /too many connections were opened within a second/);
  clock.pass(SECOND);
  for (let n = 0; n < HANDSHAKES_PER_ADDRESS.rate; n += 1) letIn('a').release();
  t.is(typeof limits.admit('a'), 'string');
  t.not(typeof limits.admit('b'), 'string');
});

test('strangers share one rate, and known peers do not wait behind them', (t) => {
  const { clock, limits, letIn } = stage();
  const known = letIn('known');
  known.prove();
  known.release();
  clock.pass(LATER);
  for (let n = 0; n < HANDSHAKES_OF_STRANGERS.burst; n += 1) letIn(`stranger ${n}`).release();
  t.is(typeof limits.admit('one more'), 'string');
  letIn('known').release();
  clock.pass(SECOND);
  for (let n = 0; n < HANDSHAKES_OF_STRANGERS.rate; n += 1) letIn(`later ${n}`).release();
  t.is(typeof limits.admit('one more'), 'string');
});

test('strangers are the first addresses to be forgotten', (t) => {
  const { clock, limits, letIn } = stage();
  const known = letIn('known');
  known.prove();
  known.release();
  for (let n = 0; n < 2_000; n += 1) {
    clock.pass(SECOND);
    letIn(`stranger ${n}`).release();
  }
  for (let n = 0; n < HANDSHAKES_OF_STRANGERS.burst; n += 1) limits.admit(`last ${n}`);
  t.is(typeof limits.admit('one more'), 'string');
  t.not(typeof limits.admit('known'), 'string');
});

test('64 runners and 5 electors are admitted at once, from one address or from many', (t) => {
  const one = stage();
  const many = stage();
  t.notThrows(() => {
    for (let n = 0; n < 69; n += 1) {
      one.letIn('127.0.0.1');
      many.letIn(`10.0.0.${n}`);
    }
  });
});

test('expected hosts are known from the start, before any of them has connected', (t) => {
  const { limits } = stage(['10.0.0.2']);
  for (let n = 0; n < 2 * HANDSHAKES_OF_STRANGERS.burst; n += 1) limits.admit(`stranger ${n}`);
  t.is(typeof limits.admit('10.0.0.3'), 'string');
  t.not(typeof limits.admit('10.0.0.2'), 'string');
  t.not(typeof limits.admit('::ffff:10.0.0.2'), 'string');
});
