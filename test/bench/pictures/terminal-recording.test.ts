// Tests that a recording shows each line at its time, as text.
import test from 'ava';
import { recordingSvg } from './terminal-recording.ts';

test('a line appears at its share of the loop, and is never markup', (t) => {
  const svg = recordingSvg([
    { at: 0, text: '$ ask' },
    { at: 1_000, text: '<b> & c' },
  ]);
  t.regex(svg, />&lt;b> &amp; c<animate [^>]*keyTimes="0;0\.1000" dur="10000ms"/);
});

test('a long line is wrapped, so that the picture fits a page', (t) => {
  const svg = recordingSvg([{ at: 0, text: 'word '.repeat(30) }]);
  t.is(svg.match(/<text /g)?.length, 2);
});
