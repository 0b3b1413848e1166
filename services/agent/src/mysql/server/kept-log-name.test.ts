// Tests which name the binary log keeps after the host has got a new name.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { earlierLogNames } from './kept-log-name.ts';

/** Returns the earlier names on a host named `new`, whose data directory has these indexes, each with one log. */
function namesWith(t: ExecutionContext, logs: Record<string, string>, binaryIndex = '') {
  const data = mkdtempSync(join(tmpdir(), 'koi-log-name-'));
  t.teardown(() => rmSync(data, { recursive: true }));
  for (const [index, log] of Object.entries(logs))
    writeFileSync(join(data, `${index}.index`), `./${log}.000007\n`);
  return earlierLogNames({ data, binaryLog: 'new-bin', binaryIndex });
}

const named = (...names: string[]) => Object.fromEntries(names.map((name) => [name, name]));

test('the log is found under a new host name, and no relay log is taken for it', (t) => {
  t.deepEqual(namesWith(t, named('old-bin', 'old-relay-bin', 'koi-relay')), ['old-bin']);
  t.deepEqual(namesWith(t, { logs: 'old-bin' }, 'logs.index'), ['old-bin']);
  t.deepEqual(namesWith(t, named('older-bin', 'old-bin')), ['old-bin', 'older-bin']);
});

test("the server's own choice stays if it has such a log, or none at all", (t) => {
  t.deepEqual(namesWith(t, named('old-bin', 'new-bin')), []);
  t.deepEqual(namesWith(t, { logs: 'new-bin' }, 'logs.index'), []);
  t.deepEqual(namesWith(t, {}), []);
});
