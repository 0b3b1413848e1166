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

/** The address of the group's web site. */
const SITE = '203.0.113.10';

function judged(
  configured: string,
  bound: readonly string[],
  used: readonly string[] = [],
  ofName?: readonly string[],
) {
  const next = {
    setting: 'bind',
    configured: [configured],
    resolved: [ofName ?? [configured]],
    named: ofName ? [ofName] : [],
    needed: NEEDED,
    ofGroup: [...NEEDED.forClients, SITE],
    restart: 'koi-admin restart',
  };
  const { pending, checks } = judgeListening(next, { bound, used }, 0);
  const lines = checks.map(({ name, result, text }) => `${name} ${result}: ${text}`);
  return [...pending, ...lines].join('\n');
}

test('a server needs a restart if it lacks an address, or is open wider than its configuration says', (t) => {
  t.is(judged('localhost', ['127.0.0.1', ...ALL]), '');
  t.is(judged('localhost', ['127.0.0.1', '192.0.2.1']), 'bind');
  t.regex(judged('localhost', ['0.0.0.0', '::']), /^a narrower bind\n/);
  t.is(judged('*', ['0.0.0.0', '::'], ['198.51.100.1']), '');
  t.is(judged('localhost', []), '');
});

test('koi warns of the clients that the next restart would lock out, and of no others', (t) => {
  t.notRegex(judged('localhost', ['0.0.0.0', '::'], ['127.0.0.1', '::1', ...ALL]), /keeps-clients/);
  t.regex(
    judged('localhost', ['0.0.0.0', '::'], ['192.0.2.1', '198.51.100.1']),
    /\nkeeps-clients warning: clients have connected to 198\.51\.100\.1, where .* list it in bind/,
  );
});

test("a server that still listens on a site's address says so, and names the clients' remedy", (t) => {
  const bound = ['127.0.0.1', ...ALL, SITE];
  t.regex(
    judged('localhost', bound, ALL),
    /^a narrower bind\nstays-private warning: .* 203\.0\.113\.10, .*for-databases: true.* koi-admin restart/,
  );
  t.regex(
    judged('localhost', bound, [SITE]),
    /\nkeeps-clients warning: clients have connected to 203\.0\.113\.10, .*for-databases: true/,
  );
  t.is(judged(SITE, [SITE, ...NEEDED.own], [SITE]), '', 'its owner has listed the address');
  t.is(judged('localhost', ['127.0.0.1', ...ALL], [SITE]), '', 'a proxy serves these clients');
});

test('a name counts as the addresses that it stands for', (t) => {
  t.deepEqual(addedAddresses(['db'], NEEDED, NEEDED.own), []);
  t.is(judged('db', [SITE, ...NEEDED.own], [SITE], [SITE]), '');
  t.is(judged('db', [SITE, ...NEEDED.own], [SITE], []), '', 'the name server is down');
  t.is(judged('db', NEEDED.own, [], ['198.51.100.1']), 'bind', 'it was down at the start');
});
