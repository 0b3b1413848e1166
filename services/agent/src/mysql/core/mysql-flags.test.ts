// Tests that the flags keep their files and texts, since a server keeps running through an upgrade of koi.
import test from 'ava';
import { FLAG_FILES, type Flags } from './mysql-flags.ts';

function testFlag<Name extends keyof Flags>(
  flag: Name,
  file: string,
  text: string | undefined,
  value: Flags[Name],
): void {
  test(`MySQL's flag ${flag} is the file ${file} with ${JSON.stringify(text) ?? 'no text'}`, (t) => {
    const { name, valueIn, textOf } = FLAG_FILES[flag];
    t.deepEqual([name, valueIn(text), textOf(value)], [file, value, text]);
  });
}

testFlag('isStarted', 'up', '', true);
testFlag('isUnprepared', 'unprepared', '', true);
testFlag('isRelayLogComplete', 'whole', '', true);
testFlag('isRelayLogComplete', 'whole', undefined, false);
testFlag('isChangingSource', 'changing', '', true);
testFlag('roleChange', 'role-change', 'primary 7', { to: 'primary', epoch: 7 });
testFlag('roleChange', 'role-change', undefined, undefined);
testFlag('writableIn', 'writable', '7', 7);
testFlag('writableIn', 'writable', undefined, undefined);
testFlag('source', 'source', 'a 192.0.2.1 7', { host: 'a', address: '192.0.2.1', epoch: 7 });
testFlag('source', 'source', 'b ::2 ', { host: 'b', address: '::2', epoch: undefined });
testFlag('source', 'source', undefined, undefined);
testFlag('received', 'received', '0-1-8', '0-1-8');
testFlag('refetchedAt', 'refetched', '', '');
testFlag('shutOut', 'shut-out', 'report\nfeed\n', ['report', 'feed']);
testFlag('shutOut', 'shut-out', undefined, []);
