// Tests how a client of PostgreSQL gets its secrets.
import { existsSync } from 'node:fs';
import test from 'ava';
import { parseConnectionString } from '../core/connection-string.ts';
import { runClient } from './client-program.ts';

test('a client gets its secrets in a variable, and in a private file that ends with it', async (t) => {
  const script = 'F=$PGSERVICEFILE; echo "$F"; echo $# $PGPASSWORD; stat -c %a "$F"; cat "$F"';
  const connection = parseConnectionString('postgres://?password=one&sslpassword=two');
  const { out } = await runClient('sh', ['-c', script, 'client'], connection);
  const [file = '', ...lines] = out.trim().split('\n');
  t.deepEqual(lines, ['0 one', '600', '[koi]', 'sslpassword=two']);
  t.false(existsSync(file));
});
