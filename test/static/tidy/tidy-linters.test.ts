// Plants violations in a small project with koi's configuration, because a linter with a wrong one finds nothing, and
// passes. `npm run check` runs the same linters on the real project.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import manifest from '../../../package.json' with { type: 'json' };
import { projectRoot } from './source-text.ts';

const CONFIGURATION = [
  '.dependency-cruiser.js',
  'biome.json',
  'knip.jsonc',
  'package.json',
  ...manifest.workspaces.map((workspace) => `${workspace}/package.json`),
];

/** Runs a command in a project with these files. */
function lint(t: ExecutionContext, command: string, files: Readonly<Record<string, string>>) {
  const root = mkdtempSync(join(tmpdir(), 'koi-lint-'));
  t.teardown(() => rmSync(root, { recursive: true }));
  for (const file of CONFIGURATION) cpSync(join(projectRoot, file), join(root, file));
  for (const directory of ['examples', 'packaging', 'node_modules/@koi']) {
    mkdirSync(join(root, directory), { recursive: true });
  }
  for (const name of ['gen', 'lib'])
    symlinkSync(`../../${name}`, join(root, 'node_modules/@koi', name));
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), text);
  }
  const PATH = `${join(projectRoot, 'node_modules/.bin')}:${process.env['PATH']}`;
  const env = { PATH, NO_COLOR: '1' };
  const { status, stdout, stderr } = spawnSync(command, {
    cwd: root,
    env,
    shell: true,
    encoding: 'utf8',
  });
  const output = stdout + stderr;
  t.not(status, 0, output);
  return output;
}

const RUNNER = 'services/runner/src';

/** A file, its import, and the rule that it breaks, if any. */
const IMPORTS: readonly (readonly [string, string, string?])[] = [
  [`${RUNNER}/core/pure.ts`, '@koi/lib/base/time'],
  [`${RUNNER}/core/logs.ts`, '@koi/lib/log/log', 'pure-core'],
  [`${RUNNER}/core/reads.ts`, 'node:fs', 'pure-core'],
  [`${RUNNER}/core/reads.test.ts`, 'node:fs'],
  [`${RUNNER}/io/drives.ts`, '../core/pure.ts'],
  [`${RUNNER}/io/lost.ts`, './nowhere.ts', 'unresolved'],
  [`${RUNNER}/io/climbs.ts`, '../../../../lib/src/base/time.ts', 'package-by-name'],
  ['services/elector/src/io/meets.ts', '../../../runner/src/core/pure.ts', 'independent-services'],
  ['lib/src/base/time.ts', 'node:os'],
  ['lib/src/log/log.ts', '../base/time.ts'],
  ['lib/src/base/early.ts', '../log/log.ts', 'directory-order'],
  ['lib/src/base/early.test.ts', '../log/log.ts'],
  ['lib/src/new/placeless.ts', '../base/time.ts', 'unlisted-directory'],
  ['lib/src/base/hen.ts', './egg.ts', 'cycle'],
  ['lib/src/base/serves.ts', '../../../services/runner/src/core/pure.ts', 'independent-lib'],
  ['lib/src/rpc/knows.ts', '@koi/gen/koi/message', 'messages-in-protocol'],
  ['lib/src/protocol/translates.ts', '@koi/gen/koi/message'],
  ['gen/src/koi/message.ts', 'node:fs', 'generated-code'],
  ['test/free.ts', '../services/runner/src/core/pure.ts'],
  ['examples/borrows.ts', '../test/free.ts', 'test-import'],
];

test.serial('dependency-cruiser finds each forbidden import, even of a type', (t) => {
  const texts = IMPORTS.map(([file, from]) => [file, `import type { A } from '${from}';\n`]);
  const output = lint(t, manifest.scripts['lint:imports'], {
    ...Object.fromEntries(texts),
    'lib/src/base/egg.ts': "import './hen.ts';\n",
  });
  const errors = output.replaceAll(/\s+/g, ' ').matchAll(/error ([a-z-]+)\S*: (\S+) →/g);
  const found = [...errors].map(([, rule, file]) => ({ rule, file: file?.replace('egg', 'hen') }));
  for (const [file, , rule] of IMPORTS) {
    const broken = found.filter((error) => error.file === file).map((error) => error.rule);
    t.true(rule === undefined ? broken.length === 0 : broken.includes(rule), `${file}\n${output}`);
  }
});

test.serial('knip finds unused files in each package, and unused or unlisted dependencies', (t) => {
  const unused = ['lib/src/dead.ts', `${RUNNER}/dead.ts`, 'packaging/dead.ts', 'test/dead/main.ts'];
  const output = lint(t, manifest.scripts['lint:unused'], {
    ...Object.fromEntries(unused.map((file) => [file, 'export {};\n'])),
    'lib/src/alive.ts': 'export {};\n',
    [`${RUNNER}/main.ts`]: "import '@koi/lib/alive';\nimport 'stranger';\n",
  });
  for (const file of unused) t.regex(output, new RegExp(`^${file}`, 'm'));
  t.notRegex(output, /alive/);
  t.regex(output, /^pino +lib\/package\.json/m);
  t.regex(output, /^stranger /m);
});

test.serial('Biome finds what makes a core impure, and bad file names', (t) => {
  const impure = 'export const now = Date.now();\nexport const luck = Math.random();\n';
  const output = lint(t, 'biome lint --reporter=github .', {
    [`${RUNNER}/core/impure.ts`]: impure,
    [`${RUNNER}/core/free.test.ts`]: impure,
    [`${RUNNER}/io/free.ts`]: impure,
    'lib/src/camelCase.ts': 'export {};\n',
  });
  t.regex(output, /noRestrictedGlobals.*impure\.ts,line=1,/);
  t.regex(output, /noJsRestrictedProperties.*impure\.ts,line=2,/);
  t.regex(output, /useFilenamingConvention.*camelCase\.ts/);
  t.notRegex(output, /free\./);
});
