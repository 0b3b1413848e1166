// Tests which interpreter runs a file, judged by its first bytes: the same as in the kernel, or a helpful refusal.
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { type FirstLine, firstLineOf, soughtByEnv } from './first-line.ts';

const SCRIPT = '#!/bin/sh\nexit 0\n';

/** The content of a file, the refusal, and whether the command at the end of the refusal repairs the file. */
const flawed: readonly (readonly [string, string, RegExp, boolean])[] = [
  ['nothing', '', /is empty: delete it/, false],
  ['no #!', 'exit 0\n', /does not begin with #!: add a first line/, false],
  ['an empty line before #!', `\n${SCRIPT}`, /does not begin with #!/, false],
  ['#! alone', '#!\nexit 0\n', /names no interpreter after its #!/, false],
  ['a byte-order mark', `\ufeff${SCRIPT}`, /has a byte-order mark before its #!/, true],
  [
    'Windows line endings',
    SCRIPT.replaceAll('\n', '\r\n'),
    /Windows line endings.*carriage return/,
    true,
  ],
  ['the same after an argument', '#!/bin/sh -e\r\nexit 0\r\n', /carriage return/, true],
  ['the same after env', '#!/usr/bin/env sh\r\nexit 0\r\n', /carriage return/, true],
  ['a very long program', `#!${'/'.repeat(300)}bin/sh\n`, /is too long/, false],
];

function none(found: FirstLine): string {
  return found.kind === 'none' ? found.flaw : `it is a ${found.kind}`;
}

for (const [what, text, sentence, mends] of flawed) {
  test(`${what} in a file: the cause is named, and what to do`, (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'koi-line-'));
    t.teardown(() => rmSync(folder, { recursive: true }));
    const file = join(folder, 'its start');
    writeFileSync(file, text);
    chmodSync(file, 0o755);
    const flaw = none(firstLineOf(file, readFileSync(file).subarray(0, 256)));
    t.regex(flaw, sentence);
    t.true(flaw.includes(file));
    if (!mends) return;
    const command = flaw.slice(flaw.indexOf('sed '));
    t.is(spawnSync('/bin/sh', ['-c', command]).status, 0, command);
    t.is(spawnSync(file).status, 0);
  });
}

for (const [line, program, argument] of [
  ['#!/bin/sh', '/bin/sh', ''],
  ['#! /bin/sh -e ', '/bin/sh', '-e'],
  ['#!/usr/bin/env -S python3 -u', '/usr/bin/env', '-S python3 -u'],
  ['  \t#!/usr/bin/perl -w', '/usr/bin/perl', '-w'],
  // Perl ignores a carriage return.
  ['#!/usr/bin/perl -w\r', '/usr/bin/perl', '-w\r'],
] as const) {
  test(`${JSON.stringify(line)} names ${program}`, (t) => {
    const found = firstLineOf('/x', Buffer.from(`${line}\nrest`));
    t.deepEqual(found, { kind: 'script', program, argument });
  });
}

for (const [argument, sought] of [
  ['python3', 'python3'],
  ['python3 -u', 'python3 -u'],
  ['-S python3 -u', 'python3'],
  ['-S A=b python3', undefined],
  ['-i', undefined],
  ['', undefined],
] as const) {
  test(`env with "${argument}" looks for ${sought ?? 'what cannot be told'}`, (t) => {
    t.is(soughtByEnv('/usr/bin/env', argument), sought);
    t.is(soughtByEnv('/bin/sh', argument), undefined);
  });
}
