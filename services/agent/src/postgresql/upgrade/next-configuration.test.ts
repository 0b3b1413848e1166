// Tests which files of a data directory go along to the new version.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { hostFilesIn } from './next-configuration.ts';

test("a host's own files go along, but no temporary one", (t) => {
  const data = mkdtempSync(join(tmpdir(), 'koi-host-files-'));
  t.teardown(() => rmSync(data, { recursive: true }));
  for (const name of ['PG_VERSION', 'pgsql_tmp.koi', 'server.key'])
    writeFileSync(join(data, name), '');
  t.deepEqual(hostFilesIn(data), ['server.key']);
});
