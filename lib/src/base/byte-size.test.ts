// Tests sizes at the borders of their units.
import test from 'ava';
import { formatBytes } from './byte-size.ts';

test('a size has the largest unit that it fills', (t) => {
  const sizes = [0, 1_023n, 1_024, 1.5 * 2 ** 30, 2n ** 50n];
  t.deepEqual(sizes.map(formatBytes), ['0 B', '1023 B', '1.0 KiB', '1.5 GiB', '1024.0 TiB']);
});
