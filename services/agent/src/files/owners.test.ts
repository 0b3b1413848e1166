// R8: tests how a host finds out which owners it lacks. A script stands in for getent.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import test from 'ava';
import { unknownAmong } from './owners.ts';

const GETENT = `#!/bin/sh
table=$2
shift 2
for name; do [ -e "$(dirname "$0")/$table:$name" ] || exit 2; done
`;

test('R8: an account that is deleted after it was found is missed', async (t) => {
  const place = mkdtempSync(`${tmpdir()}/koi-owners-`);
  t.teardown(() => rmSync(place, { recursive: true }));
  writeFileSync(`${place}/getent`, GETENT, { mode: 0o755 });
  process.env['PATH'] = `${place}:${process.env['PATH']}`;
  const owners = ['group:app', 'passwd:app', 'passwd:git', 'passwd:vmail'];
  for (const owner of owners) writeFileSync(`${place}/${owner}`, '');
  t.deepEqual(await unknownAmong(owners, 0), []);
  rmSync(`${place}/passwd:app`);
  t.deepEqual(await unknownAmong(owners, 15_000), ['passwd:app']);
  writeFileSync(`${place}/passwd:app`, '');
  t.deepEqual(await unknownAmong(owners, 15_001), []);
});
