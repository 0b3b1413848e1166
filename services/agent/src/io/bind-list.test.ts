// Tests what a server gets for the names and addresses in its configuration.
import test from 'ava';
import { bindListOf, resolveEntries } from './bind-list.ts';

const OWN = '192.0.2.1';
const FOREIGN = '192.0.2.2';

/** The addresses of the name db, and what MariaDB and the other servers get for it. */
const ROWS = [
  ['one address', [OWN], 'db', 'db'],
  ["Debian's loopback address", ['127.0.1.1'], 'db', 'db'],
  ['both families', ['2001:db8::1', OWN], 'db', 'db'],
  ['two networks', ['198.51.100.1', '203.0.113.1'], 'db', '198.51.100.1'],
  ["loopback and the host's address", ['127.0.1.1', OWN], 'db', `127.0.1.1 ${OWN}`],
  ["every host's address", [FOREIGN, OWN], OWN, OWN],
  ['one address twice', [OWN, OWN], OWN, OWN],
  ["only another host's address", [FOREIGN], 'db', 'db'],
  ['no answer', [], OWN, OWN],
] as const;

for (const [title, addresses, ...expected] of ROWS) {
  test(`a name with ${title}`, (t) => {
    const given = [true, false].map((bindsAll) => {
      const choice = { own: [OWN], bindsAll, canBind: (one: string) => one !== FOREIGN };
      const { words } = bindListOf([{ text: 'db', isName: true, addresses }], choice);
      return words.flat().join(' ');
    });
    t.deepEqual(given, [...expected]);
  });
}

test('an address is bound once, however it is spelled', async (t) => {
  const entries = await resolveEntries([
    'localhost',
    '127.0.0.1',
    '2001:DB8:0::1',
    '2001:db8::1',
    '*',
  ]);
  t.deepEqual(bindListOf(entries, { own: [], bindsAll: false }), {
    words: [['localhost'], [], ['2001:DB8:0::1'], [], ['*']],
    addresses: ['127.0.0.1', '2001:db8::1', '*'],
  });
});
