// Tests that text which could control a terminal is escaped.
import test from 'ava';
import {
  escapeControlCharacters,
  escapeInJson,
  isSafeToPrint,
  quoted,
} from './escape-control-characters.ts';

test('control characters are escaped, everything else stays', (t) => {
  t.is(
    escapeControlCharacters('a\u0000b\u001b]0;x\u0007c\u007f\u0085\u2066\ufeff'),
    'a\\x00b\\x1b]0;x\\x07c\\x7f\\x85\\u2066\\ufeff',
  );
  t.is(escapeControlCharacters('two\nlines\r\tand more'), 'two\\nlines\\r\\tand more');
  t.is(escapeControlCharacters('größe → 東京 ✓'), 'größe → 東京 ✓');
});

test('JSON with such characters means the same afterwards', (t) => {
  const text = '\u009b31m\u202e\u007f\u2028 \n ok';
  const json = JSON.stringify({ text }, null, 2);
  const clean = escapeInJson(json);
  t.notRegex(clean, /[\u007f-\u009f\u2028-\u202e]/);
  t.deepEqual(JSON.parse(clean), { text });
  t.is(clean.split('\n').length, 3);
});

test('hidden text, halves of surrogate pairs and tags beyond the first plane are escaped too', (t) => {
  t.is(
    escapeControlCharacters('a\u{e0041}b\ud800c\u00add\u180ee'),
    'a\\u{e0041}b\\ud800c\\xadd\\u180ee',
  );
  const text = 'a\u{e0041}b\u00adc';
  const clean = escapeInJson(JSON.stringify(text));
  t.true(isSafeToPrint(clean));
  t.is(JSON.parse(clean), text);
  t.false(isSafeToPrint(text));
  t.is(quoted('x\n'.repeat(100), 4), '"x\\nx\\n…"');
});
