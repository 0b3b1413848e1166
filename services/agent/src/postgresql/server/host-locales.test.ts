// Tests that a failure to list the host's locales is not taken for an empty list.
import { chmodSync, mkdtempSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { listLocales } from './host-locales.ts';

test('T5: a host without the program locale has no locales, but a failure of it is an error', async (t) => {
  t.deepEqual(await listLocales('koi-has-no-such-program'), []);
  await t.throwsAsync(listLocales('false'), { message: 'false -a failed' });
});

test.serial('a directory on PATH that may not be searched changes neither answer', async (t) => {
  const closed = mkdtempSync(join(tmpdir(), 'koi-closed-'));
  chmodSync(closed, 0);
  const { PATH } = process.env;
  const isRoot = process.geteuid?.() === 0;
  t.teardown(() => {
    if (isRoot) process.seteuid?.(0);
    process.env['PATH'] = PATH;
    rmdirSync(closed);
  });
  process.env['PATH'] = `${closed}:${PATH}`;
  // Like the agent, since root may search every directory.
  if (isRoot) process.seteuid?.(65_534);
  t.deepEqual(await listLocales('koi-has-no-such-program'), []);
  await t.throwsAsync(listLocales('false'), { message: 'false -a failed' });
});
