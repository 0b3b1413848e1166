// Tests by tables which differences of a PostgreSQL standby fail a check, and which are a warning (T5).

import test from 'ava';
import type { Certificate } from '../../core/facts/server-certificates.ts';
import { profileDifferences } from './differences.ts';
import { needsUsage, type Usage } from './installed-differences.ts';
import { installationChecks } from './primary-installation.ts';
import {
  type AccessRule,
  type Profile,
  type ProfilePair,
  type ProfileSetting,
  ruleFileAfter,
} from './server-profile.ts';
import { isComparedSetting, raisedLimits } from './setting-differences.ts';

type Changes = Partial<Profile>;

const PLAIN: Profile = {
  version: 15,
  settings: [],
  access: { file: 'hba', loaded: [], next: [] },
  mappings: { file: 'ident', loaded: [], next: [] },
  certificate: null,
  clientAuthorities: [],
  extensions: [],
  libraryDirectory: '/lib',
  libraries: [],
  locales: [],
  sorters: '2.36 153',
  databases: [],
  unusableLocales: [],
  unboundAddresses: [],
};

function pairOf(primary: Changes, here: Changes): ProfilePair {
  return {
    primary: { ...PLAIN, ...primary, host: { name: 'a', address: '192.0.2.1' } },
    here: { ...PLAIN, ...here, host: { name: 'b', address: '192.0.2.2' } },
  };
}

/** `fails NAME: TEXT. REMEDY` or `warns ...` for each difference. */
function found(primary: Changes, here: Changes, usages: readonly Usage[] = []): string {
  return profileDifferences(pairOf(primary, here), usages)
    .map(
      ({ name, turnsAway, text, remedy }) =>
        `${turnsAway ? 'fails' : 'warns'} ${name}: ${text}. ${remedy}`,
    )
    .join('\n');
}

const MASKS: Readonly<Record<string, string>> = {
  8: '255.0.0.0',
  24: '255.255.255.0',
  32: '255.255.255.255',
  48: 'ffff:ffff:ffff::',
  64: 'ffff:ffff:ffff:ffff::',
};

/** Lines are separated by semicolons. */
function rulesIn(text: string): readonly AccessRule[] {
  return text
    .split('; ')
    .filter(Boolean)
    .map((line, index) => {
      const [type = '', databases = '', users = '', ...rest] = line.split(' ');
      const [address = null, length = ''] = type === 'local' ? [] : (rest.shift() ?? '').split('/');
      const [method = '', ...options] = rest;
      return {
        place: `hba:${index + 1}`,
        type,
        databases: databases.split(','),
        users: users.split(','),
        address,
        netmask: MASKS[length] ?? null,
        method,
        options: options.map((option) => option.replace(/^(ldap\w+=).*/, '$1...')),
        digest: options.join(),
      };
    });
}

function access(loaded: string, next = loaded): Changes {
  return { access: { file: 'hba', loaded: rulesIn(loaded), next: rulesIn(next) } };
}

const SHOP = 'host shop shop 10.0.0.0/24 scram-sha-256';
const BAN = 'host all all 10.0.0.0/8 reject';
const NOTHING = /^$/;
const WARNS = /^warns [^\n]*$/;
const FAILS = /^fails /;

const RULES: readonly (readonly [string, string, string, RegExp])[] = [
  ['the same lines', `${SHOP}; ${BAN}`, `${SHOP}; ${BAN}`, NOTHING],
  [
    'a missing line',
    SHOP,
    '',
    /^fails pg_hba.conf: a admits clients through "host shop shop 10.0.0.0\/24 scram-sha-256" \(hba:1\)/,
  ],
  [
    'a line after a rejection',
    `${SHOP}; ${BAN}`,
    `${BAN}; ${SHOP}`,
    /^fails .* on this host, "host all all 10.0.0.0\/8 reject"/,
  ],
  ['a line that is dead on the primary', `${BAN}; ${SHOP}`, BAN, WARNS],
  ['an order that admits more', `${BAN}; ${SHOP}`, `${SHOP}; ${BAN}`, WARNS],
  [
    'an order without effect',
    `local all all peer; ${SHOP}`,
    `${SHOP}; local all all peer`,
    NOTHING,
  ],
  ['a further line', SHOP, `${SHOP}; host all x all trust`, WARNS],
  ['a missing rejection', `host all x all reject; ${SHOP}`, SHOP, WARNS],
  ['a rejection of some of the clients', SHOP, `host all all 10.0.0.7/32 reject; ${SHOP}`, FAILS],
  ['a rejection of other clients', SHOP, `host all all 10.0.1.7/32 reject; ${SHOP}`, WARNS],
  ['a rejection of a group', SHOP, `host all +staff all reject; ${SHOP}`, FAILS],
  ['a wider line', SHOP, 'host all all 10.0.0.0/8 md5', WARNS],
  ['a narrower line', 'host shop shop 10.0.0.0/8 md5', 'host shop shop 10.0.0.0/24 md5', FAILS],
  [
    'a wider network of IPv6',
    'host x x 2001:db8:0:1::/64 md5',
    'host x x 2001:db8::/48 md5',
    WARNS,
  ],
  [
    'another network of IPv6',
    'host x x 2001:db8:1:1::/64 md5',
    'host x x 2001:db8::/48 md5',
    FAILS,
  ],
  ['a line in two parts', 'host x,y x all md5', 'host y x all md5; host x x all md5', WARNS],
  ['names in another order', 'host x,y u,v all md5', 'host y,x v,u all md5', NOTHING],
  ['a host name in capitals', 'host x x web.test md5', 'host x x WEB.test md5', NOTHING],
  ['a line only for TLS', SHOP, SHOP.replace('host', 'hostssl'), FAILS],
  ['another method', 'local all all md5', 'local all all peer', FAILS],
  ['all, which is not replication', 'host replication x all md5', 'host all x all md5', FAILS],
  [
    'another password',
    'host x x all ldap ldapbindpasswd=one',
    'host x x all ldap ldapbindpasswd=two',
    /^fails (?!.*(one|two))/,
  ],
  ["koi's lines", 'host all,replication koi 192.0.2.9/32 scram-sha-256', '', NOTHING],
  ["each host's own address", 'host x x 192.0.2.1/32 md5', 'host x x 192.0.2.2/32 md5', NOTHING],
  ["the other host's address", 'host x x 192.0.2.2/32 md5', 'host x x 192.0.2.1/32 md5', NOTHING],
];

for (const [title, wanted, own, expected] of RULES) {
  test(`T5: pg_hba.conf with ${title}`, (t) => {
    t.regex(found(access(wanted), access(own)), expected);
  });
}

const TENANTS = Array.from({ length: 3_000 }, (_, number) => number);
const accessBy = (lines: readonly string[]) => access(lines.join('; '));

for (const [kind, lineFor] of Object.entries<(number: number) => string>({
  databases: (number) => `host t${number} +t${number} 10.0.0.0/24 md5`,
  users: (number) => `host sameuser t${number} 10.0.0.0/24 md5`,
  networks: (number) => `host all all 10.${number % 200}.${Math.floor(number / 200)}.0/24 md5`,
})) {
  test(`T5: lines for thousands of ${kind} are judged to the last one, in any order`, (t) => {
    const lines = TENANTS.map(lineFor);
    t.regex(found(accessBy(lines), accessBy(lines.toReversed().slice(1))), /^fails .*\(hba:3000\)/);
  });
}

test('T5: a pg_hba.conf that would take too long to judge gives a warning', (t) => {
  const groups = TENANTS.map((number) => `host all +t${number} samenet md5`);
  const tooLong = /^warns .* too long to tell/;
  t.regex(found(accessBy(groups), accessBy(groups.slice(0, -1))), FAILS);
  t.regex(found(accessBy(groups), accessBy(groups.toReversed())), tooLong);
  const lists = `host ${TENANTS} ${TENANTS} all md5`;
  t.regex(found(access(lists), accessBy([SHOP, lists])), tooLong);
  t.regex(found(access(lists), access(lists)), NOTHING);
});

test('T5: the rules that the primary has loaded count, and those that a takeover would load', (t) => {
  t.regex(found(access('', SHOP), access('')), NOTHING);
  t.regex(found(access(SHOP, ''), access('')), /^fails .* The file on a no longer has that line/);
  t.regex(found(access(SHOP), access(SHOP, '')), FAILS);
  t.regex(found(access(SHOP), access('', SHOP)), /^warns .* has not loaded the changes in hba/);
});

test('T5: only a reload of a file without a mistake changes the loaded rules', (t) => {
  const before = { file: '', loaded: ['old'], next: ['old'] };
  const after = (hasMistake: boolean, hasReloaded: boolean) => {
    const { loaded, next } = ruleFileAfter(
      before,
      { file: '', lines: ['new'], hasMistake },
      hasReloaded,
    );
    return `${loaded} ${next}`;
  };
  t.deepEqual(
    [after(false, false), after(false, true), after(true, true)],
    ['old new', 'new new', 'old old'],
  );
});

test('T5: a missing line of pg_ident.conf counts if a rule uses its map', (t) => {
  const lines = [{ place: 'ident:1', map: 'web', systemUser: 'www', role: 'shop' }];
  const mappings = { file: 'ident', loaded: lines, next: lines };
  const using = access('local all all peer map=web');
  t.regex(
    found({ ...using, mappings }, using),
    /^fails pg_ident.conf: .*"web www shop" \(ident:1\)/,
  );
  t.regex(found({ mappings }, {}), NOTHING);
});

/** A value, or a running value and the one in the files, as in `40>60`. */
function setting(name: string, text: string | undefined): Changes {
  if (text === undefined) return {};
  const [value = '', filed = value] = text.split('>');
  const isText = !/^(\d|on$|off$|replica|logical)/.test(value);
  const one: ProfileSetting = {
    name,
    value,
    filed,
    isSet: true,
    isPending: value !== filed,
    isText,
  };
  return { settings: [one] };
}

const SETTINGS: readonly (readonly [string, string, string | undefined, RegExp])[] = [
  ['work_mem', '4MB', '8MB', /^warns work_mem: work_mem is 8MB here, and 4MB on a\. /],
  ['max_replication_slots', '20', '10', /^fails .* is 10 here, and 20 on a/],
  ['max_connections', '100', '200', WARNS],
  [
    'max_connections',
    '200',
    '200>100',
    /^fails .* is 100 in this host's configuration, but 200 on a\. .* Run koi-setup copy-config$/,
  ],
  ['max_connections', '200>100', '200>100', NOTHING],
  ['shared_preload_libraries', 'pg_cron, x', 'x', /^fails .* is x here, and pg_cron, x on a/],
  ['shared_preload_libraries', 'x,y', '"$libdir/x", y.so', NOTHING],
  ['shared_preload_libraries', 'x', 'x,y', WARNS],
  ['shared_preload_libraries', 'repmgr>', '', NOTHING],
  ['shared_preload_libraries', 'x', '>x', /^fails .* already has the right value/],
  ['shared_preload_libraries', '/lib/x.so,y', 'y,x', WARNS],
  ['listen_addresses', 'LOCALHOST,192.0.2.1,192.0.2.1', '192.0.2.2', NOTHING],
  ['wal_level', 'logical', 'replica', FAILS],
  ['default_transaction_read_only', 'off', 'on', FAILS],
  ['default_transaction_read_only', 'on', 'off', WARNS],
  ['ssl', 'on', 'off', FAILS],
  ['ssl', 'on', 'on>off', FAILS],
  ['ssl', 'off', 'on', WARNS],
  ['listen_addresses', '*', 'localhost,192.0.2.2', FAILS],
  ['listen_addresses', '192.0.2.1,198.51.100.1', 'localhost,192.0.2.2', FAILS],
  ['listen_addresses', '*', '::', FAILS],
  ['listen_addresses', '192.0.2.1', '192.0.2.2', NOTHING],
  ['archive_command', 'send secret', 'send other', /^warns (?!.*secret).* has a different value/],
  ['app.key', 'secret', undefined, /^warns app.key(?!.*secret)/],
];

test('T5: of the addresses that koi has chosen, only those for the clients are compared', (t) => {
  const standby = { ...setting('listen_addresses', 'localhost,192.0.2.2'), isLocalOnly: true };
  const wide = setting('listen_addresses', '*');
  t.regex(found({ ...wide, isLocalOnly: false }, standby), FAILS);
  t.regex(found(wide, standby), NOTHING, 'a primary of 0.3.0');
  const primary = { ...setting('listen_addresses', '192.0.2.1,192.0.2.9'), isLocalOnly: true };
  t.regex(found(primary, standby), NOTHING, 'the virtual address has been removed');
  const pair = { ...pairOf(primary, standby), clientAddresses: ['192.0.2.9'] };
  t.like(profileDifferences(pair, []), [{ turnsAway: true, remedy: 'Run koi-admin restart' }]);
});

for (const [name, wanted, own, expected] of SETTINGS) {
  test(`T5: ${name} is ${wanted} on the primary, and ${own} on a standby`, (t) => {
    t.regex(found(setting(name, wanted), setting(name, own)), expected);
  });
}

test('T5: a preloaded library needs its package before the files, and before a restart', (t) => {
  const name = 'shared_preload_libraries';
  const libraries = ['pg_cron'];
  const remedyWith = (here: Changes) =>
    found({ ...setting(name, 'pg_cron'), libraries }, here).replace(/.* on a\. /, '');
  const install = 'Install the package that provides pg_cron.so on a here too, and run';
  t.is(remedyWith(setting(name, '')), `${install} koi-setup copy-config`);
  t.is(remedyWith(setting(name, '>pg_cron')), `${install} koi-admin restart`);
  t.is(remedyWith({ ...setting(name, ''), libraries }), 'Run koi-setup copy-config');
});

test("T5: no restart lowers a standby's limit, unless the primary's files lower it too", (t) => {
  const raised = (there: string, here: string) =>
    raisedLimits(pairOf(setting('max_connections', there), setting('max_connections', here)));
  t.deepEqual(raised('200', '200>100'), ['max_connections']);
  t.deepEqual(
    [raised('200>100', '200>100'), raised('100', '200>100'), raised('100>200', '100')],
    [[], [], []],
  );
});

test('T5: the settings of one host, and servers of two major versions, are not compared', (t) => {
  const names = [
    'data_directory',
    'primary_conninfo',
    'hot_standby',
    'ssl_key_file',
    'transaction_timeout',
    'port',
  ];
  t.false(isComparedSetting('wal_keep_size'), 'koi raises it while the archive lacks WAL');
  t.false(isComparedSetting('wal_recycle'), 'koi turns it off for a failover');
  t.deepEqual(names.filter(isComparedSetting), ['transaction_timeout', 'port']);
  t.is(found({ ...access(SHOP), version: 17 }, {}), '');
});

const USAGE: Usage = {
  database: 'shop',
  extensions: [{ name: 'cron', version: '1.9' }],
  libraries: ['$libdir/cron'],
  collations: [{ name: 'german', locale: null, recorded: '153', actual: '154' }],
  unusableLocales: [],
};

test('T5: an extension that a database uses needs its files', (t) => {
  const cron = (version: string) => ({
    extensions: [{ name: 'cron', version }],
    libraries: ['cron'],
  });
  const [primary, usages] = [cron('1.9'), [USAGE]];
  t.regex(found(primary, primary, usages), NOTHING);
  t.regex(found(primary, {}, []), NOTHING);
  t.regex(found(primary, {}, usages), /^fails cron: the database shop .* cron\.control is missing/);
  t.regex(found(primary, { ...primary, libraries: [] }, usages), /^fails cron: .* \/lib\/cron\.so/);
  t.regex(found(primary, cron('1.8'), usages), /^fails .* is 1.8 here, and 1.9 on a/);
  t.regex(found(primary, cron('1.10'), usages), WARNS);
});

test('T5: databases are only searched if the primary has something that this host lacks', (t) => {
  for (const more of [{ libraries: ['x'] }, { locales: ['x'] }])
    t.deepEqual([needsUsage(pairOf(more, {})), needsUsage(pairOf({}, more))], [true, false]);
});

test('T5: a database needs its locale, in the version that has sorted it', (t) => {
  const shop = (actual: string) => ({
    databases: [{ name: 'shop', locales: ['de_DE.UTF-8'], recorded: '2.31', actual }],
  });
  const lacking = { ...shop('2.31'), unusableLocales: ['de_DE.UTF-8'] };
  t.regex(found(shop('2.31'), lacking), /^fails de_DE.UTF-8: the database shop /);
  t.regex(found(lacking, lacking), NOTHING);
  t.regex(found(shop('2.31'), shop('2.36')), /^fails collation-versions: .* 2.31, .* 2.36/);
  t.regex(found(shop('2.36'), shop('2.36')), NOTHING);
  t.regex(found({}, { sorters: '2.36 154' }, [USAGE]), /^fails .* the collation german in shop/);
});

/** `NAME RESULT: TEXT` for each check that a primary does not pass. */
function ownFaults(
  own: Changes,
  usages: readonly Usage[],
  differs: readonly string[] = [],
): string {
  return installationChecks({ ...PLAIN, ...own }, { usages, failure: undefined }, differs, 0)
    .map(({ name, result, text }) => `${name} ${result}: ${text}`)
    .join('\n');
}

test('T5: a primary that sorts with another library than its indexes fails, whatever `differs` says', (t) => {
  const shop = (actual: string) => ({
    databases: [{ name: 'shop', locales: ['de_DE.UTF-8'], recorded: '2.31', actual }],
  });
  t.regex(ownFaults(shop('2.31'), []), NOTHING);
  t.regex(
    ownFaults(shop('2.36'), [], ['collation-versions']),
    /^sorts-correctly failed: the database shop .* 2.31, .* 2.36, .* REINDEX .* VERSION in: shop$/,
  );
  t.regex(
    ownFaults({}, [USAGE]),
    /^sorts-correctly failed: the collation german .* ALTER COLLATION/,
  );
});

test('T5: a primary warns of the software that its databases use, and its host lacks', (t) => {
  const usages = [{ ...USAGE, collations: [] }];
  const cron = { extensions: [{ name: 'cron', version: '1.10' }], libraries: ['cron'] };
  t.regex(ownFaults(cron, usages), NOTHING);
  t.regex(ownFaults({}, usages), /^has-used-software warning: .* the extension cron 1.9/);
  t.regex(ownFaults({ ...cron, libraries: [] }, usages), /uses the library cron.so/);
  t.regex(ownFaults({}, usages, ['cron']), NOTHING);
  const shop = { name: 'shop', locales: ['de_DE'], recorded: null, actual: null };
  t.regex(ownFaults({ databases: [shop], unusableLocales: ['de_DE'] }, []), /the locale de_DE/);
});

test("T5: a standby's certificate must suit the primary's clients", (t) => {
  const tls = (changes: Partial<Certificate>): Changes => ({
    certificate: { file: 'crt', isExpired: false, authority: 'CN=ours', names: [], ...changes },
  });
  t.regex(found(tls({ names: ['a.test', '192.0.2.1'] }), tls({ names: ['b.test'] })), NOTHING);
  t.regex(found(tls({ authority: null }), tls({ authority: null })), NOTHING);
  t.regex(found(tls({ isExpired: true }), tls({})), /^warns ssl_cert_file: a differs /);
  t.regex(found(tls({}), tls({ isExpired: true })), /^fails .* crt has expired/);
  t.regex(
    found(tls({}), tls({ authority: null })),
    /^fails .* by no CA, but the one on a by CN=ours/,
  );
  t.regex(
    found(tls({ names: ['db.test'] }), tls({})),
    /^fails .* does not include the name db.test/,
  );
  t.regex(found(tls({ names: ['one.test'] }), tls({ names: ['two.test'] })), WARNS);
  t.regex(found(tls({ names: ['db.test'] }), tls({ names: ['*.test'] })), NOTHING);
  t.regex(found(tls({ authority: null }), tls({ authority: null, isExpired: true })), WARNS);
  t.regex(found(tls({ names: ['A.test', 'DB.test'] }), tls({ names: ['db.test'] })), NOTHING);
  const byCertificate = { ...tls({}), ...access('hostssl all all all cert') };
  const clientAuthorities = [{ name: 'CN=clients', key: 'x' }];
  t.regex(
    found({ ...byCertificate, clientAuthorities }, byCertificate),
    /^fails ssl_ca_file: .*CN=clients/,
  );
});

test('T5: a standby that could not bind an address of the primary fails', (t) => {
  const listening = (value: string, ...unboundAddresses: readonly string[]): Changes => ({
    settings: [
      {
        name: 'listen_addresses',
        value,
        filed: value,
        isSet: true,
        isPending: false,
        isText: true,
      },
    ],
    unboundAddresses,
  });
  const lacking = listening('localhost, 192.0.2.9', '192.0.2.9');
  t.regex(
    found(listening('localhost, 192.0.2.9'), lacking),
    /^fails .* 192\.0\.2\.9 .*ip_nonlocal_bind/,
  );
  t.is(found(lacking, lacking), '');
  t.is(found(listening('localhost, 192.0.2.8'), lacking), '');
  const ofAll = '192.0.2.7, 192.0.2.8, 192.0.2.9';
  const primary = listening(ofAll, '192.0.2.8');
  t.is(found(primary, listening(ofAll, '192.0.2.7')), '', 'each binds its own');
  t.regex(found(primary, listening(ofAll, '192.0.2.7', '192.0.2.9')), /^fails /);
});
