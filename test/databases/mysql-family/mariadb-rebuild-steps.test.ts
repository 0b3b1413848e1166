// Tests a host's steps of `rebuild-standby` on MariaDB's files. ../common has the whole command on real servers.
import { execFileSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { takeRebuildStep } from '../../programs/setup/rebuilding/host-step.ts';
import { MysqlFiles } from './mysql-files.ts';
import { MARIADB } from './server-kind.ts';

const test = skipIfMissing(anyTest.serial, MARIADB.missing);

test('databases without a mark are refused, and get none', (t) => {
  const files = new MysqlFiles(MARIADB, ['b']);
  t.teardown(() => files.remove());
  const data = join(files.folder, 'b/data');
  const discard = () => takeRebuildStep('mariadb', files.settingsOf('b'), 'discard');
  t.like(discard(), { code: 0 }, 'a new installation may be replaced');
  execFileSync('install', ['-d', '-o', 'mysql', join(data, 'shop')]);
  writeFileSync(join(data, 'shop/deed.frm'), '');
  t.regex(discard().said, /contains databases, but lacks the mark/);
  t.false(existsSync(join(data, 'koi.role')));
});
