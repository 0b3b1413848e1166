// Tests when a link counts as faulty, with streams and echoes that do as the test says.
import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import type { Instant } from '../base/time.ts';
import { FakeClock } from '../loop/fake-clock.fixture.ts';
import type { EchoResult } from './link-echo.ts';
import type { LinkFault } from './link-fault.ts';
import { LinkTrials } from './link-trials.ts';

class FakeLink {
  readonly peer: string;
  openedAt: Instant | undefined = 0;
  lastHeard: Instant | undefined = 0;
  result: EchoResult = 'passed';
  echoes = 0;
  connections = 0;
  #isConnected = false;

  constructor(peer: string) {
    this.peer = peer;
  }

  async send(): Promise<EchoResult> {
    this.echoes += 1;
    if (!this.#isConnected) this.connections += 1;
    this.#isConnected = true;
    await Promise.resolve();
    if (this.openedAt !== undefined) this.lastHeard = Number.MAX_SAFE_INTEGER;
    return this.result;
  }

  close(): void {
    this.#isConnected = false;
  }

  fail(result: EchoResult): void {
    Object.assign(this, { openedAt: undefined, lastHeard: 0, result });
  }

  reopen(): void {
    Object.assign(this, { openedAt: 1, lastHeard: 1, result: 'passed' });
  }
}

/** The trials of a daemon on `host`, with streams to the electors a and c. */
function trialsOn(host = 'b', firstOfC: EchoResult = 'passed') {
  const clock = new FakeClock();
  const [a, c] = [new FakeLink('a'), new FakeLink('c')];
  c.result = firstOfC;
  const told: (readonly LinkFault[] | undefined)[] = [];
  const trials = new LinkTrials({
    host,
    streams: [a, c],
    clock,
    echoTo: (elector) => (elector === 'a' ? a : c),
    onChange: (faults) => {
      const proven = faults?.filter(({ kind }) => kind !== 'untested') ?? [];
      if (proven.length > 0 || told.at(-1) !== undefined) told.push(faults);
    },
    onFault: (error) => {
      throw error;
    },
  });
  trials.start();
  async function pass(seconds: number) {
    for (let second = 0; second < seconds; second += 1) {
      clock.pass(1_000);
      await setImmediate();
    }
    return trials.faults?.map(({ elector, kind }) => `${elector} ${kind}`).join();
  }
  return { a, c, told, pass, trials, clock };
}

test('a good link gets an echo at once and then four a minute, all on one connection', async (t) => {
  const { c, told, pass, trials, clock } = trialsOn();
  await pass(1);
  t.is(c.echoes, 1);
  await pass(60);
  t.like(c, { echoes: 5, connections: 1 });
  c.reopen();
  await pass(1);
  t.like(c, { echoes: 6, connections: 2 }, 'a new stream may have larger packets');
  t.deepEqual(told, []);
  trials.stop();
  t.is(clock.timers, 0);
});

test('a link is untested until an echo has passed', async (t) => {
  const { c, pass, trials } = trialsOn('b', 'stuck');
  t.deepEqual(
    trials.faults?.map(({ kind }) => kind),
    ['untested', 'untested'],
  );
  t.is(await pass(1), 'c untested');
  c.result = 'passed';
  t.is(await pass(1), undefined);
});

test('three echoes must get stuck while the stream works, and one that passes ends the fault', async (t) => {
  const { c, told, pass } = trialsOn();
  await pass(1);
  c.reopen();
  c.result = 'stuck';
  t.is(await pass(2), undefined);
  c.result = 'passed';
  await pass(1);
  c.result = 'stuck';
  t.is(await pass(16), undefined);
  t.is(await pass(1), 'c small-only');
  c.fail('stuck');
  t.is(await pass(30), 'c small-only', 'a large message has broken the stream, too');
  c.reopen();
  Object.assign(c, { openedAt: 2, lastHeard: 2 });
  t.is(await pass(2), undefined);
  t.deepEqual(told, [[{ elector: 'c', kind: 'small-only' }], undefined]);
});

for (const [result, kind] of [
  ['unknown', 'cut'],
  ['stuck', 'stalled'],
  ['stuck-after-greeting', 'small-only'],
] as const) {
  test(`a link without a stream is ${kind} if its echoes are ${result}`, async (t) => {
    const { c, pass } = trialsOn();
    await pass(1);
    c.fail(result);
    t.is(await pass(2), undefined);
    t.is(await pass(5), `c ${kind}`);
  });
}

test('a restart of an elector, or a refused call, is no fault', async (t) => {
  const { a, c, told, pass } = trialsOn();
  a.result = 'unknown';
  c.fail('unknown');
  await pass(5);
  c.reopen();
  await pass(60);
  t.deepEqual(told, []);
});

test('a host that reaches no other one blames no link', async (t) => {
  const { a, c, told, pass } = trialsOn();
  for (const link of [a, c]) link.fail('unknown');
  await pass(60);
  a.reopen();
  await pass(2);
  c.reopen();
  await pass(10);
  t.deepEqual(told, []);
});

test('a runner sends echoes only while it does not hear the elector of its own host', async (t) => {
  const { a, c, pass } = trialsOn('a');
  await pass(30);
  t.is(c.echoes, 0);
  a.fail('unknown');
  t.is(await pass(16), undefined);
  t.true(c.echoes > 0);
  t.is(a.echoes, 0);
});
