// Lays out text output as lines, aligned tables and trees, and escapes control characters in it.
import { styleText } from 'node:util';
import { escapeControlCharacters } from '../base/escape-control-characters.ts';

const COLOURS = {
  good: 'green',
  bad: 'red',
  warning: 'yellow',
  heading: 'bold',
  quiet: 'gray',
} as const;

/** What a text means, not how it looks. */
export type Tone = keyof typeof COLOURS | 'plain';

export interface Span {
  readonly text: string;
  readonly tone: Tone;
}

/** A string is a plain span. */
type Text = Span | string;

export interface Row {
  readonly cells: readonly Text[];
  readonly below?: Page;
}

interface Table {
  readonly rows: readonly Row[];
  readonly branches: boolean;
}

export type Line = readonly Span[];

/**
 * A command's text output: lines and tables. A single text is a line of its own. Entries that are false or undefined
 * are left out.
 */
export type Page = readonly (Text | Line | Table | false | undefined)[];

/** Creates a piece of output text with a tone, which decides its colour. */
export function span(text: string, tone: Tone = 'plain'): Span {
  return { text, tone };
}

/** Joins strings and spans to one line of a page. */
export function line(...texts: readonly Text[]): Line {
  return texts.map((text) => (typeof text === 'string' ? span(text) : text));
}

/** Creates a table for a page. Its columns are aligned when the page is laid out. */
export function table(rows: readonly Row[]): Table {
  return { rows, branches: false };
}

/** Creates a table for a page whose rows are drawn with the branches of a tree before them. */
export function tree(rows: readonly Row[]): Table {
  return { rows, branches: true };
}

/** Returns a page with a heading and the rows as a tree below it, or an empty page if there are no rows. */
export function section(heading: string, rows: readonly Row[]): Page {
  return rows.length === 0 ? [] : [span(heading, 'heading'), tree(rows)];
}

/** Lays out a page and returns it as text, with ANSI colours if `colour` is set. Prints nothing. */
export function renderPage(page: Page, colour: boolean): string {
  return layOut(page)
    .map((spans) => `${renderLine(spans, colour)}\n`)
    .join('');
}

/** Returns a line as text without a newline, with ANSI colours if `colour` is set. Prints nothing. */
export function renderLine(spans: Line, colour: boolean): string {
  const parts = spans.map(({ tone, text }) =>
    !colour || tone === 'plain' || text === ''
      ? text
      : // terminal.ts has already decided whether the stream takes colours.
        styleText(COLOURS[tone], text, { validateStream: false }),
  );
  return parts.join('');
}

/**
 * The lines of a page: columns aligned, branches drawn, no blanks at the end. With `columns`, sentences are folded to
 * that width. Tables are not, to keep their shape.
 */
export function layOut(page: Page, columns?: number): readonly Line[] {
  return page.flatMap((entry) => {
    if (entry === false || entry === undefined) return [];
    if (typeof entry === 'object' && 'rows' in entry) return layOutTable(entry);
    const spans = trimmed(escaped([entry].flat()));
    return columns === undefined ? [spans] : foldLine(spans, columns);
  });
}

/** Cuts a line to the given number of columns. A cut line ends with an ellipsis. */
export function cutLine(spans: Line, columns: number): Line {
  if (renderLine(spans, false).length <= columns) return spans;
  let left = columns;
  const kept: Span[] = [];
  for (const { text, tone } of spans) {
    if (left <= 1) break;
    kept.push(span(text.slice(0, left - 1), tone));
    left -= text.length;
  }
  return [...kept, span('…', 'quiet')];
}

/** Folds a line at blanks to fit the window, and indents all lines but the first. */
export function foldLine(spans: Line, columns: number): readonly Line[] {
  const lines: Span[][] = [[]];
  let used = 0;
  for (const { text, tone } of spans) {
    for (const word of text.split(/(?<= )/)) {
      if (used > INDENT && used + word.trimEnd().length > columns) {
        lines.push([span(' '.repeat(INDENT))]);
        used = INDENT;
      }
      lines.at(-1)?.push(span(word, tone));
      used += word.length;
    }
  }
  return lines.map(trimmed);
}

const INDENT = 2;

function layOutTable({ rows, branches }: Table): readonly Line[] {
  const lines = alignColumns(rows.map(({ cells }) => escaped(cells)));
  return rows.flatMap(({ below = [] }, index) => {
    const last = index === rows.length - 1;
    const own = lines[index] ?? [];
    const hanging = layOut(below);
    if (!branches) return [own, ...hanging.map((spans) => [span('  '), ...spans])];
    const trunk = span(last ? '   ' : '│  ');
    return [
      [span(last ? '└─ ' : '├─ '), ...own],
      ...hanging.map((spans) => trimmed([trunk, ...spans])),
    ];
  });
}

/** Each row as one line. Columns that are empty in every row are left out. */
function alignColumns(rows: readonly Line[]): readonly Line[] {
  const widths: number[] = [];
  for (const [index, { text }] of rows.flatMap((row) => [...row.entries()])) {
    widths[index] = Math.max(widths[index] ?? 0, text.length);
  }
  const padded = (cell: Span, index: number) => {
    const width = widths[index] ?? 0;
    return width === 0 ? [] : [cell, span(' '.repeat(width - cell.text.length + 2))];
  };
  return rows.map((row) => trimmed(row.flatMap(padded)));
}

function escaped(texts: readonly Text[]): Line {
  return line(...texts).map(({ text, tone }) => span(escapeControlCharacters(text), tone));
}

/** Removes blanks at the end of a line. */
function trimmed(spans: Line): Line {
  const end = spans.findLastIndex(({ text }) => text.trim() !== '');
  const last = spans[end];
  return last === undefined ? [] : [...spans.slice(0, end), span(last.text.trimEnd(), last.tone)];
}
