// Tests on which addresses a server listens, and what koi says of one that listens on others.
import test from 'ava';
import { addedAddresses, judgeListening } from './listening.ts';

const NEEDED = { own: ['192.0.2.1'], forClients: ['192.0.2.10', '2001:db8::10'] };
const ALL = [...NEEDED.own, ...NEEDED.forClients];

test("a local server gets the cluster's and the virtual addresses, and any other only the cluster's", (t) => {
  const rows = [
    [[], ALL],
    [['localhost'], ALL],
    [['127.0.0.1', '::1'], ALL],
    [['localhost', '198.51.100.1'], NEEDED.own],
    [['::'], NEEDED.own],
    [['192.0.2.1'], []],
    [['0.0.0.0'], []],
    [['*'], []],
  ] as const;
  for (const [configured, added] of rows)
    t.deepEqual(addedAddresses(configured, NEEDED), added, configured.join());
});

function judged(configured: string, bound: readonly string[], used: readonly string[] = []) {
  const { pending, checks } = judgeListening('bind', [configured], NEEDED, { bound, used }, 0);
  return [...pending, ...checks.map(({ name, result, text }) => `${name} ${result}: ${text}`)].join(
    '\n',
  );
}

test('a server needs a restart if it lacks an address, or is open wider than its configuration says', (t) => {
  t.is(judged('localhost', ['127.0.0.1', ...ALL]), '');
  t.is(judged('localhost', ['127.0.0.1', '192.0.2.1']), 'bind');
  t.is(judged('localhost', ['0.0.0.0', '::']), 'a narrower bind');
  t.is(judged('*', ['0.0.0.0', '::'], ['198.51.100.1']), '');
  t.is(judged('localhost', []), '');
});

test('koi warns of the clients that the next restart would lock out, and of no others', (t) => {
  t.is(judged('localhost', ['0.0.0.0', '::'], ['127.0.0.1', '::1', ...ALL]), 'a narrower bind');
  t.regex(
    judged('localhost', ['0.0.0.0', '::'], ['192.0.2.1', '198.51.100.1']),
    /\nkeeps-clients warning: clients are connected to 198\.51\.100\.1, where .* list it in bind/,
  );
});
