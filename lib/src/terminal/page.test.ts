// Tests the layout of text output: lines, aligned tables and trees, with and without colour.
import test from 'ava';
import {
  cutLine,
  foldLine,
  layOut,
  line,
  type Page,
  renderLine,
  renderPage,
  span,
  table,
  tree,
} from './page.ts';

function text(page: Page): string[] {
  return renderPage(page, false).split('\n').slice(0, -1);
}

test('columns are as wide as their widest cell, and empty columns are left out', (t) => {
  const rows = [
    { cells: [span('a'), span(''), span('leader', 'good'), span('')] },
    { cells: [span('long'), span(''), span('x'), span('end')] },
  ];
  t.deepEqual(text([table(rows)]), ['a     leader', 'long  x       end']);
  t.deepEqual(text([table([])]), []);
});

test('colour does not disturb the alignment', (t) => {
  const rows = [{ cells: [span('a', 'bad'), span('1')] }, { cells: [span('long'), span('2')] }];
  t.is(renderPage([table(rows)], true), '\u001b[31ma\u001b[39m     1\nlong  2\n');
});

test('without colour no tone changes a text', (t) => {
  for (const tone of ['good', 'bad', 'warning', 'heading', 'quiet', 'plain'] as const) {
    t.is(renderLine([span('x', tone)], false), 'x');
    t.is(renderLine([span('', tone)], true), '');
    t.is(renderLine([span('x', tone)], true) === 'x', tone === 'plain');
  }
});

test('a tree draws a branch to each row, and the trunk ends at the last one', (t) => {
  const below = [line('note'), tree([{ cells: [span('child')] }])];
  const page = [
    tree([
      { cells: [span('a')], below },
      { cells: [span('b')], below: [line('note')] },
    ]),
  ];
  t.deepEqual(text(page), ['├─ a', '│  note', '│  └─ child', '└─ b', '   note']);
});

test('blocks below a table row are indented', (t) => {
  t.deepEqual(text([table([{ cells: [span('a')], below: [line('b')] }])]), ['a', '  b']);
});

test('control characters in texts are escaped', (t) => {
  const evil = '\u001b[2J\u009b31m\u202eevil\r\n\tx\u0007';
  const page = [line(evil), tree([{ cells: [span(evil, 'bad')], below: [line(evil)] }])];
  const clean = '\\x1b[2J\\x9b31m\\u202eevil\\r\\n\\tx\\x07';
  t.deepEqual(text(page), [clean, `└─ ${clean}`, `   ${clean}`]);
});

test('a line that is wider than the window is cut, with an ellipsis', (t) => {
  const [whole = []] = layOut([line('abc', span('def', 'bad'), 'ghi')]);
  const cut = (columns: number) => renderLine(cutLine(whole, columns), false);
  t.is(cut(9), 'abcdefghi');
  t.is(cut(8), 'abcdefg…');
  t.is(cut(4), 'abc…');
  t.is(cut(1), '…');
});

test('a sentence is folded at blanks, and a word that is too long gets a line of its own', (t) => {
  const fold = (columns: number, text: string) =>
    foldLine([span(text, 'bad')], columns).map((spans) => renderLine(spans, false));
  t.deepEqual(fold(80, 'one two three'), ['one two three']);
  t.deepEqual(fold(7, 'one two three'), ['one two', '  three']);
  t.deepEqual(fold(5, 'one-long-word two'), ['one-long-word', '  two']);
});
