// Tests which of its addresses a runner reports for the databases' accounts.
import test from 'ava';
import { SourceAddresses } from './source-addresses.ts';

const MEMBERS = [
  { name: 'a', address: '192.0.2.1' },
  { name: 'b', address: '198.51.100.2' },
  { name: 'c', address: '' },
];

function hostWith(virtual: readonly string[] = []) {
  const routes = new Map([
    ['192.0.2.1', '192.0.2.1'],
    ['198.51.100.2', '198.51.100.1'],
  ]);
  const addresses = new Set([...routes.values(), '172.17.0.1']);
  const sources = new SourceAddresses(() => virtual, {
    isOfThisHost: (address) => addresses.has(address),
    sourceToward: (target) => {
      const source = routes.get(target);
      if (source === undefined) throw new Error('ENETUNREACH');
      return source;
    },
  });
  return { routes, addresses, sources };
}

test('only the addresses that lead to a host of the cluster are reported', (t) => {
  const { sources } = hostWith();
  t.deepEqual(sources.toward([], 0), []);
  t.deepEqual(sources.toward(MEMBERS, 1), ['192.0.2.1', '198.51.100.1']);
});

test('a virtual address is not reported, however it is spelled', (t) => {
  const { sources, routes } = hostWith(['2001:DB8:0::10']);
  routes.set('198.51.100.2', '2001:db8::10');
  t.deepEqual(sources.toward(MEMBERS, 0), ['192.0.2.1']);
});

test('an address stays while its link is down or its route is not used, and goes when the host has lost it', (t) => {
  const { sources, routes, addresses } = hostWith();
  const before = sources.toward(MEMBERS, 0);
  routes.delete('198.51.100.2');
  addresses.delete('198.51.100.1');
  t.deepEqual(sources.toward(MEMBERS, 10_000), before);
  addresses.add('198.51.100.1');
  routes.set('198.51.100.2', '203.0.113.1');
  t.deepEqual(sources.toward(MEMBERS, 20_000), [...before, '203.0.113.1']);
  addresses.delete('198.51.100.1');
  t.deepEqual(sources.toward(MEMBERS, 30_000), ['192.0.2.1', '203.0.113.1']);
});

test('loopback, which every machine has, is not reported', (t) => {
  const sources = new SourceAddresses(() => []);
  t.deepEqual(sources.toward([{ name: 'a', address: '127.0.0.2' }], 0), []);
});
