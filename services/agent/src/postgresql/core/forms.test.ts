// Tests the texts that koi reads and writes for PostgreSQL: names of WAL, settings, and rules of pg_hba.conf.
import test from 'ava';
import { ownRules, refusesStandbys, ruleAgainstPostgres, withOwnRules } from './access-rules.ts';
import { isOn } from './configuration-facts.ts';
import {
  overridesOf,
  settingIn,
  settingLines,
  standbyNamesText,
  storedCommand,
  withoutSetting,
  withSetting,
} from './server-settings.ts';
import {
  commandFor,
  endOfTimeline,
  forkSegments,
  freeTimeline,
  lsnOf,
  offsetOf,
  otherFork,
  segmentName,
  segmentsBefore,
  segmentsFrom,
} from './wal-names.ts';

test('positions are read exactly, and nothing else is one', (t) => {
  t.is(offsetOf('FFFFFFFF/FFFFFFFF'), 2n ** 64n - 1n);
  t.is(lsnOf(0x1_0000_0a00n), '1/A00');
  for (const text of ['', '1', '0/x', '0/1 ', '$(id)/0']) t.is(offsetOf(text), undefined);
});

test('a history tells how far each timeline goes', (t) => {
  const history = '# a note\n1\t0/100\tno target\n\n3\t0/200\tno target\n';
  const ends = [1, 2, 3, 4].map((timeline) =>
    endOfTimeline(timeline, { history: 4, offset: 0x300n }, history),
  );
  t.deepEqual(ends, [0x100n, undefined, 0x200n, 0x300n]);
});

test('two timelines with one number differ only if both beginnings are known, and differ', (t) => {
  const at = (history: number, offset: bigint) => ({ history, offset });
  const ends = [at(2, 100n), at(4, 200n), at(5, 300n)];
  t.is(otherFork(5, at(4, 150n), ends), ends[1]);
  t.is(otherFork(4, at(3, 100n), ends), ends[0]);
  t.is(otherFork(4, at(2, 100n), ends), undefined);
  t.is(otherFork(4, undefined, ends), undefined);
  for (const unknown of [2, 3]) t.is(otherFork(unknown, at(1, 50n), ends), undefined);
});

test('a timeline that the archive has is left to it, and so are those of the next epochs', (t) => {
  t.is(freeTimeline(3, new Set([2])), 3);
  t.is(freeTimeline(3, new Set([2, 3])), 19);
});

test('the segments before a fork continue over the end of 4 GB', (t) => {
  t.deepEqual(
    segmentsBefore(
      [{ history: 2, offset: 0x1_0100_0028n }],
      '0000000100000000000000FF',
      0x100_0000n,
    ),
    ['0000000200000000000000FF', '000000020000000100000000'],
  );
});

test('each earlier timeline has a segment with its fork, also one that forks at its first byte', (t) => {
  t.deepEqual(forkSegments('1\t0/3000060\tone\n\n17\t1/0\tother\n', 0x100_0000n), [
    '000000010000000000000003',
    '000000110000000100000000',
  ]);
});

test('a command gets its file as from PostgreSQL', (t) => {
  t.is(commandFor('cp %p /a/%f; date +%%f %s', 'N', 'pg_wal/N'), 'cp pg_wal/N /a/N; date +%f %s');
  t.is(storedCommand("get '%f' %p %r %%f %s"), "get '@koi-f@' @koi-p@ @koi-r@ %f %s");
});

test('a setting is read as it was written, and the last line counts', (t) => {
  for (const value of ['', "it's", 'a\\b', 'ANY 1 ("b", "c") # no comment']) {
    t.is(settingIn(`name = 'first'\n${settingLines(new Map([['name', value]]))}`, 'name'), value);
  }
  t.is(settingIn("#name = 1\nname_too = 2\nother = 'name = 3'\n", 'name'), undefined);
  t.is(settingIn('NAME=plain # why', 'name'), 'plain');
  t.is(withoutSetting("name = 1\nname_too = 2\n Name='3'", 'name'), 'name_too = 2\n');
  t.is(settingIn("name 'it\\'s\\t\\101'\r\nname.too = 1\r\n", 'name'), "it's\tA");
  t.is(withoutSetting('name = 1\r\nname.too = 2\r\n', 'name'), 'name.too = 2\r\n');
  t.is(withSetting('name = 1\n# why', 'name', '2'), "# why\nname = '2'\n");
});

test("the host's settings are replaced only where they would break a promise", (t) => {
  const fit = (
    own: Record<string, string>,
    commits: 'off' | 'strict' = 'strict',
    isReadReplica = false,
  ) => {
    const given = {
      commits,
      host: 'db-1',
      addresses: { own: ['192.0.2.1'], forClients: ['192.0.2.20'] },
      isReadReplica,
      hostCount: 3,
      archiveSwitch: '/s',
      commandFile: '/c',
      endCommandFile: '/e',
    };
    return Object.fromEntries(
      overridesOf({ own: new Map(Object.entries({ listen_addresses: '*', ...own })), ...given })
        .settings,
    );
  };
  t.deepEqual(fit({ synchronous_commit: 'local' }, 'off'), {});
  t.deepEqual(fit({ synchronous_commit: 'remote_apply' }), { synchronous_commit: 'remote_apply' });
  t.like(fit({ synchronous_commit: 'remote_write', max_wal_senders: '0' }), {
    synchronous_commit: 'on',
    max_wal_senders: '3',
  });
  t.like(fit({ listen_addresses: 'localhost, 192.0.2.10' }), {
    listen_addresses: 'localhost,192.0.2.10,192.0.2.1',
  });
  t.notRegex(fit({ restore_command: 'KEY=hunter2 get %f' })['restore_command'] ?? '', /hunter2/);
  t.deepEqual(fit({ wal_level: 'minimal' }, 'off'), { wal_level: 'replica' });
  t.deepEqual(fit({ wal_level: 'logical' }, 'off'), {});
  // T2: a higher exit code would end the promotion.
  t.regex(fit({ recovery_end_command: 'clean %r' })['recovery_end_command'] ?? '', /\|\| exit 1$/);
  t.like(fit({ listen_addresses: 'localhost' }), {
    listen_addresses: 'localhost,192.0.2.1,192.0.2.20',
  });
  t.like(fit({ listen_addresses: '::' }), { listen_addresses: '::,192.0.2.1' });
  t.deepEqual(fit({ listen_addresses: '"*"' }, 'off'), {});
  t.deepEqual(fit({ sync_replication_slots: 'on' }, 'off', true), {
    sync_replication_slots: 'off',
  });
  t.like(fit({ sync_replication_slots: 'on' }), {
    primary_slot_name: 'koi_db_1',
    hot_standby_feedback: 'on',
  });
});

test("koi's rules come first, once, and admit nothing but addresses of members", (t) => {
  const members = [{ name: 'a', address: '2001:db8::1' }];
  const aliases = [
    { name: 'a', address: '0.0.0.0/0 trust #' },
    { name: 'stranger', address: '192.0.2.9' },
  ];
  const rewrite = (text: string) =>
    withOwnRules(text, ownRules(text, { members, aliases, networks: [], requiresTls: true }));
  const text = rewrite('local all all peer\r\nhost all,replication koi all scram-sha-256\n# café');
  t.deepEqual(text.split('\n'), [
    'hostssl all,replication koi 2001:db8::1/128 scram-sha-256 # koi: a=2001:db8::1',
    'host all,replication koi all reject # koi: all others',
    'local all all peer\r',
    '# café',
    '',
  ]);
  t.is(rewrite(text), text);
});

test("koi's rules are recognised after their ends have changed", (t) => {
  const admission = { aliases: [], networks: [], requiresTls: false };
  const rewrite = (text: string, address: string) =>
    withOwnRules(text, ownRules(text, { ...admission, members: [{ name: 'a', address }] }));
  const text = rewrite('# mine', '192.0.2.1');
  t.is(rewrite(text.replaceAll('\n', '\r\n'), ''), text.replace('# mine', '# mine\r'));
});

test('the rule that keeps postgres out is found', (t) => {
  const files = [
    ['local shop all md5\nlocal all postgres peer # why\n', undefined],
    ['# first\nlocal all all md5\nlocal all postgres peer\n', 2],
    ['local all postgres peer map=admins\r\nlocal all all md5\r\n', undefined],
    ['local "all" all md5\nlocal all Postgres md5\nlocal all all peer', undefined],
    ['local shop, postgres \\\r\n  "postgres" \\\n ldap', 1],
    ['# local \\\nlocal all all peer\nlocal all all md5', 3],
    ['include_dir rules.d\nlocal all all md5', undefined],
    ['local all @admins peer\nlocal all all md5', undefined],
    ['host all all all md5', undefined],
  ] as const;
  for (const [text, line] of files) t.is(ruleAgainstPostgres(text), line, text);
});

test('a truth value is read in each spelling', (t) => {
  const values = ['On', 't', 'YE', '1', 'o', 'of', 'no', ''];
  t.deepEqual(values.filter(isOn), ['On', 't', 'YE', '1']);
});

const ADMISSION = {
  members: [{ name: 'a', address: '192.0.2.1' }],
  aliases: [],
  networks: [],
  requiresTls: false,
};

test('standbys are refused only as long as the data are changed by hand', (t) => {
  const text = withOwnRules('', ownRules('', { ...ADMISSION, isChangedByHand: true }));
  t.regex(text, /^host replication koi all reject /);
  t.true(refusesStandbys(text));
  t.false(refusesStandbys(withOwnRules(text, ownRules(text, ADMISSION))));
});

test("a host's rule is removed when it has left, but not while koi knows no hosts", (t) => {
  const rules = ownRules('', ADMISSION);
  const text = withOwnRules('', rules);
  const members = [{ name: 'b', address: '192.0.2.2' }];
  t.deepEqual(ownRules(text, { ...ADMISSION, members: [] }), rules);
  t.notRegex(ownRules(text, { ...ADMISSION, members }).join(), /192\.0\.2\.1/);
});

test("a host's further rules are for the sources that it reports, and stay while it reports none", (t) => {
  const after = (text: string, sources?: readonly string[]) =>
    ownRules(text, { ...ADMISSION, members: [{ name: 'a', address: '192.0.2.1', sources }] });
  const earlier = after('', ['192.0.2.99']);
  t.deepEqual(after(withOwnRules('', earlier)), earlier);
  const rules = after(withOwnRules('', earlier), ['192.0.2.101']).join();
  t.deepEqual(rules.match(/[\d.]+(?=\/32)/g), ['192.0.2.1', '192.0.2.101']);
});

test('synchronous_standby_names is empty only if commits wait for nobody', (t) => {
  t.is(standbyNamesText({ needed: 0, hosts: [] }), '');
  t.is(standbyNamesText({ needed: 1, hosts: ['b', 'c'] }), 'ANY 1 ("b", "c")');
});

const SEGMENT_BYTES = 16n << 20n;
const segment = (timeline: number, number: bigint) => segmentName(timeline, number, SEGMENT_BYTES);

test('T3: the WAL on disk ends before the first segment that its timeline lacks', (t) => {
  const run = [segment(3, 5n), segment(3, 6n)];
  const names = [segment(3, 4n), ...run, segment(2, 7n), segment(3, 8n)];
  const from = (offset: bigint) => segmentsFrom({ history: 3, offset }, names, SEGMENT_BYTES);
  t.deepEqual(from(5n * SEGMENT_BYTES + 40n), run);
  t.deepEqual(from(7n * SEGMENT_BYTES), []);
});
