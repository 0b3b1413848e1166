// Tests which commit a build reports, with real git repositories.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { sourceCommit } from './source-commit.ts';

test('a build names its commit, and says if the sources differ from it', (t) => {
  const root = mkdtempSync(join(tmpdir(), 'koi-commit-'));
  t.teardown(() => rmSync(root, { recursive: true }));
  const env = { PATH: process.env['PATH'] };
  const author = ['-c', 'user.name=koi', '-c', 'user.email=koi@example.invalid'];
  const git = (...words: string[]) =>
    execFileSync('git', [...author, ...words], { cwd: root, env, encoding: 'utf8' });
  git('init', '--quiet');
  writeFileSync(join(root, 'source'), 'one');
  git('add', 'source');
  git('commit', '--quiet', '--message', 'Add a source');
  git('tag', '--annotate', '--message', 'A release', 'v1.0.0');
  const commit = git('rev-parse', 'HEAD').slice(0, 12);
  t.is(sourceCommit(root, env), commit);

  writeFileSync(join(root, 'source'), 'two');
  t.is(sourceCommit(root, env), `${commit}-dirty`);

  const unpacked = join(root, 'unpacked');
  mkdirSync(unpacked);
  t.is(sourceCommit(unpacked, env), '');
  t.is(sourceCommit(unpacked, { ...env, KOI_COMMIT: '167020fc3515' }), '167020fc3515');
});
