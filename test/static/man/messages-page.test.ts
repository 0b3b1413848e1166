// Compares the pages of messages with the code: people search them for a message that they see. So each quoted
// message and each check must exist in the code. A message that gives its own cause and remedy needs no row.
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import test from 'ava';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const pageOf = (name: string) => readFileSync(`${root}docs/reference/${name}.md`, 'utf8');
const pages = pageOf('messages') + pageOf('database-messages');

/** Stands for a variable part of a message. */
const HOLE = '…';

/** The source files. In `text`, strings are joined, and variable parts are replaced by `HOLE`. */
function sourcesIn(folder: string) {
  return readdirSync(`${root}${folder}`, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && !/\.(test|fixture)\.ts$/.test(file))
    .map((file) => {
      const source = readFileSync(`${root}${folder}/${file}`, 'utf8');
      return { source, text: sentencesOf(source) };
    });
}

const FOLDERS = ['lib/src', 'services/elector/src', 'services/runner/src', 'services/agent/src'];
const sources = FOLDERS.flatMap(sourcesIn);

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

/** Returns what is quoted in the first column of the tables in which that column has this heading. */
function quotedUnder(heading: string): readonly string[] {
  return pages
    .split('\n\n')
    .flatMap((block) => block.split(`| ${heading} |`)[1]?.split('\n') ?? [])
    .flatMap((row) => /^\| (.*?) \|/.exec(row)?.[1]?.match(/`[^`]+`/g) ?? [])
    .map((quote) => quote.slice(1, -1));
}

const quoted = quotedUnder('message');

test('every message on the page is in the code', (t) => {
  t.true(quoted.length > 40);
  for (const sentence of quoted) {
    const pieces = piecesOf(sentence);
    const said = sources.some(({ source, text }) =>
      // A variable part may contain a message too.
      pieces.every((piece) => text.includes(piece) || source.includes(piece)),
    );
    t.true(said, `"${sentence}" is no longer in the code: correct or remove it in docs/reference`);
  }
});

test('every check on the page is in the code', (t) => {
  const names = quotedUnder('check');
  t.true(names.length > 15);
  for (const name of names) {
    t.true(
      sources.some(({ source }) => source.includes(`'${name}'`)),
      `the check ${name} is no longer in the code: correct or remove it in docs/reference`,
    );
  }
});

test('every message on the page starts with fixed words, so that it can be found', (t) => {
  for (const sentence of quoted) t.notRegex(sentence, /^[…:,. ]/);
});
