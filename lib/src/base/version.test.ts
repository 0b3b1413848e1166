// Tests how programs name their build, and that VERSION is that of package.json, which the bundles do not contain.
import { readFile } from 'node:fs/promises';
import test from 'ava';
import { VERSION, versionText } from './version.ts';

test('the version is that of package.json', async (t) => {
  const text = await readFile(new URL('../../package.json', import.meta.url), 'utf8');
  t.is(JSON.parse(text).version, VERSION);
});

test('--version gives a script the version alone, and a terminal the commit too', (t) => {
  const build = { version: '0.2.0', commit: '167020fc3515' };
  t.is(versionText(false, build), '0.2.0');
  t.is(versionText(true, build), '0.2.0\ncommit 167020fc3515');
  t.is(versionText(true, { ...build, commit: '' }), '0.2.0');
});
