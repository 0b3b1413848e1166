// Tests the Markdown pages: links lead somewhere, shown commands and output are real, and tests type the commands.
import { existsSync, globSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import test from 'ava';
import { ROOT } from '../../../packaging/bundles.ts';
import { commandLine } from '../../programs/cli/koi-admin.ts';
import { parseTranscript } from '../../programs/cli/transcript.ts';
import { codeBlocksIn, MarkedPage, typedLinesIn, WORKSTATION } from './marked-page.ts';

function read(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8');
}

function find(pattern: string): readonly string[] {
  return globSync(pattern, { cwd: ROOT, exclude: (path) => basename(path) === 'node_modules' });
}

const pages = find('**/*.md');
const manual = find('docs/{guides,operation,reference}/*.md');

/** The anchors of the headings, as links use them. */
function anchorsOf(text: string): readonly string[] {
  return [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

function linksOf(page: string) {
  return [...read(page).matchAll(/\]\((?!https?:)([^)#\s]*)(?:#([^)]+))?\)/g)].map(
    ([, path = '', anchor]) => ({ target: path === '' ? page : join(dirname(page), path), anchor }),
  );
}

test('links lead to existing files and headings', (t) => {
  const broken = pages.flatMap((page) =>
    linksOf(page)
      .filter(({ target, anchor }) => {
        if (!existsSync(join(ROOT, target))) return true;
        return anchor !== undefined && !anchorsOf(read(target)).includes(anchor);
      })
      .map(({ target, anchor = '' }) => `${page}: ${target}#${anchor}`),
  );
  t.deepEqual(broken, []);
});

test('the index links every page under docs/, and each picture is shown', (t) => {
  const lacking = (files: readonly string[], from: readonly string[]) => {
    const targets = from.flatMap(linksOf).map(({ target }) => target);
    return files.filter((file) => !targets.includes(file));
  };
  t.deepEqual(
    lacking(find('docs/**/*.md'), ['docs/README.md']).filter((page) => page !== 'docs/README.md'),
    [],
  );
  t.deepEqual(lacking(find('docs/pictures/*'), pages), []);
});

test('pages that messages and manual pages name exist', (t) => {
  const files = ['{agents/*/agent.yaml,docs/man/*}', 'services/setup/src/**/*.ts'].flatMap(find);
  const named = files.flatMap(
    (file) => read(file).match(/\b(guides|operation|reference)\/[\w.-]+\.md/g) ?? [],
  );
  t.true(named.length > 5);
  for (const page of named) t.true(manual.includes(`docs/${page}`), page);
});

test('the shown output of koi-admin is the beginning of a transcript', (t) => {
  const answers = find('test/programs/cli/*.txt').flatMap((file) =>
    parseTranscript(read(file)).flatMap((step) =>
      step.kind === 'exchange'
        ? [`$ koi-admin ${step.command}\n${step.answer.out.join('\n')}`]
        : [],
    ),
  );
  let shown = 0;
  for (const page of pages) {
    for (const [, block = ''] of read(page).matchAll(
      /^```\n(\$ koi-admin .*\n[^$`][^`]*)\n```$/gm,
    )) {
      shown += 1;
      t.true(
        answers.some((answer) => `${answer}\n`.startsWith(`${block}\n`)),
        `${page}: no transcript has\n${block}`,
      );
    }
  }
  t.true(shown > 1);
});

test('a block is read by its mark, with its hosts in order', (t) => {
  const page = [
    '1. Type:',
    '<!-- typed: x -->',
    '```',
    'all# one',
    'c,a# two \\',
    '  more',
    '$ three',
    '```',
  ];
  const [{ mark, text = '' } = {}] = codeBlocksIn(page.join('\n   '));
  t.is(mark, 'x');
  t.deepEqual(
    typedLinesIn(text, ['a', 'b']).map(({ host, line }) => `${host} ${line}`),
    ['a one', 'b one', 'c two \\\n  more', 'a two \\\n  more', '$ three'],
  );
});

test('each block of commands for hosts has a mark that a test names', (t) => {
  const sources = find('test/**/*.ts').map(read);
  for (const page of manual) {
    const users = sources.filter((source) => source.includes(`'${page.replace('docs/', '')}'`));
    for (const { mark, text } of codeBlocksIn(read(page))) {
      // The references' examples and the shown output start with `$`, too, and have their own tests.
      const isShown = page.includes('reference/') || text.startsWith('$ koi-admin');
      const typed = typedLinesIn(text).filter(({ host }) => !isShown || host !== WORKSTATION);
      if (mark === undefined) t.deepEqual(typed, [], `${page}: mark this block`);
      // A test may put the name of an agent or a tool after the hyphen.
      const ways = [`'${mark}'`, `\`${mark?.split('-')[0]}-$`];
      const isNamed = users.some((source) => ways.some((way) => source.includes(way)));
      if (mark !== undefined) t.true(isNamed, `${page}: no test types ${mark}`);
    }
  }
});

test('no guide needs ssh as root or between hosts, or writes to the services in use', (t) => {
  const lines = find('docs/{guides,operation}/*.md')
    .flatMap((page) => codeBlocksIn(read(page)))
    .flatMap(({ text }) => typedLinesIn(text));
  t.true(lines.length > 50);
  for (const { host, line } of lines) {
    t.notRegex(line, /root@|\/etc\/koi\/services/);
    if (host !== WORKSTATION) t.notRegex(line, /(^| )(ssh|scp) |koi-setup (?!pki)/);
  }
});

test("the README's three commands are those of the guides", (t) => {
  t.deepEqual(new MarkedPage('../README.md').lines('protect'), [
    ...new MarkedPage('guides/install.md').lines('init'),
    ...new MarkedPage('guides/postgresql.md').lines('add'),
  ]);
});

test('the commands of koi in sentences have only options that exist', (t) => {
  const commands = find('docs/{guides,operation}/*.md').flatMap((page) => [
    ...read(page).matchAll(/`koi-(admin|setup) ([^`]* --[^`]+)`/g),
  ]);
  t.true(commands.length > 10);
  for (const [whole, program, words = ''] of commands)
    t.not(commandLine(words.split(/\s+/), program === 'setup'), undefined, whole);
});

test('each alert has a remedy', (t) => {
  const alerts = read('examples/monitoring/koi-alerts.yml').match(/(?<=alert: )\w+/g);
  t.deepEqual(read('docs/operation/troubleshooting.md').match(/(?<=^\| `)Koi\w+/gm), alerts);
});

test("the README's figures are those of the measurements", (t) => {
  const cellsOf = (page: string, row: string) =>
    new RegExp(`^\\| ${row} \\|(.*)`, 'm')
      .exec(read(page))?.[1]
      ?.split('|')
      .map(Number.parseFloat)
      .filter(Number.isFinite) ?? [];
  const measured = [
    'koi, default',
    'koi, virtual',
    'Patroni 4, `failsafe_mode`',
    'Patroni 4, tightest',
  ].map((row) => cellsOf('docs/reference/measurements.md', row));
  const column = (index: number) => measured.map((cells) => cells[index]);
  t.deepEqual(cellsOf('README.md', "the primary's host loses power"), column(0));
  t.deepEqual(cellsOf('README.md', 'a planned switchover'), column(1));
  t.deepEqual(cellsOf('README.md', 'after 30 s without a network'), column(2));
});
