// Tests the warnings about daemons that were refused because they are too old.
import test from 'ava';
import { OutdatedPeers, WARNED_FOR } from './outdated-peers.ts';
import { PeerBuilds } from './peer-builds.ts';

test('a refused daemon has one warning, until it no longer calls', (t) => {
  let now = 0;
  const outdated = new OutdatedPeers({ now: () => now });
  for (const version of ['0.3.0', '0.4.0', '0.10.0', '1.0.0'])
    outdated.check({ role: 'runner', name: 'b' }, version);
  for (now of [0, 5_000]) t.throws(() => outdated.check({ role: 'runner', name: 'a' }, '0.2.0'));
  now += WARNED_FOR - 1;
  t.regex(outdated.warnings().join('\n'), /^koi 0\.2\.0 on runner a .* upgrade directly$/);
  const build = () => new PeerBuilds('c', outdated).of({ role: 'runner', name: 'a' });
  t.is(build()?.version, '0.2.0');
  now += 1;
  t.deepEqual([outdated.warnings(), build()], [[], undefined]);
});

test('callers with many names are all refused, but cause few warnings', (t) => {
  const outdated = new OutdatedPeers({ now: () => 0 });
  for (let number = 0; number < 100; number += 1)
    t.throws(() => outdated.check({ role: 'elector', name: `e${number}` }, '0.1.0'));
  t.is(outdated.warnings().length, 16);
});
