// Tests that root follows no link of another user in a step of a major upgrade.
import {
  chownSync,
  lchownSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { leavesRoot, serviceFileAt } from './upgrade-paths-of-root.ts';

const OTHER = 12_345;

skipIfMissing(test, missingRoot())(
  "an upgrade's step follows only the links of root",
  async (t) => {
    const folder = realpathSync(mkdtempSync(join(tmpdir(), 'koi-upgrade-root-')));
    t.teardown(() => rmSync(folder, { recursive: true }));
    const at = (name: string) => join(folder, name);
    mkdirSync(at('data'));
    chownSync(at('data'), OTHER, OTHER);
    writeFileSync(at('file'), '');
    symlinkSync('data', at('to-data'));
    for (const name of ['of-root', 'of-other']) symlinkSync(at('file'), at(name));
    lchownSync(at('of-other'), OTHER, OTHER);
    t.true(leavesRoot(at('to-data/18')));
    for (const path of [at('missing'), at('of-root'), `${at('data')}/../file`])
      t.false(leavesRoot(path), path);
    t.is(await serviceFileAt(at('of-root')), at('file'));
    await t.throwsAsync(serviceFileAt(at('of-other')), { message: /others could redirect/ });
  },
);
