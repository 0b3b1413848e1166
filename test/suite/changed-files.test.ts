// Tests what `.ci/run --changed --dry-run` makes of a repository's history. Git's variables point it to a small one.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { ROOT } from '../../packaging/bundles.ts';

const withGit = skipIfMissing(test, missingProgram('git'));

function newRepository(t: ExecutionContext) {
  const cwd = mkdtempSync(join(tmpdir(), 'koi-changed-'));
  t.teardown(() => rmSync(cwd, { recursive: true }));
  const env = { PATH: process.env['PATH'], GIT_DIR: join(cwd, '.git'), GIT_WORK_TREE: cwd };
  const git = (...words: string[]) =>
    execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...words], {
      cwd,
      env,
      stdio: 'pipe',
    });
  const write = (file: string) => {
    mkdirSync(dirname(join(cwd, file)), { recursive: true });
    writeFileSync(join(cwd, file), file);
  };
  const commit = (...files: string[]) => {
    files.forEach(write);
    git('add', '.');
    git('commit', '-m', 'Change');
  };
  const dryRun = (...words: string[]) =>
    spawnSync(join(ROOT, '.ci/run'), ['--changed', '--dry-run', ...words], {
      env,
      encoding: 'utf8',
    });
  git('init', '-b', 'main');
  commit('agents/redis/old name', 'agents/drbd/start');
  return { git, write, commit, dryRun };
}

const reasonsIn = ({ stdout }: { stdout: string }) => [...(stdout.match(/(?<=^ {2}).*/gm) ?? [])];

withGit('a change has the renamed, deleted and untracked files since the merge base', (t) => {
  const { git, write, commit, dryRun } = newRepository(t);
  git('branch', 'work');
  commit('agents/ocf/only-on-main');
  git('switch', 'work');
  git('mv', 'agents/redis/old name', 'new name');
  commit();
  git('rm', 'agents/drbd/start');
  write('agents/dns/größer als');
  const uncommitted = [
    'addresses: because of agents/dns/größer als',
    'drbd: because of agents/drbd/start',
  ];
  t.deepEqual(reasonsIn(dryRun()), ['redis: because of agents/redis/old name', ...uncommitted]);
  t.deepEqual(reasonsIn(dryRun('HEAD')), uncommitted);
});

withGit('main is compared with its upstream', (t) => {
  const { git, commit, dryRun } = newRepository(t);
  t.regex(dryRun().stdout, /main has no upstream.*--changed HEAD/);
  git('branch', 'published');
  git('branch', '--set-upstream-to=published');
  commit('agents/redis/start');
  const run = dryRun();
  t.deepEqual([run.status, reasonsIn(run)], [0, ['redis: because of agents/redis/start']]);
});

withGit('an unknown base is a failure with a remedy', (t) => {
  const { dryRun } = newRepository(t);
  const { status, stdout } = dryRun('mian');
  t.is(status, 1);
  t.regex(stdout, /no commit "mian". Fetch it, or name another base.*\n0 passed, 1 failed\n$/s);
  t.deepEqual([dryRun('main', 'HEAD').status, dryRun('--dry').status], [2, 2]);
});
