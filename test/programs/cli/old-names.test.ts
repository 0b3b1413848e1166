// Tests that `koi-admin pki`, which koi-setup now carries out, works under its released name. init.test.ts does so for
// `koi-admin init`.
import { spawn, spawnSync } from 'node:child_process';
import test from 'ava';
import { builtPrograms } from '../../daemons/cluster/built-programs.ts';
import { INIT, identitiesIn, madeHome, PkiHome, resultOf } from './pki-home.ts';

function koiAdmin(...args: readonly string[]) {
  return resultOf(spawn(process.execPath, [builtPrograms.admin, ...args]));
}

test('every pki command works, with its output and exit code', async (t) => {
  const home = new PkiHome(t);
  const pki = (command: string) => koiAdmin(...home.words(`pki ${command}`));
  for (const command of [INIT, 'issue d --elector', 'renew b --new-key'])
    t.like(await pki(command), { exit: 0, err: '' }, command);
  t.deepEqual(identitiesIn(home.read('pki/nodes/d/host.pem')), ['elector/d']);
  const { bytes: input } = await pki('bundle b --tls-only');
  t.regex(spawnSync('tar', ['-t'], { input, encoding: 'utf8' }).stdout, /tls\/host\.key$/m);
  const again = await pki('issue d');
  t.is(again.exit, 1);
  t.regex(again.err, /error: /);
  t.is((await pki('isue d')).exit, 2);
});

test('options may precede the name', async (t) => {
  const { directory } = await madeHome(t);
  const { exit, out } = await koiAdmin('-o', 'json', '--directory', directory, 'pki', 'show');
  t.is(exit, 0);
  t.is(JSON.parse(out).certificates.length, 3);
});

test('help and completion work', async (t) => {
  const { directory } = await madeHome(t);
  t.regex((await koiAdmin('help', 'pki')).out, /^ {2}bundle /m);
  t.regex((await koiAdmin('init', '--help')).out, /^ {2}--package /m);
  const typed = ['pki', 'bundle', '--directory', directory, ''];
  t.is((await koiAdmin('completion', '--words', ...typed)).out, 'a\nb\nc\n');
});
