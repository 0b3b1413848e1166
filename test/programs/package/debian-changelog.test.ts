// Tests the conversion of CHANGELOG.md into the Debian changelog of the package.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { ROOT } from '../../../packaging/bundles.ts';
import { debianChangelog } from '../../../packaging/debian-changelog.ts';

const TEXT = `# Changelog
## 0.2.0, unreleased
**Safety.** One
line more.

**Features.** ${'word '.repeat(20)}end.

## 0.1.0, 2026-11-01
First.
`;

test('a section is a version, a paragraph an entry; without a release date the commit gives the time', (t) => {
  t.is(
    debianChangelog(TEXT, '0.2.0~try1', 1_795_404_797, 'koi maintainers <koi@packages.invalid>'),
    `koi (0.2.0~try1) unstable; urgency=medium

  * Safety. One line more.
  * Features. ${'word '.repeat(12)}word
    word word word word word word word end.

 -- koi maintainers <koi@packages.invalid>  Mon, 23 Nov 2026 03:33:17 +0000

koi (0.1.0) unstable; urgency=medium

  * First.

 -- koi maintainers <koi@packages.invalid>  Sun, 01 Nov 2026 00:00:00 +0000
`,
  );
});

test("each of koi's versions is newer than the one before it, as Debian requires", (t) => {
  const markdown = readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8');
  const inTheFuture = Date.parse('2100-01-01') / 1_000;
  const text = debianChangelog(markdown, '9.0.0', inTheFuture, 'koi <koi@packages.invalid>');
  const times = [...text.matchAll(/^ -- .*> {2}(.+)$/gm)].map(([, date = '']) => Date.parse(date));
  t.true(times.length > 2);
  t.deepEqual(
    times,
    [...new Set(times)].toSorted((a, b) => b - a),
  );
});
