// Tests which settings a report includes.
import { readAgents } from '@koi/lib/settings/agent-file';
import { shippedAgents } from '@koi/lib/settings/agent-folders';
import test from 'ava';
import { parse } from 'yaml';
import { redactConfig, redactService } from './harmless-settings.ts';

test('names, times, choices, addresses and paths stay', async (t) => {
  const agents = await readAgents({ shipped: shippedAgents() });
  const written = `
    agent: postgresql
    first-host: a
    read-replicas: [d, e]
    passfile: /etc/postgresql.pass
    synchronous: strict
    port: 5433
    delay: 2h
    peer-networks: [198.51.100.0/28, "2001:db8::/64"]
    status: { every: 1s, fall: 3 }`;
  const { text, hidden } = redactService(written, agents);
  t.deepEqual([parse(text), hidden], [parse(written), []]);
});

test('the names of DNS and of BGP sessions stay', async (t) => {
  const agents = await readAgents({ shipped: shippedAgents() });
  for (const written of [
    'agent: dns\nname: db.example.com\nzone: example.com\ntake-over: old.example.com',
    'agent: dns\naddresses: [a=192.0.2.1, "a=2001:db8::1"]',
    'agent: virtual-ip\nbgp-sessions: [uplink4, uplink6]',
  ])
    t.deepEqual(redactService(written, agents).hidden, [], written);
});

test('no other text stays, wherever it is written', async (t) => {
  const agents = await readAgents({ shipped: shippedAgents() });
  for (const written of [
    'agent: command\ncommand: [/bin/app, hush]',
    'agent: command\ncommand: /bin/app -a hush',
    'agent: command\ncommand: [KEY=hush, /bin/app]',
    'agent: command\ncommand: [/bin/app, hush: hush]',
    'agent: command\ncommand: { /bin/app, hush }',
    'agent: command\ncommand: &hush [/bin/app] # hush',
    'agent: command\ncommand: [/bin/app, "hush',
    'agent: command\nuser: app:hush',
    'agent: ocf\nparameters: [a=b,hush=]',
    'agent: postgresql\nrestore: fetch hush',
    'agent: redis\npassword-file: hush',
    'agent: redis\npassword-file: /hush/x',
    'agent: redis\npassword: hush',
    'agent: redis\nport: hush\nstatus: { every: hush }',
    'agent: hush\nuser: hush',
    'hush',
  ]) {
    const { text, hidden } = redactService(written, agents);
    t.notRegex(text, /hush/, written);
    if (!written.includes('#')) t.regex(hidden.join(), /hush/, written);
  }
});

test('koi.yaml loses its comments and its webhook', (t) => {
  const { text } = redactConfig(
    'cluster: shop # hush\nnotify: { webhook: "https://hush.example" }',
  );
  t.deepEqual(parse(text), { cluster: 'shop', notify: { webhook: '(hidden)' } });
  t.is(redactConfig('notify: /bin/page').text, 'notify: /bin/page\n');
});

test('a check is hidden, even an argument that is a number', (t) => {
  const written = 'status: { master: "http://a:1234@b/", standby: [login, 1234], fall: 3 }';
  t.notRegex(redactService(written, []).text, /1234/);
});
