// Tests invalid command lines, and --help and --version.
import test from 'ava';
import { describeProgram } from '../../../services/admin-cli/src/command-line/all-commands.ts';
import { COMMANDS, koiAdmin, nameOf, namesOf, SILENT } from './koi-admin.ts';

test('an invalid command line exits with 2, an error and a hint', async (t) => {
  const cases: readonly (readonly [args: string[], err: string])[] = [
    [
      ['promte', 'b'],
      "koi-admin: error: unknown command 'promte'\nkoi-admin: hint: did you mean promote?\n",
    ],
    [
      ['promote'],
      "koi-admin: error: missing required argument 'runner'\n" +
        'koi-admin: hint: run `koi-admin --help` to list the commands\n',
    ],
    [
      ['maintenance', 'maybe'],
      "koi-admin: error: command-argument value 'maybe' is invalid for argument 'on|off'. " +
        'Allowed choices are on, off\n' +
        'koi-admin: hint: run `koi-admin --help` to list the commands\n',
    ],
    [
      ['elect', '--timeout', '5'],
      'koi-admin: error: --timeout 5: must be a duration like 500ms, 5s or 1m\n' +
        'koi-admin: hint: run `koi-admin --help` to list the commands\n',
    ],
    [
      ['elect', '--elector', 'b'],
      'koi-admin: error: --elector b: "b" must be host:port, like 10.0.0.1:42012 or [fd00::1]:42012\n' +
        'koi-admin: hint: run `koi-admin --help` to list the commands\n',
    ],
  ];
  for (const [args, err] of cases) {
    t.deepEqual(await koiAdmin(args), { exit: 2, out: '', err });
  }
  const more: readonly (readonly [args: string[], complaint: string])[] = [
    [['elect', '-o', 'xml'], '--output xml: Allowed choices are text, wide, json'],
    [['events', '--after', '-3'], '--after -3: must be a whole number'],
    [['why', '--epoch', 'now'], '--epoch now: must be a whole number'],
    [
      ['events', '--since', 'noon'],
      '--since noon: must be a time like 10m, 12:03 or "2026-11-23 12:03"',
    ],
    [['status', 'b', '--check'], '--check applies to the whole cluster: leave out the node'],
    [['reconfigure', 'b', '--all'], 'use either a runner or --all, not both'],
    [['pki', 'isue'], "unknown command 'isue'"],
    [['pki', 'show', '--timeout', '5s'], "unknown option '--timeout'"],
    [['--timeout', '5s', 'pki', 'show'], "unknown option '--timeout'"],
    [['pki', 'bundle'], "missing required argument 'node'"],
    [
      ['pki', 'issue', 'b', 'c', '--elector'],
      "too many arguments for 'issue'. Expected 1 argument but got 2: b, c",
    ],
    [
      ['pki', 'renew', '--ca', '--retire'],
      '--ca and --retire are separate steps: use them alone, without names',
    ],
  ];
  for (const [args, complaint] of more) {
    const setup = args.includes('pki');
    const { exit, err } = await koiAdmin(args, { setup });
    t.is(exit, 2);
    t.is(err.split('\n')[0], `${setup ? 'koi-setup' : 'koi-admin'}: error: ${complaint}`);
  }
  const bare = await koiAdmin([]);
  t.is(bare.exit, 2);
  t.regex(bare.err, /^Usage: koi-admin /);
});

test('help and version go to standard output, with exit code 0', async (t) => {
  const help = await koiAdmin(['--help']);
  t.is(help.exit, 0);
  t.regex(help.out, /Exit codes: 0 success/);
  for (const command of [[], ['get-cluster']]) {
    t.regex((await koiAdmin([...command, '--version'])).out, /^\d+\.\d+\.\d+\n$/);
  }
  for (const command of COMMANDS) {
    for (const name of namesOf(command)) {
      const { exit, out } = await koiAdmin([...name.split(' '), '--help']);
      t.is(exit, 0);
      t.regex(out, new RegExp(`\\nExamples:\\n {2}\\$ koi-admin ${nameOf(command)}`));
    }
  }
});

test('every released command still exists', (t) => {
  const names = describeProgram(SILENT).commands.flatMap(namesOf);
  const stable =
    'check-config completion confirm-down demote elect events failures get-cluster get-node local maintenance ' +
    'agents init pki promote reconfigure recover restart start status stop tree try watch why';
  for (const name of stable.split(' ')) t.true(names.includes(name), name);
});
