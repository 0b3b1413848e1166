// Compares the manual pages with the code: commands, options, signals, exit codes and variables. Both missing and
// outdated entries fail.

import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { configSchema } from '@koi/lib/config/config';
import { DAEMON_OPTIONS } from '@koi/lib/daemon/daemon';
import { EXIT_CONFIGURATION, EXIT_FAULT, EXIT_STOPPED } from '@koi/lib/daemon/signals';
import { EXIT } from '@koi/lib/terminal/command-failure';
import { KoiCommand } from '@koi/lib/terminal/koi-command';
import test from 'ava';
import type { Option } from 'commander';
import * as v from 'valibot';
import { describeProgram } from '../../../services/admin-cli/src/command-line/all-commands.ts';
import { describeSetup } from '../../../services/setup/src/setup-commands.ts';
import {
  COMMANDS,
  commandLine,
  namesOf,
  SETUP_COMMANDS,
  SILENT,
} from '../../programs/cli/koi-admin.ts';
import { itemsOf, type MdocPage, readPage, wordsAfter } from './mdoc-page.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const pages = readdirSync(`${root}docs/man`);

const PROGRAMS = [
  { program: describeProgram(SILENT), commands: COMMANDS },
  { program: describeSetup(SILENT), commands: SETUP_COMMANDS },
];

/** The directories of the library that both daemons use. */
const OF_DAEMONS = readdirSync(`${root}lib/src`)
  .filter((folder) => folder !== 'terminal' && folder !== 'installation')
  .map((folder) => `lib/src/${folder}`);

/** The texts of the source files in some directories, without tests. */
function sources(...folders: readonly string[]): readonly string[] {
  return folders.flatMap((folder) =>
    readdirSync(`${root}${folder}`, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts') && !/\.(test|fixture)\.ts$/.test(file))
      .map((file) => readFileSync(`${root}${folder}/${file}`, 'utf8')),
  );
}

/** The environment variables that a program reads. */
function variables(...folders: readonly string[]): readonly string[] {
  const found = sources(...folders).flatMap((text) => [
    ...[...text.matchAll(/\benv\['([A-Z_]+)'\]/g)].map(([, name = '']) => name),
    ...[...text.matchAll(/\{([^{}]*)\} = [\w.]*\benv;/g)].flatMap(([, names = '']) => {
      return names.match(/\b[A-Z][A-Z_]+\b/g) ?? [];
    }),
  ]);
  return [...new Set(found)].toSorted();
}

function documented(page: MdocPage, section: string, macro: string): readonly string[] {
  return itemsOf(page, section)
    .flatMap(({ head }) => wordsAfter(head, macro))
    .toSorted();
}

const withMandoc = skipIfMissing(test, missingProgram('mandoc'));

withMandoc('mandoc reports no warnings', (t) => {
  for (const page of pages) {
    const lint = ['-T', 'lint', '-W', 'warning', `docs/man/${page}`];
    const { status, stdout, stderr } = spawnSync('mandoc', lint, { cwd: root, encoding: 'utf8' });
    t.deepEqual({ status, output: stdout + stderr }, { status: 0, output: '' }, page);
  }
});

test('references between pages lead to existing pages', (t) => {
  for (const name of pages) {
    for (const [, page, section] of readPage(name).text.matchAll(/^\.Xr (\S+) (\d)/gm)) {
      t.true(pages.includes(`${page}.${section}`), `${name} refers to ${page}(${section})`);
    }
  }
});

test('each page has the usual sections', (t) => {
  const always = ['NAME', 'DESCRIPTION', 'FILES', 'EXAMPLES', 'SEE ALSO'];
  const programs = ['SYNOPSIS', 'OPTIONS', 'ENVIRONMENT', 'EXIT STATUS'];
  const wanted = {
    'koi-admin.1': [...programs, 'COMMANDS'],
    'koi-setup.1': [...programs, 'COMMANDS'],
    'koi-elector.8': [...programs, 'SIGNALS'],
    'koi-runner.8': [...programs, 'SIGNALS'],
    'koi.yaml.5': ['RELOAD'],
  };
  for (const [name, own] of Object.entries(wanted)) {
    const { sections } = readPage(name);
    for (const section of [...always, ...own])
      t.true(sections.includes(section), `${name} ${section}`);
  }
});

for (const { program, commands } of PROGRAMS) {
  const title = program.name();
  const general = program.options.map(({ flags }) => flags);

  test(`${title}(1): every command with its aliases, options and arguments`, (t) => {
    const items = itemsOf(readPage(`${title}.1`), 'COMMANDS');
    const told = items.map(({ head }) => {
      // The names of the command come first; the words for its arguments follow.
      const end = head.findIndex((word, index) => index > 0 && /^[A-Z][a-z]$/.test(word));
      const own = end === -1 ? head : head.slice(0, end);
      const rest = end === -1 ? [] : head.slice(end);
      const valued = [...rest.join(' ').matchAll(/Fl (-[\w-]+) Ar \w+/g)].map(([, flag]) => flag);
      // The line without its options.
      const places = rest.join(' ').replace(/Fl -[\w-]+( Ar \w+)?/g, '');
      return {
        words: wordsAfter(own, 'Cm'),
        many: /Ar \w+ \.\.\./.test(places),
        flags: wordsAfter(rest, 'Fl').toSorted(),
        valued: valued.toSorted(),
        choices: wordsAfter(rest, 'Cm'),
        names: [...places.matchAll(/Ar (\w+)/g)].map(([, name]) => name),
        optional: /O[op] Ar \w+/.test(places),
      };
    });
    const help = new KoiCommand('help').argument('[command]');
    const known = [...commands, help].map((command) => {
      const list = command.registeredArguments;
      // The page lists the general options once. `pki issue --elector` is another option.
      const options = command.options.filter((option) => !general.includes(option.flags));
      const flag = ({ long = '' }: Option) => long.slice(1);
      return {
        words: namesOf(command).flatMap((word) => word.split(' ')),
        many: list.some(({ variadic }) => variadic),
        flags: options.map(flag).toSorted(),
        valued: options
          .filter(({ required }) => required)
          .map(flag)
          .toSorted(),
        choices: list.flatMap(({ argChoices = [] }) => argChoices),
        names: list.filter(({ argChoices }) => argChoices === undefined).map((one) => one.name()),
        optional: list.some(({ required }) => !required),
      };
    });
    const byName = (one: { words: readonly string[] }) => one.words.join();
    t.deepEqual(
      told.toSorted((a, b) => byName(a).localeCompare(byName(b))),
      known.toSorted((a, b) => byName(a).localeCompare(byName(b))),
    );
    for (const { head, body } of items) t.true(body.length > 20, head.join(' '));
  });

  test(`${title}(1): the global options and their values`, (t) => {
    const page = readPage(`${title}.1`);
    const known = program.createHelp().visibleOptions(program);
    const flags = known.flatMap(({ flags: written }) => written.match(/-[\w-]+/g) ?? []);
    t.deepEqual(documented(page, 'OPTIONS', 'Fl'), flags.map((flag) => flag.slice(1)).toSorted());
    for (const option of known) {
      const { long = '' } = option;
      const value = /<(.*)>/.exec(option.flags)?.[1];
      const item = itemsOf(page, 'OPTIONS').find(({ head }) => head.includes(long.slice(1)));
      if (value !== undefined) t.is(item?.head.at(-1), value);
      const told = [...(item?.body ?? '').matchAll(/^\.Cm (\w+)$/gm)].map(([, word = '']) => word);
      t.deepEqual(
        told.filter((word) => word !== 'watch'),
        option.argChoices ?? [],
      );
    }
  });
}

test('the examples are valid command lines', (t) => {
  for (const page of pages) {
    const examples = readPage(page).text.matchAll(/^\.Dl [$#] koi-(admin|setup) (.*)$/gm);
    for (const [, program, example = ''] of examples) {
      const [written = ''] = example.split(/ [>|] | && /);
      t.not(commandLine(written.split(' '), program === 'setup'), undefined, example);
    }
  }
});

test('koi-admin(1): exit codes and variables', (t) => {
  const page = readPage('koi-admin.1');
  const codes = itemsOf(page, 'EXIT STATUS').map(({ head }) => Number(head[0]));
  t.deepEqual(codes, Object.values(EXIT));
  t.deepEqual(
    documented(page, 'ENVIRONMENT', 'Ev'),
    variables('services/admin-cli/src', 'lib/src/terminal'),
  );
});

for (const daemon of ['elector', 'runner'] as const) {
  test(`koi-${daemon}(8): options, signals, exit codes, variables, files`, (t) => {
    const page = readPage(`koi-${daemon}.8`);
    const flags = Object.keys(DAEMON_OPTIONS).map((name) => `-${name}`);
    t.deepEqual(documented(page, 'OPTIONS', 'Fl'), flags.toSorted());
    const own = readFileSync(`${root}services/${daemon}/src/main.ts`, 'utf8');
    const handled = [own, ...sources(...OF_DAEMONS)].flatMap((text) =>
      [...text.matchAll(/process\.on\('(SIG\w+)'/g)].map(([, signal = '']) => signal),
    );
    t.deepEqual(documented(page, 'SIGNALS', 'Dv'), handled.toSorted());
    const codes = itemsOf(page, 'EXIT STATUS').map(({ head }) => Number(head[0]));
    t.deepEqual(codes, [EXIT_STOPPED, EXIT_FAULT, EXIT_CONFIGURATION]);
    const read = variables(...OF_DAEMONS, `services/${daemon}/src`);
    t.deepEqual(documented(page, 'ENVIRONMENT', 'Ev'), read);
    const section: Readonly<Record<string, unknown>> = v.getDefaults(
      v.unwrap(configSchema('/').pipe[1].entries[daemon]).pipe[1],
    );
    const paths = Object.values(section).filter((value) => `${value}`.startsWith('/'));
    t.true(paths.length > 1);
    const files = documented(page, 'FILES', 'Pa');
    for (const path of paths) t.true(files.includes(`${path}`), `${path}`);
  });
}
