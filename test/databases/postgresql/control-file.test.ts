// Tests that koi believes nothing of a damaged pg_control. Its identity would make the data seem those of a stranger.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { readControl } from '../../../services/agent/src/postgresql/server/control-data.ts';
import { POSTGRESQL } from '../common/postgresql.ts';
import { BIN, PostgresFiles } from './postgres-files.ts';

const test = skipIfMissing(anyTest, POSTGRESQL.missing);

test('a pg_control with a wrong checksum counts as unreadable', async (t) => {
  const files = new PostgresFiles(['b']);
  t.teardown(() => files.remove());
  const places = { bin: BIN, data: join(files.folder, 'b/data') };
  files.copyTemplate('b');
  t.regex((await readControl(places))?.identity ?? '', /^\d+$/);
  const file = join(places.data, 'global/pg_control');
  writeFileSync(file, readFileSync(file).fill('damaged!', 0, 8));
  t.is(await readControl(places), undefined);
});
