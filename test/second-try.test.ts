// Tests the programs that run the test suite: every test file belongs to one part, the output of parallel commands
// stays in order, failed files are found in ava's output, and a failure with two masters is never tried again.
import { execFileSync } from 'node:child_process';
import { matchesGlob } from 'node:path';
import test from 'ava';
import { ROOT } from '../packaging/bundles.ts';
import { runBeside } from './beside.ts';
import { describeOverlap } from './cluster/overlap.ts';
import { filesIn, mayTryAgain } from './failed-files.ts';
import { commandsOf, LANES } from './parts.ts';

const OUTPUT = `
  ✔ e2e › host-death › the master's host dies while its elector leads (4.5s)
  ✘ [fail]: hosts › leader-change › all electors restart: their charter is still there Rejected
  \u001B[31m✘\u001B[39m [fail]: services › runner › src › io › process › process-tree › no more groups are followed
  ✘ test/fuzz/corpus/fixed-seeds.test.ts exited due to SIGTERM
  2 tests were pending in test/tls/stream-bounds.test.ts
  ✘ [fail]: hosts › leader-change › all electors are killed at once and restart
`;

test('each failed file is found once', (t) => {
  t.deepEqual(filesIn(OUTPUT), [
    'test/hosts/leader-change.test.ts',
    'services/runner/src/io/process/process-tree.test.ts',
    'test/fuzz/corpus/fixed-seeds.test.ts',
    'test/tls/stream-bounds.test.ts',
  ]);
  t.deepEqual(filesIn('  ✔ all is well'), []);
});

test('a failure with two masters gets no second try', (t) => {
  const promotion = { host: 'a', service: 'web', epoch: 1, from: 0, until: 2 };
  const overlap = { first: promotion, second: { ...promotion, host: 'b' }, lasts: 1 };
  t.true(mayTryAgain(OUTPUT));
  for (const sign of [
    describeOverlap(overlap),
    'promote of web on b failed with 1',
    'a and b had 192.0.2.100 at once',
  ]) {
    t.false(mayTryAgain(`${OUTPUT}  - '${sign}'`), sign);
  }
});

test('each test file belongs to exactly one part', (t) => {
  const places = LANES.flatMap(({ parts }) => Object.values(parts).flat());
  const listed = execFileSync('git', ['ls-files', '*.test.ts'], { cwd: ROOT, encoding: 'utf8' });
  for (const file of listed.trimEnd().split('\n')) {
    const own = places.filter((place) => file.startsWith(`${place}/`) || matchesGlob(file, place));
    t.is(own.length, 1, `${file}: test/parts.ts has ${own.join(' and ') || 'no place for it'}`);
  }
});

test('parts of the same lane run in one call of ava', (t) => {
  const [one, other, ...more] = commandsOf(['hosts', 'unit', 'e2e']);
  t.true(one?.includes('lib'));
  t.true(other?.includes('test/hosts') && other.includes('test/e2e'));
  t.deepEqual(more, []);
  t.throws(() => commandsOf(['unti']), {
    message: /unit, e2e, clients, hosts, mysql, postgresql, systemd; not unti$/,
  });
});

test('the output of parallel commands is printed in order, with each exit code', async (t) => {
  const said: string[] = [];
  const command = (line: string) => ['sh', '-c', line] as const;
  const ended = await runBeside(
    [command('echo 1; sleep 0.5; echo 2 >&2'), command('echo 3; exit 7'), command('echo 4')],
    (text) => said.push(text),
  );
  t.is(said.join(''), '1\n2\n3\n4\n');
  t.deepEqual(ended, [
    { code: 0, said: '1\n2\n' },
    { code: 7, said: '3\n' },
    { code: 0, said: '4\n' },
  ]);
});
