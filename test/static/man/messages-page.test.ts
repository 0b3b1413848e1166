// Compares the pages of messages with the code: people search them for a message that they see. So each quoted
// message must exist in the code, and each warning of the daemons must be on a page.
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import test from 'ava';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const pageOf = (name: string) => readFileSync(`${root}docs/reference/${name}.md`, 'utf8');
const [ofDatabases = ''] = pageOf('database-messages').split('\n## Checks\n');
const page = pageOf('messages') + ofDatabases;

/** Stands for a variable part of a message. */
const HOLE = '…';

/** The source files. In `text`, strings are joined, and variable parts are replaced by `HOLE`. */
function sourcesIn(folder: string) {
  return readdirSync(`${root}${folder}`, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && !/\.(test|fixture)\.ts$/.test(file))
    .map((file) => {
      const source = readFileSync(`${root}${folder}/${file}`, 'utf8');
      return { file: `${folder}/${file}`, source, text: sentencesOf(source) };
    });
}

const ofDaemons = ['lib/src', 'services/elector/src', 'services/runner/src'].flatMap(sourcesIn);
const sources = [...ofDaemons, ...sourcesIn('services/agent/src')];

function sentencesOf(source: string): string {
  let text = source.replace(/(['"`])\s*\+\s*(['"`])/g, '');
  // Inner expressions first.
  for (let before = ''; before !== text;) {
    before = text;
    text = text.replace(/\$\{[^{}]*\}/g, HOLE);
  }
  return text;
}

/** The fixed parts of a message, without the punctuation next to its variable parts. */
function piecesOf(sentence: string): readonly string[] {
  return sentence
    .split(new RegExp(`${HOLE}|\\\\n`))
    .map((piece) => piece.replace(/^[\s:;,.()"]+|[\s:;,.()"]+$/g, ''))
    .filter((piece) => piece !== '');
}

/** The messages in the first column of the tables. */
const quoted = page.split('\n').flatMap((line) => /^\| `(.*?)` \|/.exec(line)?.[1] ?? []);

test('every message on the page is in the code', (t) => {
  t.true(quoted.length > 80);
  for (const sentence of quoted) {
    const pieces = piecesOf(sentence);
    const said = sources.some(({ source, text }) =>
      // A variable part may contain a message too.
      pieces.every((piece) => text.includes(piece) || source.includes(piece)),
    );
    t.true(said, `"${sentence}" is no longer in the code: correct or remove it in docs/reference`);
  }
});

const told = quoted.join('\n');

/** A message is identified by its first fixed part with at least this many characters. */
const MARK_LENGTH = 8;

/** The different ways in which the code logs warnings and errors. */
const BEGINNINGS = [
  String.raw`\.(?:warn|error|fatal)\((?:\{[^}]*\}, )?`,
  String.raw`\blog\[[^\]]*\]\(`,
  String.raw`[sS]ay\(\s*'(?:warn|error)',`,
  String.raw`log\(\s*'(?:warn|error)',`,
];

const alarm = new RegExp(`(?:${BEGINNINGS.join('|')})\\s*['"\`](.+?)['"\`]\\s*[,)]`, 'g');
/** The messages that are written directly in a call that logs a warning. Others are not found. */
function alarmsIn(text: string): readonly string[] {
  return [...text.matchAll(alarm)].map(([, sentence = '']) => sentence);
}

test('warnings are found in each way to log them', (t) => {
  const source = [
    "log.warn('one');",
    'this.#options.log.error(`two §{name}`, fields);',
    "log.fatal({ err: error }, 'three');",
    "this.#say(\n  'warn',\n  `four §{a} ` +\n    'and',\n);",
    "outputs.log('warn', `five`);",
    "this.#say('info', 'no alarm');",
  ]
    .join('\n')
    .replaceAll('§', '$');
  t.deepEqual(alarmsIn(sentencesOf(source)), ['one', 'two …', 'three', 'four … and', 'five']);
});

test('every warning in the code is on the page', (t) => {
  const found = ofDaemons.flatMap(({ file, text }) =>
    alarmsIn(text).map((sentence) => ({ file, sentence })),
  );
  t.true(found.length > 35);
  for (const { file, sentence } of found) {
    const pieces = piecesOf(sentence);
    const mark = pieces.find(({ length }) => length >= MARK_LENGTH) ?? pieces[0] ?? '';
    t.true(
      told.includes(mark),
      `${file}: "${sentence}" is missing: explain it in docs/reference/messages.md`,
    );
  }
});

test('every message on the page starts with fixed words, so that it can be found', (t) => {
  for (const sentence of quoted) t.notRegex(sentence, /^[…:,. ]/);
});
