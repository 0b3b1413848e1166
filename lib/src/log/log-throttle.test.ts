// Tests when a repeated message is logged, how the rest is counted, and how many messages are remembered.
import test from 'ava';
import { FakeClock } from '../loop/fake-clock.fixture.ts';
import { LogThrottle, SENTENCES_MAX, THROTTLE_INTERVAL, throttledLog } from './log-throttle.ts';

function build() {
  const clock = new FakeClock();
  const lines: string[] = [];
  const repetition = new LogThrottle(clock);
  const say = (sentence: string, about?: string) =>
    repetition.say(sentence, (text) => void lines.push(text), about);
  return { clock, lines, say };
}

test('a message is logged at once, then once a minute with its count', (t) => {
  const { clock, lines, say } = build();
  say('a');
  say('b');
  t.deepEqual(lines, ['a', 'b']);
  for (let n = 0; n < 31; n += 1) say('a');
  clock.pass(THROTTLE_INTERVAL - 1);
  t.is(lines.length, 2);
  clock.pass(1);
  t.deepEqual(lines.splice(0), ['a', 'b', 'a (31 more within the last minute)']);
  // The message is still repeated: this line was the one of this minute.
  say('a');
  say('b');
  t.deepEqual(lines.splice(0), ['b']);
  clock.pass(THROTTLE_INTERVAL);
  t.deepEqual(lines.splice(0), ['a (1 more within the last minute)']);
  clock.pass(THROTTLE_INTERVAL);
  t.deepEqual(lines, []);
  t.is(clock.timers, 0);
  say('a');
  t.deepEqual(lines, ['a']);
});

test('another duration is the same message, another subject is not', (t) => {
  const { clock, lines, say } = build();
  say('it stood still for 765 ms');
  say('it stood still for 1.8 s');
  say('the lease of epoch 4 is lost');
  say('the lease of epoch 5 is lost');
  say('it has failed', 'web');
  say('it has failed', 'database');
  t.is(lines.length, 5);
  clock.pass(THROTTLE_INTERVAL);
  t.is(lines.at(-1), 'it stood still for 1.8 s (1 more within the last minute)');
});

test('the number of remembered messages is limited: the oldest is logged and forgotten', (t) => {
  const { clock, lines, say } = build();
  say('first');
  say('first');
  for (let n = 0; n < SENTENCES_MAX; n += 1) say(`number ${n}`);
  t.true(lines.includes('first (1 more within the last minute)'));
  t.is(clock.timers, SENTENCES_MAX);
  say('first');
  t.is(lines.at(-1), 'first');
});

test('a log repeats info messages, but not warnings and errors', (t) => {
  const clock = new FakeClock();
  const lines: unknown[] = [];
  const to = (level: string) => (fields: object, text: string) =>
    void lines.push([level, fields, text]);
  const log = throttledLog({ info: to('info'), warn: to('warn'), error: to('error') }, clock);
  for (let n = 0; n < 3; n += 1) {
    log.info('it was told');
    log.warn('it has failed', { service: 'web' });
  }
  log.warn('it has failed', { service: 'database' });
  clock.pass(THROTTLE_INTERVAL);
  t.deepEqual(lines.slice(1, 5), [
    ['warn', { service: 'web' }, 'it has failed'],
    ['info', {}, 'it was told'],
    ['info', {}, 'it was told'],
    ['warn', { service: 'database' }, 'it has failed'],
  ]);
  t.deepEqual(lines.slice(5), [
    ['warn', { service: 'web' }, 'it has failed (2 more within the last minute)'],
  ]);
});

test('a trouble is not repeated once it is over, and its return is logged at once', (t) => {
  const clock = new FakeClock();
  const lines: string[] = [];
  const write = (_: object, text: string) => void lines.push(text);
  const log = throttledLog({ info: write, warn: write, error: write }, clock);
  let isConnected = false;
  const complain = () => log.warn('no connection', {}, () => isConnected);
  complain();
  complain();
  clock.pass(THROTTLE_INTERVAL);
  complain();
  isConnected = true;
  clock.pass(THROTTLE_INTERVAL);
  t.deepEqual(lines.splice(0), ['no connection', 'no connection (1 more within the last minute)']);
  complain();
  t.deepEqual(lines, ['no connection']);
});
