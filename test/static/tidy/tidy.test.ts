// Checks the style rules that no linter has, and prints for each finding what to do instead. Each rule is first tried
// on a bad example, so that a rule that no longer finds anything fails here too.
import test from 'ava';
import { dependencyFindings, nameFindings, openingFindings } from './file-rule.ts';
import { describeFinding, type Finding, readProject } from './source-text.ts';
import {
  asyncFindings,
  databaseWordFindings,
  escapeFindings,
  lengthFindings,
  lineLengthMax,
  noteFindings,
  waitFindings,
} from './text-rule.ts';

const project = readProject();

function none(findings: readonly Finding[]): string {
  return findings.map(describeFinding).join('\n');
}

function lines(findings: readonly Finding[]): readonly number[] {
  return findings.map(({ line }) => line);
}

test('the files of the project are read', (t) => {
  t.true(project.some(({ path }) => path === 'lib/src/base/time.ts'));
  t.true(project.length > 40);
});

test('the booted story names each module by which a daemon starts a program', (t) => {
  const story = 'test/booted/story/started-programs.ts';
  const named = project.find(({ path }) => path === story)?.text ?? '';
  const starters = project
    .filter(({ path }) => /^(lib\/src|services\/(elector|runner)\/src\/(io|main))\b/.test(path))
    .filter(({ path, text }) => !/\.(test|fixture)\./.test(path) && text.includes(':child_process'))
    .map(({ path }) => path.split('/').slice(-2).join('/'));
  t.true(starters.includes('notify/delivery.ts'));
  const forgotten = starters.filter((name) => !named.includes(name));
  t.deepEqual(forgotten, [], `run their programs under the shipped units, in ${story}`);
});

test('asynchronous code is found in a core, and only there', (t) => {
  const text = ['async function a() {', '  await b;', '}', '// await', ' * async'].join('\n');
  t.deepEqual(lines(asyncFindings({ path: 'services/runner/src/core/x.ts', text })), [1, 2]);
  t.deepEqual(asyncFindings({ path: 'services/runner/src/core/x.test.ts', text }), []);
  t.deepEqual(asyncFindings({ path: 'services/runner/src/io/x.ts', text }), []);
});

test('cores do not wait', (t) => {
  t.is(none(project.flatMap(asyncFindings)), '');
});

test("a database's words are found in the agent's common decisions, and only there", (t) => {
  const text = ['// its WAL', '// a walk', "'pg_rewind'"].join('\n');
  const at = (path: string) => lines(databaseWordFindings({ path, text }));
  t.deepEqual(at('services/agent/src/core/rules/x.ts'), [1, 3]);
  t.deepEqual(at('services/agent/src/postgresql/core/x.ts'), []);
});

test("the agent's common decisions have no words of one database", (t) => {
  t.is(none(project.flatMap(databaseWordFindings)), '');
});

test('notes to oneself are found', (t) => {
  const text = ['TO', 'FIX', 'HA', 'XX'].map(
    (half, index) => `// ${half}${['DO', 'ME', 'CK', 'X'][index]}: x\n`,
  );
  t.deepEqual(lines(noteFindings({ path: 'a.ts', text: text.join('') })), [1, 2, 3, 4]);
});

test('there are no notes to oneself', (t) => {
  t.is(none(project.flatMap(noteFindings)), '');
});

test('escapes from the type checker are found unless explained', (t) => {
  const text = [
    '// biome-ignore lint/suspicious/noExplicitAny: x',
    '  // @ts-expect-error',
    "// biome-ignore lint/suspicious/noExplicitAny: the library's own declaration is any here",
  ].join('\n');
  t.deepEqual(lines(escapeFindings({ path: 'a.ts', text })), [1, 2]);
});

test('every escape from the type checker is explained', (t) => {
  t.is(none(project.flatMap(escapeFindings)), '');
});

test('a wait without a limit is found in a test', (t) => {
  const text = [
    'while (!isThere()) await sleep(20);',
    'while (!isThere() && performance.now() < deadline) await sleep(20);',
    '  while (!isThere()) {\n    await delay(pause);\n  }',
  ].join('\n');
  t.deepEqual(lines(waitFindings({ path: 'test/a.ts', text })), [1, 3]);
  t.deepEqual(waitFindings({ path: 'lib/src/a.ts', text }), []);
});

test('no test sleeps in a loop without a limit', (t) => {
  t.is(none(project.flatMap(waitFindings)), '');
});

test('long lines are found', (t) => {
  const text = `${'x'.repeat(lineLengthMax)}\n${'x'.repeat(lineLengthMax + 1)}\n`;
  t.deepEqual(lines(lengthFindings({ path: 'a.ts', text })), [2]);
});

test('lines are short', (t) => {
  t.is(none(project.flatMap(lengthFindings)), '');
});

test('a missing opening comment is found', (t) => {
  t.is(openingFindings({ path: 'a.ts', text: "import a from 'a';\n" }).length, 1);
  t.is(openingFindings({ path: 'a.ts', text: '// What it is for.\n' }).length, 0);
});

test('every file starts with a comment', (t) => {
  t.is(none(project.flatMap(openingFindings)), '');
});

test('bad file names are found', (t) => {
  const bad = ['utils.ts', 'string-helpers.ts', 'types.ts'];
  for (const name of bad) t.is(nameFindings({ path: `lib/src/${name}`, text: '' }).length, 1, name);
  t.is(nameFindings({ path: 'lib/src/peer-link.test.ts', text: '' }).length, 0);
});

test('file names follow the rules', (t) => {
  t.is(none(project.flatMap(nameFindings)), '');
});

test('a dependency without a reason is found', (t) => {
  const files = [
    { path: 'lib/package.json', text: '{"dependencies":{"pino":"1","yaml":"2","@koi/gen":"0"}}' },
    { path: 'lib/README.md', text: '- `pino`: one line per fact.\n' },
  ];
  t.deepEqual(
    dependencyFindings(files).map(({ message }) => /on (\S+):/.exec(message)?.[1]),
    ['yaml'],
  );
});

test('every dependency has a reason', (t) => {
  t.is(none(dependencyFindings(project)), '');
});
