// Tests by a table which differences of a Redis replica fail a check, and which are a warning (T5).
import test from 'ava';
import { type RedisProfile, redisDifferences } from './differences.ts';

type Changes = Partial<RedisProfile>;

const PLAIN = {
  version: '7.0.15',
  config: new Map(),
  users: [],
  modules: new Map(),
  commands: new Set<string>(),
};

function found(master: Changes, here: Changes, expiredFile?: string): string {
  const pair = {
    master: { ...PLAIN, host: 'a', ...master },
    here: { ...PLAIN, host: 'b', ...here },
    user: 'default',
    categories: new Map([['@read', new Set(['get', 'object|freq'])]]),
    expiredFile,
  };
  return redisDifferences(pair)
    .map(({ name, turnsAway, text }) => `${turnsAway ? 'fails' : 'warns'} ${name}: ${text}`)
    .join('\n');
}

const users = (...lines: readonly string[]): Changes => ({
  users: lines.map((line) => `user ${line}`),
});
const config = (values: Readonly<Record<string, string>>): Changes => ({
  config: new Map(Object.entries(values)),
});

const APP = 'app on #beef ~shop:* -@all +get +set';
const GET = { commands: new Set(['get']) };
const JSON_2 = { modules: new Map([['json', 2]]), commands: new Set(['json.get']) };
const NOTHING = /^$/;
const WARNS = /^warns [^\n]*$/;
const FAILS = /^fails [^\n]*$/;

const ROWS: readonly (readonly [string, Changes, Changes, RegExp])[] = [
  ['the same user', users(APP), users(`${APP} resetchannels`), NOTHING],
  [
    'a missing user',
    users(APP),
    {},
    /^fails user:app: the user app can log in on a, but not here$/,
  ],
  [
    'a module that the master lacks',
    {},
    JSON_2,
    /^warns json: a differs in json, and so may reject/,
  ],
  ['a password that the master lacks', users(APP), users(`${APP} #cafe`), WARNS],
  ['a user that is off', users(APP), users(APP.replace(' on', ' off')), FAILS],
  ['a further user', {}, users(APP), WARNS],
  ['another password', users(APP), users(APP.replace('beef', 'f00d')), /^fails (?!.*(beef|f00d))/],
  ["an old password of koi's user", users('default on #a #b'), users('default on #b'), WARNS],
  [
    'fewer commands',
    users(APP),
    users(APP.replace(' +set', '')),
    /^fails (?!.*beef).* -@all \+get" here/,
  ],
  ['other keys', users(APP), users(APP.replace('shop', 'cart')), FAILS],
  ['all rights', users(APP), users('app on #beef ~* &* +@all'), WARNS],
  ['a further denial', users('x on ~* +@all'), users('x on ~* +@all -eval'), FAILS],
  ['users that it does not tell', users(APP), { users: undefined }, NOTHING],
  [
    'a missing module',
    JSON_2,
    {},
    /^fails json: the module json is missing here, and version 2 on a$/,
  ],
  ['a newer module', JSON_2, { ...JSON_2, modules: new Map([['json', 3]]) }, WARNS],
  ['a renamed command', GET, {}, /^fails get: a has the command GET/],
  ['an older version', GET, { version: '7.0.14' }, WARNS],
  [
    'fewer databases',
    config({ databases: '32' }),
    config({ databases: '16' }),
    /^fails .* 16 here, and 32 on a$/,
  ],
  ['more clients', config({ maxclients: '10' }), config({ maxclients: '20' }), WARNS],
  ['a limit of memory', config({ maxmemory: '0' }), config({ maxmemory: '9' }), FAILS],
  ['no limit of memory', config({ maxmemory: '9' }), config({ maxmemory: '0' }), WARNS],
  [
    'no eviction',
    config({ 'maxmemory-policy': 'allkeys-lru' }),
    config({ 'maxmemory-policy': 'noeviction', maxmemory: '9' }),
    FAILS,
  ],
  ['no TLS', config({ 'tls-port': '6380' }), config({ 'tls-port': '0' }), FAILS],
  ['fewer addresses', config({ bind: '* -::*' }), config({ bind: '192.0.2.2 127.0.0.1' }), FAILS],
  ['only loopback', config({ bind: '192.0.2.1' }), config({ bind: '127.0.0.1 -::1' }), FAILS],
  [
    'no removed virtual address',
    config({ bind: '-192.0.2.1 -192.0.2.9 127.0.0.1' }),
    config({ bind: '-192.0.2.2 127.0.0.1' }),
    NOTHING,
  ],
  ['its own address', config({ bind: '192.0.2.1' }), config({ bind: '192.0.2.2' }), NOTHING],
  [
    'protected mode',
    config({ 'protected-mode': 'no' }),
    config({ 'protected-mode': 'yes' }),
    WARNS,
  ],
  [
    'its own paths and passwords',
    config({ dir: '/a', requirepass: 'a' }),
    config({ dir: '/b', requirepass: 'b' }),
    NOTHING,
  ],
  [
    "a module's setting",
    config({ 'x.token': 'hush' }),
    config({ 'x.token': '' }),
    /^warns (?!.*hush)/,
  ],
];

for (const [title, master, here, expected] of ROWS)
  test(`T5: a Redis replica with ${title}`, (t) => t.regex(found(master, here), expected));

const RIGHTS: readonly (readonly [string, string, RegExp])[] = [
  ['-@all (~a ~b -@all +set +del)', '-@all (~b ~a -@all +del +set)', NOTHING],
  ['-@all (~a +set) (~b +del)', '-@all (~b +del) (~a +set)', NOTHING],
  ['-@all (~a +set) (~b +del)', '-@all (~a +del) (~b +set)', FAILS],
  ['-@all (~a +set +del)', '-@all (~a +set) (~a +del)', WARNS],
  ['~* +get (~a +set)', '~* +get', FAILS],
  ['~* +get (~a +set)', '~* +@all', WARNS],
  ['~* +@read', '~* +get +object', WARNS],
  ['~* +@read', '~* +get', FAILS],
  ['~* +get', '~* +@read', WARNS],
  ['~* +set', '~* +@read', FAILS],
  ['~* +set', '~* +@all -@read', WARNS],
  ['~* +set', '~* +@untold', WARNS],
  ['~* +@all', '~* -@all +@read', FAILS],
  ['%R~a:b:* +get', '~a:* +get', WARNS],
  ['~a:* +@all', '%R~a:* +@all', FAILS],
  ['&a:b:* +@all', '&a:* +@all', FAILS],
];

for (const [wanted, own, expected] of RIGHTS) {
  test(`T5: a Redis user has "${wanted}" on the master, and "${own}" on a replica`, (t) => {
    t.regex(found(users(`x on ${wanted}`), users(`x on ${own}`)), expected);
  });
}

test("T5: a Redis replica's expired certificate counts if the master has TLS", (t) => {
  const tls = config({ 'tls-port': '6380' });
  t.regex(found(tls, tls, '/crt'), /^fails tls-cert-file: the certificate \/crt has expired$/);
  t.is(found({}, {}, '/crt'), '');
});

test('T5: an address that a Redis replica has skipped only warns if it has bound another of the same list', (t) => {
  const movable = ['192.0.2.7', '192.0.2.8'];
  const server = { ...PLAIN, ...config({ bind: '-192.0.2.7 -192.0.2.8' }), host: 'a' };
  const pair = { master: server, here: server, user: 'default', expiredFile: undefined, movable };
  const turnAway = (unbound: readonly string[]) =>
    redisDifferences({ ...pair, unbound }).map(({ turnsAway }) => turnsAway);
  t.deepEqual(turnAway(['192.0.2.7']), [false]);
  t.deepEqual(turnAway(movable), [true, true]);
});

test('T5: of very many users, only the names are compared before Redis 7.2', (t) => {
  const userNames = Array.from({ length: 301 }, (_, number) => `t${number}`);
  const old = { version: 'redis_version:7.0.15', userNames };
  t.regex(found(old, old), /^warns users: koi is comparing only the user names/);
  t.regex(found(old, { ...old, userNames: userNames.slice(1) }), /^fails user:t0: /);
  const newer = { ...old, version: 'redis_version:7.2.4' };
  t.is(found(newer, newer), '');
});
