// Tests how the values of options are made comparable with those of a running MariaDB or MySQL.
import test from 'ava';
import { plainValue } from './syntax.ts';

for (const [title, plain, values] of [
  ['a switch that is off is 0', '0', ['OFF', 'off', 'False', '0']],
  ['a switch that is on, or has no value, is 1', '1', ['ON', 'true', '', '1']],
  ['a word that only starts like a switch stays', 'off_permissive', ['OFF_PERMISSIVE']],
  ['a size is in bytes', '1048576', ['1M', '1024k', '1048576']],
  ['a list has no order', 'file,table', ['TABLE, FILE', 'file,table']],
] as const) {
  test(`MySQL's options: ${title}`, (t) => {
    for (const value of values) t.is(plainValue(value), plain, value);
  });
}
