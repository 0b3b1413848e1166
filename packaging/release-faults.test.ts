// Tests what keeps a release from being made.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { lockedNode, PROCESSORS, unpackNode } from './processors.ts';
import { faultsOfRelease, type ReleaseFacts } from './release-faults.ts';

const READY: ReleaseFacts = {
  tag: 'v1.2.0',
  version: '1.2.0',
  changelog: '# Changelog\n## 1.2.0, 2027-03-01\nNew.\n\n## 1.1.0, 2027-01-01\nOld.\n',
  control: 'Source: koi\nMaintainer: koi maintainers <koi@example.org>\n',
  missingPackages: [],
};

test('sources that are ready have no fault', (t) => {
  t.deepEqual(faultsOfRelease(READY), []);
});

const FAULTS: readonly (readonly [string, Partial<ReleaseFacts>, RegExp])[] = [
  ['another tag', { tag: 'v1.2' }, /use the tag v1\.2\.0$/],
  [
    'a section without a date',
    { changelog: READY.changelog.replace('2027-03-01', 'unreleased') },
    /^CHANGELOG\.md must begin/,
  ],
  ['no section', { changelog: '## 1.1.0, 2027-01-01\n' }, /"## 1\.2\.0, YYYY-MM-DD"$/],
  ['a placeholder', { control: 'Maintainer: koi <koi@packages.invalid>\n' }, /a real address$/],
  ['a missing tool', { missingPackages: ['binutils-x'] }, /^type: apt-get install binutils-x$/],
];

for (const [name, change, said] of FAULTS) {
  test(`${name} keeps a tag from being released`, (t) => {
    const faults = faultsOfRelease({ ...READY, ...change });
    t.is(faults.length, 1);
    t.regex(faults.join(), said);
  });
}

test('a Node with another checksum than in the lockfile is not unpacked', (t) => {
  const place = mkdtempSync(join(tmpdir(), 'koi-node-'));
  t.teardown(() => rmSync(place, { recursive: true }));
  const archive = join(place, 'node.tgz');
  writeFileSync(archive, 'something else');
  for (const processor of PROCESSORS) {
    t.throws(() => unpackNode(archive, lockedNode(processor), place), {
      message: /another checksum/,
    });
  }
});
