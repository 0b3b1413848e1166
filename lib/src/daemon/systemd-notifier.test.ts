// Tests the messages to systemd and their moments. test/programs/package tests with a real socket that they arrive.
import test from 'ava';
import { connectNotifier, whyCannotNotify } from './systemd-notifier.ts';

const WATCHED = { WATCHDOG_USEC: '20000000', WATCHDOG_PID: String(process.pid) };

function connect(env: Readonly<Record<string, string>> = WATCHED) {
  const told: string[] = [];
  let busy = false;
  const notifier = connectNotifier(env, (text) => {
    if (busy) throw new Error('EAGAIN');
    told.push(text);
  });
  if (notifier === undefined) throw new Error('there is nobody to tell');
  const take = () => told.splice(0);
  const setBusy = (value: boolean) => {
    busy = value;
  };
  return { notifier, take, setBusy };
}

test('without systemd there are no messages', (t) => {
  t.is(connectNotifier({}), undefined);
  t.is(whyCannotNotify({}), '');
});

test('a unit without the launcher causes a warning, since systemd would wait in vain', (t) => {
  const unit = { NOTIFY_SOCKET: '/run/systemd/notify' };
  t.is(connectNotifier(unit), undefined);
  t.regex(whyCannotNotify(unit), /only if it is started through its launcher/);
  t.is(whyCannotNotify({ ...unit, KOI_NOTIFY_DESCRIPTOR: '3' }), '');
});

test('the watchdog gets three signs of life in its time, and only from the loop', (t) => {
  const { notifier, take } = connect();
  notifier.ready();
  notifier.status('leader');
  t.deepEqual(take(), ['READY=1', 'STATUS=leader']);
  const fed: number[] = [];
  for (let now = 0; now <= 20_000; now += 200) {
    notifier.alive(now);
    if (take().length > 0) fed.push(now);
  }
  t.deepEqual(fed, [0, 6_800, 13_600]);
});

test('without a watchdog there are no signs of life', (t) => {
  for (const env of [{}, { ...WATCHED, WATCHDOG_PID: '1' }, { WATCHDOG_USEC: '0' }]) {
    const { notifier, take } = connect(env);
    notifier.alive(0);
    t.deepEqual(take(), []);
  }
});

test('a status is sent once, and in one line', (t) => {
  const { notifier, take } = connect();
  notifier.status('standby');
  notifier.status('standby');
  notifier.status('master\nREADY=1');
  t.deepEqual(take(), ['STATUS=standby', 'STATUS=master READY=1']);
});

test('a reload is reported at its start and at its end', (t) => {
  const { notifier, take } = connect();
  notifier.reloading();
  notifier.ready();
  const [begun = '', ended] = take();
  t.regex(begun, /^MONOTONIC_USEC=\d+\nRELOADING=1$/);
  t.is(ended, 'READY=1');
});

test('messages that a busy systemd does not take are sent at the next deadline, only the newest of each', (t) => {
  const { notifier, take, setBusy } = connect();
  setBusy(true);
  notifier.reloading();
  notifier.status('standby');
  notifier.status('master');
  notifier.ready();
  notifier.alive(0);
  setBusy(false);
  notifier.alive(200);
  t.deepEqual(take(), ['STATUS=master\nREADY=1\nWATCHDOG=1']);
  notifier.alive(400);
  t.deepEqual(take(), []);
});
