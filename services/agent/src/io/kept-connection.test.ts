// Tests how a kept connection treats silence, late answers, ends and aborts.
import { setImmediate as settled, setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { type AfterSilence, KeptConnection } from './kept-connection.ts';
import { NoAnswer } from './waiting.ts';

const SHORT = 5;
const LONG = 600_000;

interface FakeConnection {
  readonly number: number;
  readonly end: () => void;
  readonly signal: AbortSignal;
  isClosed: boolean;
  close(): void;
}

function keptWith(afterSilence: AfterSilence, logIn = async () => {}) {
  const opened: FakeConnection[] = [];
  const events: string[] = [];
  const kept = new KeptConnection<FakeConnection>({
    afterSilence,
    onLoss: () => events.push('loss'),
    async open(end, signal) {
      const connection: FakeConnection = {
        number: opened.length + 1,
        end,
        signal,
        isClosed: false,
        close() {
          connection.isClosed = true;
          end();
        },
      };
      opened.push(connection);
      await logIn();
      return connection;
    },
  });
  const send = (command: string, limit: number, answer: Promise<void> = Promise.resolve()) =>
    kept.use(limit, ({ number }) => {
      events.push(`${command} on ${number}`);
      return answer;
    });
  return { kept, opened, events, send };
}

for (const afterSilence of ['wait', 'fail-early'] as const) {
  test(`${afterSilence}: a silent server keeps its connection, and gets no command that was given up`, async (t) => {
    const { events, send } = keptWith(afterSilence);
    const late = Promise.withResolvers<void>();
    await t.throwsAsync(send('first', SHORT, late.promise), { instanceOf: NoAnswer });
    await t.throwsAsync(send('given up', SHORT), { instanceOf: NoAnswer });
    const next = send('next', LONG);
    await settled();
    t.deepEqual(events, ['first on 1']);
    late.resolve();
    await next;
    t.deepEqual(events, ['first on 1', 'next on 1']);
  });
}

test('T6: a silence that is known is not waited for again', async (t) => {
  const { send } = keptWith('fail-early');
  const limit = 300;
  await t.throwsAsync(send('first', limit, new Promise(() => {})));
  const second = send('second', limit).catch(() => 'given up');
  // Timers fire in the order of their times: the short wait, this one, and then the limit.
  const waited = sleep(limit - 50).then(() => settled('still waiting'));
  t.is(await Promise.race([second, waited]), 'given up');
});

test('reconnect: after a silence the next command gets a new connection, and its whole limit', async (t) => {
  const { opened, events, send } = keptWith('reconnect');
  const first = send('first', 10 * SHORT, new Promise(() => {}));
  const second = send('second', SHORT);
  await t.throwsAsync(first, { instanceOf: NoAnswer });
  await second;
  t.deepEqual(events, ['first on 1', 'second on 2']);
  t.true(opened[0]?.isClosed);
});

test('a command that was given up during the login is not sent', async (t) => {
  const login = Promise.withResolvers<void>();
  const { events, send } = keptWith('wait', () => login.promise);
  await t.throwsAsync(send('given up', SHORT), { instanceOf: NoAnswer });
  login.resolve();
  await send('next', LONG);
  t.deepEqual(events, ['next on 1']);
});

test('after a close, waiting commands keep their order, and that is no loss', async (t) => {
  const { kept, events, send } = keptWith('wait');
  const late = Promise.withResolvers<void>();
  const sent = [send('first', LONG, late.promise), send('second', LONG)];
  await settled();
  kept.close();
  await send('third', LONG);
  t.deepEqual(events, ['first on 1', 'second on 2', 'third on 2']);
  late.resolve();
  await Promise.all(sent);
});

test('the end of a connection is reported once, and the next use opens another', async (t) => {
  const { kept, events } = keptWith('wait');
  const [first, same] = await Promise.all([kept.get(), kept.get()]);
  t.is(first, same);
  first.end();
  t.is(kept.latest, first);
  const second = await kept.get();
  first.end();
  t.is(await kept.get(), second);
  t.deepEqual([second.number, first.isClosed, events], [2, true, ['loss']]);
});

test('a failed login is not kept, and its connection is given up', async (t) => {
  const errors = [new Error('wrong password')];
  const { kept, opened, events } = keptWith('wait', async () => {
    if (errors.length === 0) return;
    opened[0]?.end();
    throw errors.pop();
  });
  await t.throwsAsync(kept.get(), { message: 'wrong password' });
  t.is((await kept.get()).number, 2);
  t.deepEqual([opened[0]?.signal.aborted, events], [true, []]);
});

test('a connection that ends or is closed while it opens is not used', async (t) => {
  for (const isClosedByKoi of [true, false]) {
    const login = Promise.withResolvers<void>();
    const { kept, opened } = keptWith('wait', () => login.promise);
    const opening = kept.get();
    if (isClosedByKoi) kept.close();
    else opened[0]?.end();
    t.is(opened[0]?.signal.aborted, isClosedByKoi);
    login.resolve();
    await t.throwsAsync(opening, { message: 'the connection was closed' });
    t.true(opened[0]?.isClosed);
    t.is((await kept.get()).number, 2);
  }
});
