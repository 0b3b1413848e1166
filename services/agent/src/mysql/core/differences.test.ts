// A table of how a standby differs from its primary, and whether that turns clients away.
import test from 'ava';
import { type Needs, type ServerTraits, serverDifferences } from './differences.ts';

const VALUES = {
  max_connections: '500',
  max_allowed_packet: '1000',
  require_secure_transport: '0',
  skip_name_resolve: '0',
  sql_mode: 'A,B',
  time_zone: 'UTC+0 min',
};

const PLUGINS = [
  { name: 'ed25519', type: 'AUTHENTICATION' },
  { name: 'ARCHIVE', type: 'STORAGE ENGINE' },
];

const PRIMARY: ServerTraits = {
  values: new Map(Object.entries(VALUES)),
  hasTls: true,
  version: '10.11.19-MariaDB',
  connectionsUsed: 200,
  addresses: ['*'],
  plugins: PLUGINS,
};

function set(values: Partial<typeof VALUES>): Partial<ServerTraits> {
  return { values: new Map(Object.entries({ ...VALUES, ...values })) };
}

function account(host: string, plugin = ''): Partial<Needs> {
  return { accounts: [{ host, plugin }] };
}

const ROWS: readonly (readonly [string, Partial<ServerTraits>, Partial<Needs>, string])[] = [
  ['is the same', {}, {}, ''],
  ['is newer', { version: '11.4.2-MariaDB' }, {}, ''],
  [
    'has a plugin that the primary lacks',
    { plugins: [...PLUGINS, { name: 'ROCKSDB', type: 'STORAGE ENGINE' }] },
    {},
    'ROCKSDB warns',
  ],
  ['is older', { version: '10.11.9-MariaDB' }, {}, 'version warns'],
  ['lacks TLS', { hasTls: false }, {}, 'ssl_cert fails'],
  ['demands TLS', set({ require_secure_transport: '1' }), {}, 'require_secure_transport fails'],
  ['has too few connections', set({ max_connections: '151' }), {}, 'max_connections fails'],
  ['has fewer connections', set({ max_connections: '300' }), {}, 'max_connections warns'],
  ['takes smaller packets', set({ max_allowed_packet: '999' }), {}, 'max_allowed_packet fails'],
  ['has another mode', set({ sql_mode: 'A' }), {}, 'sql_mode fails'],
  ['spells its mode otherwise', set({ sql_mode: 'A,B,TRADITIONAL' }), {}, ''],
  ['calls its modes ANSI', set({ sql_mode: 'A,ANSI,B' }), {}, 'sql_mode warns'],
  ['has another time', set({ time_zone: 'UTC+60 min' }), {}, 'time_zone warns'],
  ['needs no names', set({ skip_name_resolve: '1' }), account('10.%'), 'skip_name_resolve warns'],
  [
    'resolves no names',
    set({ skip_name_resolve: '1' }),
    account('web1'),
    'skip_name_resolve fails',
  ],
  ['lacks an unused plugin', { plugins: PLUGINS.slice(1) }, {}, 'ed25519 warns'],
  [
    "lacks an account's plugin",
    { plugins: PLUGINS.slice(1) },
    account('%', 'ed25519'),
    'ed25519 fails',
  ],
  ['lacks an engine', { plugins: PLUGINS.slice(0, 1) }, {}, 'ARCHIVE fails'],
  ['lacks a library', {}, { lackedLibraries: ['udf.so'] }, 'udf.so fails'],
  ['listens on one address', { addresses: ['192.0.2.9'] }, {}, 'bind_address warns'],
  ['lacks the virtual address', { addresses: ['192.0.2.2'] }, {}, 'bind_address fails'],
];

for (const [title, own, needs, found] of ROWS) {
  test(`a MariaDB standby that ${title}: ${found || 'no difference'}`, (t) => {
    const differences = serverDifferences({
      own: { ...PRIMARY, ...own },
      primary: PRIMARY,
      primaryName: 'a',
      clientAddresses: ['192.0.2.9'],
      needs: { accounts: [], lackedLibraries: [], ...needs },
    });
    t.is(
      differences.map(({ name, turnsAway }) => `${name} ${turnsAway ? 'fails' : 'warns'}`).join(),
      found,
    );
  });
}
