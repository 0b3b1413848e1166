// Tests malicious names in the services directory. Names that could harm a terminal or a log are ignored with a
// harmless warning. All other file names work as service names.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isSafeToPrint } from '@koi/lib/base/escape-control-characters';
import { createFolderReader } from '@koi/lib/services/services-folder';
import test, { type ExecutionContext } from 'ava';
import { fileNameOf } from '../process/text-file.ts';
import { RunnerStage } from '../runner-stage.fixture.ts';

async function read(t: ExecutionContext, names: readonly (string | Buffer)[]) {
  const directory = await mkdtemp(join(tmpdir(), 'koi-names-'));
  t.teardown(() => rm(directory, { recursive: true, force: true }));
  for (const name of names) {
    mkdirSync(Buffer.concat([Buffer.from(`${directory}/`), Buffer.from(name)]));
  }
  const warnings: string[] = [];
  const reader = createFolderReader(directory, { warn: (text) => warnings.push(text) });
  const contents = await reader.read();
  t.is(contents.kind, 'folder');
  return { contents, warnings };
}

for (const [what, name, why] of [
  [
    'a newline',
    'web\n10-database',
    /^services directory \/\S+: web\\n10-database is ignored: its name contains a/,
  ],
  [
    'a terminal escape',
    'web\u001b[2J',
    /web\\x1b\[2J is ignored: its name contains a control character/,
  ],
  ['a C1 control', 'web\u009b2J', /web\\x9b2J is ignored: its name contains a control character/],
  ['DEL', 'web\u007f', /web\\x7f is ignored: its name contains a control character/],
  [
    'a bidi override',
    'web\u202egpj',
    /web\\u202egpj is ignored: .* or a character that reverses or hides text$/,
  ],
  ['a letter that hides', 'we\u200bb', /we\\u200bb is ignored: /],
  ['a tag that hides', 'web\u{e0041}', /web\\u\{e0041\} is ignored: /],
  ['bytes that are no text', Buffer.from([0x77, 0xff, 0xfe]), /is ignored: its name is not UTF-8$/],
  ['a Latin-1 letter', Buffer.from([0x6d, 0xfc, 0x6c, 0x6c]), /is ignored: its name is not UTF-8$/],
  ['three dots', '...', /\.\.\. is ignored: it has a dot in its name$/],
  ['a way up', '..%2f..%2fetc', /is ignored: it has a dot in its name$/],
] as const) {
  test(`a name with ${what} is ignored, with a harmless warning`, async (t) => {
    const { contents, warnings } = await read(t, [name, 'good']);
    if (contents.kind !== 'folder') throw new Error(`the directory is ${contents.kind}`);
    t.deepEqual(
      contents.services.map((service) => service.name),
      ['good'],
    );
    t.is(warnings.length, 1);
    t.regex(warnings[0] ?? '', why);
    t.true(isSafeToPrint(warnings[0] ?? ''));
  });
}

/** Names that a shell, an option parser or a path could misinterpret. */
const ODD: readonly string[] = [
  '-rf',
  '--help',
  "it's",
  '$(touch pwned)',
  '`touch pwned`',
  'a b  c',
  '*',
  '~root',
  '%plain-0000',
  '\\n',
  '{"service":"x"}',
  'x'.repeat(255),
  'ä'.repeat(127),
];

test.serial('every other file name works as a service name', async (t) => {
  const stage = await RunnerStage.open(t, (opened) => {
    for (const name of ODD) {
      mkdirSync(join(opened.services, name));
      for (const action of ['start', 'promote', 'demote', 'stop', 'status']) {
        // The script must get its exact name.
        const text = `#!/bin/sh\nprintf '%s %s\\n' "$KOI_ACTION" "$KOI_SERVICE" >>"$PWD/calls"\n`;
        writeFileSync(join(opened.services, name, action), text, { mode: 0o755 });
      }
    }
  });
  await stage.state('standby');
  t.deepEqual(stage.core.services.map(({ name }) => name).sort(), [...ODD].sort());
  stage.order('master');
  await stage.holds('all', () => stage.core.services.every(({ state }) => state === 'promoted'));
  stage.order('stopped');
  await stage.holds('none', () => stage.core.services.every(({ state }) => state === 'stopped'));
  for (const name of ODD) {
    const calls = readCalls(stage, name);
    for (const action of ['start', 'promote', 'demote', 'stop']) {
      t.true(calls.includes(`${action} ${name}`), `${action} of ${name}: ${calls.join('|')}`);
    }
    t.false(readdirSync(join(stage.services, name)).includes('pwned'));
  }
  t.false(readdirSync(stage.workingDirectory).includes('pwned'));
});

function readCalls(stage: RunnerStage, name: string): readonly string[] {
  return readFileSync(join(stage.services, name, 'calls'), 'utf8').split('\n');
}

test('each service gets its own file name, which stays in its directory', (t) => {
  const files = [...ODD, 'web', 'WEB', 'a/../b', '..', '.'].map(fileNameOf);
  t.is(new Set(files).size, files.length);
  for (const file of files) {
    t.regex(file, /^[A-Za-z0-9_%][A-Za-z0-9_-]*$/);
    t.true(file.length <= 64);
  }
});
