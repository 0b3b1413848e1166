// What `add-service dns` does and refuses, on hosts in memory.
import test from 'ava';
import type { AddingOptions } from '../../../../services/setup/src/adding/add-service.ts';
import { MarkedPage } from '../../../static/man/marked-page.ts';
import type { HostSketch } from './adding-world.ts';
import { tryAdding } from './memory-adding.ts';

const [{ line = '' } = {}] = new MarkedPage('guides/dns.md').lines('add');
const WORDS = line.replace('koi-setup add-service ', '');
const WITH_KEY = { passwords: { '/etc/koi/dns.key': 'digest' } };

function add(a: HostSketch, b: HostSketch, options?: AddingOptions, words = WORDS) {
  return tryAdding({ hosts: { a, b } }, words, options);
}

test("add-service dns: the guide's command installs the tools, and copies the key", async (t) => {
  const a = { packages: ['bind9-dnsutils'], services: { '70-web': '{}' } };
  const { said, failure, world } = await add(a, WITH_KEY);
  t.is(failure, '');
  t.regex(said, /installs bind9-dnsutils on a\n.*80-dns.*key-file: \/etc\/koi\/dns.key\n/s);
  t.regex(said, /copies it to a\nchecks the service on a\n.*READY: dns .*\n {2}db.example.com\n$/s);
  t.is(world.passwordsMade, 0);
});

test('add-service dns: a name that the cluster has owned before needs no forgetting', async (t) => {
  const { failure } = await tryAdding(
    { hosts: { a: WITH_KEY, b: {} }, remembered: ['dns'] },
    WORDS,
  );
  t.is(failure, '');
});

test('add-service dns: each host that has the key by then proves it', async (t) => {
  const { said } = await add(WITH_KEY, {}, { dryRun: true });
  t.regex(
    said,
    /# checks the service on a\n[^\n]*accepted.*# checks the service on b\n[^\n]*unasked/s,
  );
});

test('add-service dns refuses a missing key, a missing setting and a second service', async (t) => {
  const twin = 'agent: dns\nname: db.example.com\nserver: 192.0.2.53\nkey-file: /etc/koi/dns.key\n';
  for (const [trial, message] of [
    [add({}, {}), /no host has the key file \/etc\/koi\/dns.key.*guides\/dns.md/s],
    [add(WITH_KEY, {}, {}, 'dns name=db.example.com'), /add server=192.0.2.53/],
    [
      add(
        { services: { '60-dns': twin } },
        {},
        { name: 'two' },
        `${WORDS} key-file=/etc/koi/dns.key`,
      ),
      /the service dns already manages the name db.example.com/,
    ],
  ] as const) {
    const { failure, world } = await trial;
    t.regex(failure, message);
    t.deepEqual(world.moments.trace, []);
  }
});
