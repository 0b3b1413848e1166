// Checks every shell file of the project with ShellCheck, if that is installed.
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { projectRoot, readProject } from './source-text.ts';

const SHEBANG = /^#!.*\b(ba|da)?sh\b/;

/** A file that is only sourced names its shell in its opening comment. */
const DIRECTIVE = /^(#.*\n|\n)*# shellcheck .*\bshell=/;

const shellFiles = readProject()
  .filter(({ path, text }) => path.endsWith('.sh') || SHEBANG.test(text) || DIRECTIVE.test(text))
  .map(({ path }) => path);

/** What ShellCheck has against a file, or why it has failed. Empty if all is well. */
function complaintsAbout(file: string): Promise<string> {
  const parameters = ['--external-sources', '--format=gcc', basename(file)];
  // It finds the files that a script sources from there.
  const cwd = dirname(file);
  return new Promise((resolve) => {
    execFile('shellcheck', parameters, { cwd }, (error, stdout, stderr) => {
      const end = `ShellCheck ended with ${error?.code ?? error?.signal}`;
      resolve(error === null ? '' : `${stdout}${stderr}${end}`);
    });
  });
}

const withShellCheck = skipIfMissing(test.serial, missingProgram('shellcheck'));

test('shell files are found by their first line or their directive', (t) => {
  t.true(shellFiles.includes('services/runner/deadman/koi-deadman'));
  t.true(shellFiles.includes('services/runner/wrapper/koi-script'));
  t.true(shellFiles.includes('examples/forking-daemon/30-scribe/functions'));
  t.false(shellFiles.includes('services/runner/deadman/koi-priority'), 'it is Perl');
});

withShellCheck('a finding of ShellCheck counts, and so does its own failure', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-shellcheck-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'script');
  t.regex(await complaintsAbout(file), /ShellCheck ended with 2$/);
  writeFileSync(file, '#!/bin/sh\nrm $1\n');
  t.regex(await complaintsAbout(file), /SC2086/);
});

for (const file of shellFiles) {
  withShellCheck(`ShellCheck has nothing against ${file}`, async (t) => {
    t.is(await complaintsAbout(join(projectRoot, file)), '');
  });
}
