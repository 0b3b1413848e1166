// Tests a daemon that cannot start yet: it waits, logs the reason once, and continues when it can.
import test from 'ava';
import { isTemporary } from '../base/caught-error.ts';
import { FakeClock } from '../loop/fake-clock.fixture.ts';
import { READY_AFTER, RETRY_EVERY, StartWait, WaitEnded } from './start-wait.ts';
import { connectNotifier } from './systemd-notifier.ts';

function failure(code: string, text = code): Error {
  return Object.assign(new Error(text), { code });
}

function build() {
  const clock = new FakeClock();
  const said: string[] = [];
  const told: string[] = [];
  const note = (_: object, text: string) => void said.push(text);
  const wait = new StartWait({
    clock,
    log: { info: note, warn: note, error: note },
    notifier: connectNotifier({ WATCHDOG_USEC: '20000000' }, (text) => void told.push(text)),
  });
  /** Lets time pass in steps, so that promises can settle in between. */
  const pass = async (duration: number) => {
    for (let passed = 0; passed < duration; passed += 50) {
      clock.pass(50);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  return { wait, said, told, pass };
}

test('a temporary error is known by its code, even as the cause of another error', (t) => {
  t.true(isTemporary(failure('ENOSPC')));
  t.true(isTemporary(new Error('cannot use it', { cause: failure('EADDRNOTAVAIL') })));
  t.false(isTemporary(failure('EACCES')));
  t.false(isTemporary(new Error('another process uses it')));
  t.false(isTemporary('ENOSPC'));
});

test('it tries again, logs the reason once, and continues when it can', async (t) => {
  const { wait, said, pass } = build();
  let attempts = 0;
  let there = false;
  const waiting = wait.until(async () => {
    attempts += 1;
    if (!there) throw failure('EADDRNOTAVAIL', '10.0.0.1 is no address of this host');
    return 'bound';
  });
  await pass(30_000);
  t.is(attempts, 30_000 / RETRY_EVERY);
  t.deepEqual(said, [
    'cannot start yet, and will keep trying: 10.0.0.1 is no address of this host',
  ]);
  there = true;
  await pass(RETRY_EVERY);
  t.is(await waiting, 'bound');
});

test('systemd gets the reason, soon sees the daemon as ready, and keeps getting signs of life', async (t) => {
  const { wait, told, pass } = build();
  const waiting = wait.until(() => {
    throw failure('ENOSPC', 'no room');
  });
  await pass(READY_AFTER - 1_000);
  t.true(told.some((text) => text.includes('STATUS=waiting: no room')));
  t.false(told.some((text) => text.includes('READY=1')));
  await pass(2_000);
  t.true(told.some((text) => text.includes('READY=1')));
  told.length = 0;
  await pass(20_000);
  t.true(told.filter((text) => text.includes('WATCHDOG=1')).length >= 2);
  wait.end();
  await t.throwsAsync(waiting, { instanceOf: WaitEnded });
  told.length = 0;
  await pass(20_000);
  t.deepEqual(told, []);
});

test('an error that needs an administrator is reported at once, even after a wait', async (t) => {
  const { wait, pass } = build();
  await t.throwsAsync(
    wait.until(() => Promise.reject(failure('EACCES'))),
    { message: 'EACCES' },
  );
  const codes = ['ENOENT', 'EACCES'];
  const waiting = wait.until(() => Promise.reject(failure(codes.shift() ?? '')));
  const refused = t.throwsAsync(waiting, { message: 'EACCES' });
  await pass(1_000);
  await refused;
});

test('if it is told to end before it has to wait, it does not start to wait', async (t) => {
  const { wait } = build();
  wait.end();
  t.is(await wait.until(() => 1), 1);
  await t.throwsAsync(
    wait.until(() => Promise.reject(failure('ENOSPC'))),
    { instanceOf: WaitEnded },
  );
});
