// Tests the automatic reload of certificates with real files: which changes a daemon accepts, and which it refuses.

import { appendFileSync, mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '@koi/lib/base/until.fixture';
import { TlsFileError } from '@koi/lib/tls/tls-files';
import { TlsReload } from '@koi/lib/tls/tls-reload';
import test, { type ExecutionContext } from 'ava';
import { makeTestPki, type TestTls } from '../../daemons/cluster/test-pki.ts';
import { CLUSTER, clock, folder, pkiWith, recordingLog } from './tls-stage.ts';

const WANTED = { role: 'elector', name: 'a' } as const;

function keep(t: ExecutionContext, files: TestTls) {
  const { log, lines } = recordingLog();
  const keeper = new TlsReload({ files, cluster: CLUSTER, wanted: WANTED, clock, log });
  t.teardown(() => keeper.close());
  const changes: string[] = [];
  keeper.onChange(({ leaf }) => changes.push(leaf.serialNumber));
  keeper.start();
  return { keeper, lines, changes };
}

test('changed files are loaded automatically once they belong together', async (t) => {
  const pki = await pkiWith(t);
  const { keeper, changes } = keep(t, pki.tlsOf('a'));
  const before = keeper.current.leaf.serialNumber;
  await pki.issue({ name: 'a', roles: ['elector'] });
  await until(() => changes.length === 1);
  t.not(keeper.current.leaf.serialNumber, before);
  t.deepEqual(keeper.current.identities, [WANTED]);
});

test('a reload follows a link to another directory', async (t) => {
  const place = folder(t);
  const files = (name: string) => join(place, name);
  const first = await makeTestPki(files('1'), CLUSTER, [{ name: 'a', roles: ['elector'] }]);
  await makeTestPki(files('2'), CLUSTER, [{ name: 'a', roles: ['elector'] }]);
  symlinkSync('1', files('current'));
  const tls = {
    ca: files('current/ca.pem'),
    certificate: files('current/a.pem'),
    key: files('current/a.key'),
  };
  const { changes, keeper } = keep(t, tls);
  symlinkSync('2', files('next'));
  renameSync(files('next'), files('current'));
  // The watch does not notice a changed link to a directory, so this takes a reload.
  t.true(await keeper.reload());
  t.is(changes.length, 1);
  await first.issue({ name: 'a', roles: ['elector'] });
  t.false(await keeper.reload(), 'the old directory no longer counts');
});

test('a change between the first read and the watch is loaded too', async (t) => {
  const pki = await pkiWith(t);
  const { log } = recordingLog();
  const files = pki.tlsOf('a');
  const keeper = new TlsReload({ files, cluster: CLUSTER, wanted: WANTED, clock, log });
  t.teardown(() => keeper.close());
  const before = keeper.current;
  // This happens while a runner waits for an earlier deadman before it starts.
  await pki.issue({ name: 'a', roles: ['elector'] });
  keeper.start();
  await until(() => keeper.current !== before);
  t.not(keeper.current.leaf.serialNumber, before.leaf.serialNumber);
});

test('a replaced directory is loaded, and its later changes too', async (t) => {
  const place = folder(t);
  const at = (name: string) => join(place, name);
  const first = await makeTestPki(at('tls'), CLUSTER, [{ name: 'a', roles: ['elector'] }]);
  const { keeper, changes } = keep(t, first.tlsOf('a'));
  const before = keeper.current;
  renameSync(at('tls'), at('tls.old'));
  const second = await makeTestPki(at('tls'), CLUSTER, [{ name: 'a', roles: ['elector'] }]);
  await until(() => changes.length === 1);
  t.not(keeper.current, before);
  await second.issue({ name: 'a', roles: ['elector'] });
  await until(() => changes.length === 2);
});

test('an error names the new file, not the current one', async (t) => {
  const pki = await pkiWith(t, { name: 'b', roles: ['elector'] });
  const { keeper } = keep(t, pki.tlsOf('a'));
  await t.throwsAsync(keeper.reload(pki.tlsOf('b')), { message: /^\S*\/b\.pem is for/ });
});

test('an incomplete change is not loaded, and logged once', async (t) => {
  const pki = await pkiWith(t);
  const { keeper, lines, changes } = keep(t, pki.tlsOf('a'));
  const before = keeper.current;
  writeFileSync(pki.tlsOf('a').certificate, 'no certificate');
  await until(() => lines.length > 0);
  t.regex(
    lines[0] ?? '',
    /the new certificates are invalid, so the previous ones stay in effect: .*a\.pem contains no/,
  );
  t.is(keeper.current, before);
  t.deepEqual(changes, []);
});

test('files that other users could change are refused, even if they are valid', async (t) => {
  const pki = await pkiWith(t);
  const files = pki.tlsOf('a');
  const { log } = recordingLog();
  let objection = '';
  const objectionTo = async () => objection;
  const keeper = new TlsReload({
    files,
    cluster: CLUSTER,
    wanted: WANTED,
    objectionTo,
    clock,
    log,
  });
  t.teardown(() => keeper.close());
  const before = keeper.current;
  await pki.issue({ name: 'a', roles: ['elector'] });
  objection = 'a.key may be read by its group: chmod 600 a.key';
  await t.throwsAsync(keeper.reload(), { instanceOf: TlsFileError, message: objection });
  t.is(keeper.current, before);
  objection = '';
  t.true(await keeper.reload());
});

for (const [what, said, spoil] of [
  ['a missing file', /cannot be read: there is no such file/, (files) => rmSync(files.ca)],
  ['a key of another', /is not the key of/, (files, pki) => renameSync(pki('b').key, files.key)],
  ['garbage for a key', /contains no private key/, (files) => writeFileSync(files.key, 'secret')],
  [
    'another host’s bundle',
    /is for spiffe:\/\/shop\/elector\/b, but spiffe:\/\/shop\/elector\/a is needed here/,
    (files, pki) => {
      renameSync(pki('b').key, files.key);
      renameSync(pki('b').certificate, files.certificate);
    },
  ],
  [
    'a leaf certificate as a CA',
    /contains a certificate that is not a CA/,
    (files, pki) => renameSync(pki('b').certificate, files.ca),
  ],
  [
    'a certificate and the beginning of another one',
    /a\.pem and .*a\.key cannot be used: /,
    (files) => appendFileSync(files.certificate, '-----BEGIN CERTIFICATE-----\nMIIB'),
  ],
] as readonly [string, RegExp, (files: TestTls, pki: (name: string) => TestTls) => void][]) {
  test(`refused: ${what}; the error names the file, and never shows the key`, async (t) => {
    const pki = await pkiWith(t, { name: 'b', roles: ['elector'] });
    const files = pki.tlsOf('a');
    const { keeper } = keep(t, files);
    const before = keeper.current;
    spoil(files, (name) => pki.tlsOf(name));
    const error = await t.throwsAsync(keeper.reload(), { instanceOf: TlsFileError });
    t.regex(error?.message ?? '', said);
    t.false((error?.message ?? '').includes('secret'));
    t.is(keeper.current, before);
  });
}

test('the certificate of another cluster is refused at the start', async (t) => {
  const pki = await pkiWith(t, { name: 'a', roles: ['elector'], file: 'x', flaw: 'other-cluster' });
  mkdirSync(folder(t), { recursive: true });
  t.throws(() => keep(t, pki.tlsOf('x')), {
    instanceOf: TlsFileError,
    message: /x\.pem is for "other", but the configuration is for "shop"/,
  });
});
