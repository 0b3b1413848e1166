// Tests how `koi-setup pki` makes, packs and renews a certificate that can only read.
import { appendFileSync } from 'node:fs';
import test from 'ava';
import { identitiesIn, madeHome } from './pki-home.ts';

test('a reader stays one through renewals and a new CA, and gets its bundles as files', async (t) => {
  const home = await madeHome(t);
  for (const command of [
    'issue monitor --reader',
    'renew monitor',
    'renew --ca',
    'renew --new-key',
    'renew --retire',
  ]) {
    const { out, err } = await home.pki(command);
    t.regex(out, /pki bundle monitor .*--to monitor\.tar/, err);
    t.deepEqual(identitiesIn(home.read('pki/nodes/monitor/host.pem')), ['reader/monitor']);
  }
  t.regex((await home.pki('show')).out, /monitor +reader +valid until/);
});

test('a reader gets no second role', async (t) => {
  const home = await madeHome(t);
  for (const role of ['elector', 'runner', 'admin']) {
    const { exit, err } = await home.pki(`issue monitor --reader --${role}`);
    t.is(exit, 2);
    t.regex(err, /use --reader on its own/);
  }
  t.notRegex((await home.pki('show')).out, /monitor/);
});

test("a reader's bundle lacks the address of the webhook", async (t) => {
  const home = await madeHome(t);
  appendFileSync(home.config, 'notify: { webhook: "https://chat.example/hook-token" }\n');
  await home.pki('issue monitor --reader');
  t.regex((await home.pki('bundle b')).out, /hook-token/);
  const { out } = await home.pki('bundle monitor');
  t.regex(out, /name: monitor/);
  t.notRegex(out, /hook-token/);
});
