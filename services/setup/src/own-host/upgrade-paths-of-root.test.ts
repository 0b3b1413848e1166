// Tests that root follows no link of another user in a step of a major upgrade.
import {
  chownSync,
  lchownSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { replaceFile } from '@koi/lib/base/replace-file';
import test from 'ava';
import { hasNonRootOwner, serviceFileAt } from './upgrade-paths-of-root.ts';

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
    t.true(hasNonRootOwner(at('to-data/18')));
    for (const path of [at('missing'), at('of-root'), `${at('data')}/../file`])
      t.false(hasNonRootOwner(path), path);
    t.throws(() => serviceFileAt(at('of-other')), { message: /koi does not follow it as root/ });
    using linked = serviceFileAt(at('of-root'));
    t.is(realpathSync(linked.pinned), at('file'));
    // Root writes in the directory that it has opened, even if its path becomes a link meanwhile.
    mkdirSync(at('data/service'));
    using file = serviceFileAt(at('data/service/file'));
    renameSync(at('data/service'), at('data/moved'));
    symlinkSync(folder, at('data/service'));
    await replaceFile(file.pinned, 'new', { mode: 0o644 });
    t.is(readFileSync(at('data/moved/file'), 'utf8'), 'new');
    t.is(readFileSync(at('file'), 'utf8'), '');
  },
);
