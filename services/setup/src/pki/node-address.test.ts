// Tests how the hosts on the command line of `koi-setup pki init` are parsed and resolved to addresses.

import { Failure } from '@koi/lib/terminal/command-failure';
import test from 'ava';
import { type Network, readNode, resolveNodes } from './node-address.ts';

test('a node is read in every form', (t) => {
  const cases: readonly (readonly [text: string, address: string | undefined])[] = [
    ['a', undefined],
    ['a=10.0.0.1', '10.0.0.1:42012'],
    ['a=10.0.0.1:42013', '10.0.0.1:42013'],
    ['a=db.example.org', 'db.example.org:42012'],
    ['a=db.example.org:1', 'db.example.org:1'],
    ['a=fd00::1', '[fd00::1]:42012'],
    ['a=[fd00::1]', '[fd00::1]:42012'],
    ['a=[fd00::1]:42013', '[fd00::1]:42013'],
  ];
  for (const [text, address] of cases) t.deepEqual(readNode(text), { name: 'a', address }, text);
});

test('an invalid node is refused with a reason', (t) => {
  const cases: readonly (readonly [text: string, says: RegExp])[] = [
    ['', /^"" is not a valid name/],
    ['-o', /^"-o" is not a valid name: use at most 64 letters/],
    ['../x', /is not a valid name/],
    ['a b', /is not a valid name/],
    ['a=', /must be host:port/],
    ['a=10.0.0.256', /must be host:port/],
    ['a=10.0.0.1:0', /must be host:port/],
    ['a=10.0.0.1:', /must be host:port/],
    ['a=b=c', /must be host:port/],
    ['a=[::1', /must be host:port/],
  ];
  for (const [text, message] of cases) {
    t.throws(() => readNode(text), { instanceOf: Failure, message }, text);
  }
});

/** A fake network with these names, and with this host's source address for each destination. */
function network(
  names: Readonly<Record<string, readonly string[]>>,
  sources: Readonly<Record<string, string>> = {},
): Network {
  return {
    resolve: async (name) => {
      const found = names[name];
      if (found === undefined) throw new Error(`ENOTFOUND ${name}`);
      return found;
    },
    sourceTo: async (address) => {
      const found = sources[address];
      if (found === undefined) throw new Error(`ENETUNREACH ${address}`);
      return found;
    },
  };
}

test('names become addresses', async (t) => {
  const known = network({
    a: ['10.0.0.1'],
    b: ['fe80::2', 'fd00::2', '10.0.0.2'],
    c: ['127.0.0.1', '10.0.0.3'],
  });
  const placed = await resolveNodes(['a', 'b', 'c', 'd=10.0.0.4'].map(readNode), known);
  t.deepEqual(placed, [
    { name: 'a', address: '10.0.0.1:42012', known: true },
    { name: 'b', address: '[fd00::2]:42012', known: true },
    { name: 'c', address: '10.0.0.3:42012', known: true },
    { name: 'd', address: '10.0.0.4:42012', known: false },
  ]);
});

test("this host's own name becomes the address from which it reaches the other hosts", async (t) => {
  const names = { a: ['127.0.1.1'], b: ['10.0.0.2'], c: ['10.1.0.3'] };
  const nodes = ['a', 'b', 'c'].map(readNode);
  const one = network(names, { '10.0.0.2': '10.0.0.1', '10.1.0.3': '10.0.0.1' });
  t.is((await resolveNodes(nodes, one))[0]?.address, '10.0.0.1:42012');
  const six = network({ ...names, b: ['fd00::2'] }, { 'fd00::2': 'fd00::1' });
  t.is((await resolveNodes(nodes.slice(0, 2), six))[0]?.address, '[fd00::1]:42012');

  for (const lonely of [network(names), network(names, { '10.0.0.9': '10.0.0.1' })]) {
    await t.throwsAsync(resolveNodes(nodes, lonely), {
      message: /this host has no route to any of the others/,
    });
  }
  await t.throwsAsync(resolveNodes([readNode('a')], network(names)), {
    message: /this host has no route to any of the others/,
  });
});

test('a name without an address and a duplicate address are refused', async (t) => {
  const known = network({ a: ['10.0.0.1'], b: ['fe80::1'], d: ['10.0.0.1'] });
  for (const name of ['b', 'c']) {
    const failure = await t.throwsAsync(resolveNodes([readNode('a'), readNode(name)], known), {
      instanceOf: Failure,
      message: `this host cannot resolve the name ${name}`,
    });
    t.deepEqual(failure?.hints, [`give its address too, as ${name}=ADDRESS`]);
  }
  await t.throwsAsync(resolveNodes([readNode('a'), readNode('d')], known), {
    message: 'a and d have the same address, 10.0.0.1:42012',
  });
});

test('the real network', async (t) => {
  const nodes = [readNode('localhost'), readNode('b=127.0.0.1')];
  // localhost reaches b from 127.0.0.1, so both get the same address.
  await t.throwsAsync(resolveNodes(nodes), {
    message: /have the same address, 127\.0\.0\.1:42012/,
  });
});

test('a host without a route to the others does not take 0.0.0.0 for its address', async (t) => {
  // The kernel refuses to connect to the broadcast address of the loopback network. Nothing is sent.
  const nodes = [readNode('localhost'), readNode('b=127.255.255.255')];
  await t.throwsAsync(resolveNodes(nodes), {
    message: /this host has no route to any of the others/,
  });
});
