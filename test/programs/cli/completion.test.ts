// Tests the completion scripts of koi-admin and koi-setup in the installed shells. There both are replaced by a
// program that records its calls.

import { execFile } from 'node:child_process';
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { printCandidates } from '@koi/lib/terminal/candidates';
import test, { type ExecutionContext } from 'ava';
import { describeProgram } from '../../../services/admin-cli/src/command-line/all-commands.ts';
import { kindOf } from '../../../services/admin-cli/src/command-line/completion.ts';
import { describeSetup } from '../../../services/setup/src/setup-commands.ts';
import {
  argumentsFor,
  COMMANDS,
  commandLine,
  koiAdmin,
  koiSetup,
  nameOf,
  namesOf,
  portOf,
  SILENT,
} from './koi-admin.ts';

const run = promisify(execFile);

const commands = [...describeProgram(SILENT).commands.flatMap(namesOf), 'help'];
const globals = ['--config', '--elector', '--timeout', '--output', '--help'];

const offline = ['--config', '--output', '--help'];

/** A name that creates a file if a shell evaluates it. */
const EVIL = 'x$(touch evil)';

const NAMES = {
  groups: ['web'],
  runners: ['alpha', 'beta', EVIL],
  nodes: ['alpha', 'beta', 'gamma'],
  electors: ['10.0.0.1:42012', '10.0.0.2:42012'],
  agents: ['proxy'],
  services: ['shop'],
};

interface Shell {
  readonly folder: string;
  readonly env: Readonly<Record<string, string>>;
  /** The names that koi-admin has asked for, with the options. */
  readonly asked: readonly string[];
}

/**
 * Creates a directory with the completion script of a shell, and a koi-admin that passes its arguments to this process.
 * The answers are those of the real koi-admin, except for the names.
 */
async function prepare(t: ExecutionContext, shell: string): Promise<Shell> {
  const folder = mkdtempSync(join(tmpdir(), 'koi-completion-'));
  const asked: string[] = [];
  const server = createServer((socket) => {
    let heard = '';
    socket.on('data', async (chunk) => {
      heard += chunk;
      const [count = '', name, ...words] = heard.split('\0').slice(0, -1);
      if (words.length !== Number(count)) return;
      t.deepEqual(words.slice(0, 2), ['completion', '--words']);
      let answer = '';
      const out = (text: string | Uint8Array) => {
        answer += text;
      };
      const program = (name === 'koi-setup' ? describeSetup : describeProgram)(SILENT);
      const terminal = { ...SILENT, out };
      await printCandidates(program, words.slice(2), terminal, async ({ options }, placeholder) => {
        const kind = kindOf(placeholder);
        if (kind === undefined) return [];
        const { config = '', elector = '' } = options;
        asked.push([config, elector, kind].filter(Boolean).join(' '));
        return NAMES[kind];
      });
      socket.end(answer);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });
  const scripts = [await koiAdmin(['completion', shell]), await koiSetup('completion', shell)];
  writeFileSync(`${folder}/script`, scripts.map(({ out }) => out).join(''));
  const program = `#!/bin/bash
exec 3<>/dev/tcp/127.0.0.1/${portOf(server)}
printf '%s\\0' $# "\${0##*/}" "$@" >&3
cat <&3
`;
  for (const name of ['koi-admin', 'koi-setup']) {
    writeFileSync(`${folder}/${name}`, program);
    chmodSync(`${folder}/${name}`, 0o755);
  }
  return { folder, env: { PATH: `${folder}:${process.env['PATH']}`, HOME: folder }, asked };
}

/** The candidates of bash for a command line, split into words as in bash. */
async function offered(
  { folder, env }: Shell,
  words: readonly string[],
  extra = '',
): Promise<readonly string[]> {
  const program = `set -u
compopt() { COMPREPLY+=("compopt $*"); }
${extra}
. ./script
COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
"_\${1/-/_}" "$1"
if ((\${#COMPREPLY[@]})); then printf '%s\\n' "\${COMPREPLY[@]}"; fi`;
  const shell = ['--norc', '-c', program, 'bash', ...words];
  const { stdout } = await run('bash', shell, { cwd: folder, env });
  return stdout === '' ? [] : stdout.trimEnd().split('\n');
}

test('bash: every part of a command line', async (t) => {
  const shell = await prepare(t, 'bash');
  const cases: readonly (readonly [line: string, offers: readonly string[]])[] = [
    ['koi-admin ', commands],
    ['koi-admin pro', ['promote']],
    ['koi-admin st', ['status', 'start', 'stop']],
    ['koi-admin nothing ', []],
    ['koi-admin -', [...globals, '--version']],
    [
      'koi-admin promote -',
      [...globals, '--force', '--accept-loss', '--yes', '--group', '--wait', '--no-wait'],
    ],
    ['koi-admin tree --c', ['--config', '--check']],
    ['koi-admin maintenance ', ['on', 'off']],
    ['koi-admin maintenance on ', []],
    ['koi-admin -o ', ['text', 'wide', 'json']],
    ['koi-admin get-cluster --output = j', ['json']],
    ['koi-admin --timeout 5s maintenance of', ['off']],
    ['koi-admin events --since 12 : 03 --f', ['--follow', '--failovers']],
    ['koi-admin --config ', ['compopt -o default']],
    ['koi-admin check-config ', ['compopt -o default']],
    ['koi-admin help why', ['why']],
    ['koi-admin completion ', ['bash', 'zsh', 'fish']],
    ['koi-admin agents ', ['proxy']],
    ['koi-admin try ', ['shop']],
    ['koi-admin completion bash --names n', ['nodes']],
    ['koi-admin promote ', ['alpha', 'beta', EVIL]],
    ['koi-admin promote b', ['beta']],
    ['koi-admin promote --force b', ['beta']],
    ['koi-admin promote alpha ', []],
    ['koi-admin get-node ', ['alpha', 'beta', 'gamma']],
    ['koi-admin --elector ', ['10.0.0.1:42012', '10.0.0.2:42012']],
    ['koi-admin --elector 10.0.0.1 :', ['42012']],
    ['koi-admin --elector = 10.0.0.2 : 4', ['42012']],
    ['koi-admin --epoch ', []],
    ['koi-admin pk', ['pki']],
    [
      'koi-setup re',
      [
        'remove-host',
        'renew-certificates',
        'replace-ca',
        'reboot',
        'report',
        'rebuild-standby',
        'restore-files',
      ],
    ],
    ['koi-setup write', []],
    ['koi-setup pki ', ['init', 'issue', 'bundle', 'show', 'renew']],
    ['koi-setup --config x pki r', ['renew']],
    ['koi-setup pki -', offline],
    ['koi-setup pki show -', [...offline, '--directory']],
    ['koi-setup pki issue --elector --ru', ['--runner']],
    ['koi-setup pki issue d --elector ', []],
    ['koi-setup pki bundle ', ['alpha', 'beta', 'gamma']],
    ['koi-setup pki bundle beta ', []],
    ['koi-setup pki renew alpha ', ['alpha', 'beta', 'gamma']],
    ['koi-setup pki init alpha ', []],
    ['koi-setup pki init --directory ', ['compopt -o default']],
  ];
  for (const [line, offers] of cases) {
    // bash sorts the options itself.
    const sorted = (words: readonly string[]) => (line.includes(' -') ? words.toSorted() : words);
    t.deepEqual(sorted(await offered(shell, line.split(' '))), sorted(offers), line);
  }
  const whole = "COMP_WORDBREAKS=$' \\t\\n\"'";
  const asWhole = (line: string) => offered(shell, line.split(' '), whole);
  t.deepEqual(await asWhole('koi-admin --output=j'), ['--output=json']);
  t.deepEqual(await asWhole('koi-admin --elector 10.0.0.2:4'), ['10.0.0.2:42012']);
  // Neither names nor typed text are evaluated.
  t.deepEqual(await offered(shell, ['koi-admin', '-o', EVIL, 'maintenance', '']), ['on', 'off']);
  t.false(readdirSync(shell.folder).includes('evil'));
});

test('bash: names come from the elector or configuration in the command line', async (t) => {
  const shell = await prepare(t, 'bash');
  await offered(shell, ['koi-admin', '--config', './my koi.yaml', 'stop', '']);
  await offered(shell, ['koi-admin', '--elector', '10.0.0.1', ':', '42012', 'stop', '']);
  await offered(shell, ['koi-admin', '-o', 'json', 'stop', '']);
  t.deepEqual(shell.asked, ['./my koi.yaml runners', '10.0.0.1:42012 runners', 'runners']);
});

whereInstalled('fish')('fish: every place of a command line', async (t) => {
  const shell = await prepare(t, 'fish');
  const words = async (line: string) => {
    const program = `source script; complete -C '${line}'`;
    const options = { cwd: shell.folder, env: shell.env };
    const { stdout } = await run('fish', ['--no-config', '-c', program], options);
    return stdout.split('\n').flatMap((one) => (one === '' ? [] : [one.split('\t')[0]]));
  };
  t.deepEqual((await words('koi-admin ')).toSorted(), commands.toSorted());
  t.deepEqual(await words('koi-admin maintenance '), ['off', 'on']);
  t.deepEqual(await words('koi-admin --elector 10.0.0.1:42012 get-node '), [
    'alpha',
    'beta',
    'gamma',
  ]);
  t.deepEqual(await words('koi-admin promote alpha '), []);
  t.deepEqual(await words('koi-admin promote --f'), ['--force']);
  t.deepEqual(await words('koi-admin -o j'), ['json']);
  t.true((await words('koi-admin check-config scr')).includes('script'));
  t.deepEqual((await words('koi-setup pki ')).toSorted(), [
    'bundle',
    'init',
    'issue',
    'renew',
    'show',
  ]);
  t.deepEqual(await words('koi-setup pki issue d --elector --ru'), ['--runner']);
  t.deepEqual(
    (await words('koi-setup pki show --')).toSorted(),
    [...offline, '--directory'].toSorted(),
  );
  t.deepEqual(await words('koi-admin show --t'), ['--timeout']);
  t.deepEqual(await words('koi-setup pki renew alpha '), ['alpha', 'beta', 'gamma']);
  t.deepEqual(await words('koi-setup pki bundle alpha '), []);
  t.deepEqual(shell.asked, ['10.0.0.1:42012 nodes', 'nodes']);
  t.deepEqual(await words('koi-admin check-config --config=scr'), ['--config=script']);
  t.deepEqual(await words(`koi-admin "${EVIL}" promote `), []);
  t.deepEqual(await words('koi-admin promote '), NAMES.runners);
  t.false(readdirSync(shell.folder).includes('evil'));
});

whereInstalled('zsh')('zsh: every part of a command line', async (t) => {
  const shell = await prepare(t, 'zsh');
  // An interactive zsh on its own terminal: a key writes the candidates to a file, and prints "over".
  const told = `told() {
  compadd() { local -a all; builtin compadd -O all "$@"; print -rl -- $all >>./told; builtin compadd "$@"; }
  _main_complete; unfunction compadd; print -n over
}`;
  const rc = `autoload -Uz compinit; compinit -u -d ./dump
. ./script
PS1='go> '
${told}
zle -C told list-choices told; bindkey '^X' told`;
  writeFileSync(`${shell.folder}/zshrc`, rc);
  const words = async (line: string) => {
    writeFileSync(`${shell.folder}/told`, '');
    const driver = `zmodload zsh/zpty; zpty z 'zsh -f -i'; zpty -w z '. ./zshrc'
zpty -r z seen '*go> *'; zpty -wn z $'${line}\\x18'; zpty -r z seen '*over*'; zpty -d z`;
    const options = { cwd: shell.folder, env: shell.env, timeout: 60_000 };
    await run('zsh', ['-f', '-c', driver], options);
    const all = readFileSync(`${shell.folder}/told`, 'utf8').split('\n');
    return [...new Set(all.filter((word) => word !== ''))].toSorted();
  };
  t.deepEqual(await words('koi-admin '), commands.toSorted());
  t.deepEqual(await words('koi-admin maintenance '), ['off', 'on']);
  t.deepEqual(await words('koi-admin --elector 10.0.0.1:42012 get-node '), [
    'alpha',
    'beta',
    'gamma',
  ]);
  t.deepEqual(await words('koi-admin -o '), ['json', 'text', 'wide']);
  t.deepEqual(await words('koi-admin elect -o '), ['json', 'text', 'wide']);
  t.deepEqual(await words('koi-setup pki '), ['bundle', 'init', 'issue', 'renew', 'show']);
  t.deepEqual(await words('koi-setup pki issue d --elector --ru'), ['--runner']);
  t.deepEqual(await words('koi-setup pki show --t'), []);
  t.false((await words('koi-setup pki bundle alpha ')).includes('beta'));
  t.deepEqual(shell.asked, ['10.0.0.1:42012 nodes']);
  t.deepEqual(await words('koi-setup pki renew alpha '), ['alpha', 'beta', 'gamma']);
  t.true((await words('koi-admin check-config --config=scr')).includes('script'));
  t.deepEqual(await words(`koi-admin -o "${EVIL}" promote `), NAMES.runners);
  t.false(readdirSync(shell.folder).includes('evil'));
});

/** Skips the test of a shell that is not installed. */
function whereInstalled(shell: string) {
  return skipIfMissing(test, missingProgram(shell));
}

test('koi-admin accepts every candidate', async (t) => {
  const offers = async (...typed: readonly string[]) => {
    const { exit, out, err } = await koiAdmin(['completion', '--words', ...typed]);
    t.deepEqual([exit, err], [0, '']);
    return out.split('\n').flatMap((line) => (line === '' ? [] : [line.split('\t')[0] ?? '']));
  };
  for (const entry of COMMANDS) {
    const given = argumentsFor(entry, 'x');
    for (const command of namesOf(entry).map((word) => word.split(' '))) {
      const options = await offers(...command, '-');
      t.true(options.length > 2);
      for (const option of options.filter((one) => one !== '--help')) {
        const [first] = await offers(...command, `${option}=`);
        const values: Readonly<Record<string, string>> = {
          '--timeout': '5s',
          '--elector': 'a:1',
          '--key': 'ab'.repeat(32),
        };
        const value = first === '/' ? 'x' : first?.replace(`${option}=`, '');
        const args = [...command, ...given, option];
        const taken = [args, [...args, value ?? values[option] ?? '1']].map((words) =>
          commandLine(words),
        );
        t.true(
          taken.some((line) => line && nameOf(line) === nameOf(entry)),
          args.join(' '),
        );
      }
    }
  }
});
