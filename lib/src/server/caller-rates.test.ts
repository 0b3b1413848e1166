// Tests how many calls and messages a certificate may have, with a clock that the test moves.
import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import type { Identity } from '../base/identity.ts';
import { FakeClock } from '../loop/fake-clock.fixture.ts';
import {
  MESSAGES_IN_ROW_MAX,
  MESSAGES_PER_SECOND_MAX,
  STREAMS_PER_CALLER_MAX,
} from '../rpc/limits.ts';
import type { Caller } from './caller.ts';
import { CallerRates } from './caller-rates.ts';

const SECOND = 1_000;
const WATCH = '/koi.admin.v1.AdminService/WatchCluster';
const ATTACH = '/koi.runner.v1.RunnerService/Attach';
const ALICE: Identity = { role: 'admin', name: 'alice' };
const CAROL: Identity = { role: 'admin', name: 'carol' };

function byCertificate(identity: Identity, address = '10.0.0.1'): Caller {
  return { trust: 'certificates', identities: [identity], address };
}

test('each certificate has one queue for each service, at any address', (t) => {
  const rates = new CallerRates(new FakeClock());
  const queue = rates.queueOf(byCertificate(ALICE), 'one');
  t.truthy(queue);
  t.is(rates.queueOf(byCertificate(ALICE, '10.0.0.2'), 'one'), queue);
  t.not(rates.queueOf(byCertificate(ALICE), 'other'), queue);
  t.not(rates.queueOf(byCertificate(CAROL), 'one'), queue);
});

test('the open streams of a method are limited for each certificate', (t) => {
  const rates = new CallerRates(new FakeClock());
  const alice = byCertificate(ALICE);
  const leaves = Array.from({ length: STREAMS_PER_CALLER_MAX }, () =>
    rates.enterStream(alice, WATCH),
  );
  t.throws(() => rates.enterStream(alice, WATCH), {
    message: /^32 calls of this kind are already open .*: close some of them$/,
  });
  t.notThrows(() => rates.enterStream(alice, ATTACH));
  t.notThrows(() => rates.enterStream(byCertificate(CAROL), WATCH));
  leaves[0]?.();
  t.notThrows(() => rates.enterStream(alice, WATCH));
  t.throws(() => rates.enterStream(alice, WATCH));
});

test('without certificates there is no limit', async (t) => {
  const rates = new CallerRates(new FakeClock());
  const anybody = { trust: 'open', identities: [], address: '10.0.0.1' } as const;
  t.is(rates.queueOf(anybody, 'one'), undefined);
  const count = rates.messageCounter(anybody, ATTACH);
  for (let n = 0; n < 2 * MESSAGES_PER_SECOND_MAX; n += 1) await count(10);
});

test('messages beyond the limit wait, and large ones count more', async (t) => {
  const clock = new FakeClock();
  const rates = new CallerRates(clock);
  const count = rates.messageCounter(byCertificate(ALICE), ATTACH);
  for (let n = 1; n < MESSAGES_PER_SECOND_MAX; n += 1) await count(10);
  await count(4_096 * MESSAGES_PER_SECOND_MAX);
  let read = false;
  void count(10).then(() => {
    read = true;
  });
  clock.pass(SECOND);
  await setImmediate();
  t.false(read);
  clock.pass(10);
  // After a large message the next one also waits for a turn of the loop.
  await setImmediate();
  await setImmediate();
  t.true(read);
});

test('a burst on several streams is read a few messages in each turn of the loop', async (t) => {
  const rates = new CallerRates(new FakeClock());
  let read = 0;
  const stream = async () => {
    const count = rates.messageCounter(byCertificate(ALICE), ATTACH);
    for (let n = 0; n < MESSAGES_IN_ROW_MAX; n += 1) {
      await count(10);
      read += 1;
    }
  };
  const nextTurn = setImmediate().then(() => read);
  await Promise.all([stream(), stream(), stream()]);
  t.is(await nextTurn, MESSAGES_IN_ROW_MAX);
  t.is(read, 3 * MESSAGES_IN_ROW_MAX);
});
