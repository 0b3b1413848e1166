// Tables for the spellings of options that MariaDB and MySQL accept.
import test from 'ava';
import {
  defaultOptions,
  filterIn,
  indexNamed,
  logWarning,
  optionNamed,
  optionsIn,
  outsideOption,
  turnsLogOff,
} from './server-options.ts';

const options = (words: string) =>
  optionsIn(`mysqld would have been started with the following arguments:\n${words} \n`);

test('the last value of an option counts, in any spelling', (t) => {
  const all = options('--relay-log-index=a --log-bin --loose_relay_log-index=/my logs/a=b');
  t.is(optionNamed(all, 'relay-log-index')?.value, '/my logs/a=b');
  t.is(optionNamed(all, 'log-bin-index'), undefined);
  t.deepEqual(options(''), []);
});

for (const [words, found] of [
  ['--binlog_do_db=shop', 'binlog_do_db'],
  ['--loose-binlog-ignore-db=shop', 'loose-binlog-ignore-db'],
  ['--replicate-wild-ignore=shop.%', 'replicate-wild-ignore'],
  ['--replicate_rewrite_db=a->b', 'replicate_rewrite_db'],
  ['--loose_replica_skip_errors=ALL', 'loose_replica_skip_errors'],
  ['--slave-skip-errors=1062 --slave_skip_errors=Off', undefined],
  ['--replicate-same-server-id=0 --binlog-direct-non-transactional-updates', undefined],
] as const) {
  test(`the filter in ${words} is ${found}`, (t) => t.is(filterIn(options(words))?.written, found));
}

for (const [words, found] of [
  ['--loose-innodb-undo-dir=/undo', 'loose-innodb-undo-dir'],
  ['--innodb_undo_directory=/undo --innodb-undo-directory=/data/', undefined],
  ['--innodb-data-home-dir= --innodb_data_file_path=one:1G;/disk/two:1G', 'innodb_data_file_path'],
  ['--innodb-data-home-dir= --innodb-data-file-path=/data/one:1G:autoextend', undefined],
] as const) {
  test(`the place outside the data in ${words} is ${found}`, (t) => {
    const isData = (path: string) => ['', '/data/'].includes(path);
    t.is(outsideOption(options(words), isData)?.written, found);
  });
}

test('an index gets an extension only if it has none', (t) => {
  t.deepEqual(['/a.d/relay', 'relay.idx'].map(indexNamed), ['/a.d/relay.index', 'relay.idx']);
});

test('the last option about the binary log tells whether it is off', (t) => {
  const lines = [
    '--log-bin=a --disable_log_bin',
    '--skip-log-bin --log_bin=0',
    '--log-bin-index=a',
  ];
  t.deepEqual(lines.map(options).map(turnsLogOff), [true, false, false]);
});

test("koi's defaults yield to the configuration, and only its own log expires", (t) => {
  const sizes = ['--max-binlog-size=64M', '--max-relay-log-size=16M'];
  t.deepEqual(defaultOptions([], true), sizes);
  t.deepEqual(defaultOptions([], false), [...sizes, '--binlog-expire-logs-seconds=2592000']);
  const own = options('--max_binlog_size=1G --max_relay_log_size=0 --expire_logs_days=0');
  t.deepEqual(defaultOptions(own, false), []);
});

test('koi warns of what its binary log forbids, unless the owner has allowed that', (t) => {
  t.regex(logWarning([], false) ?? '', /log_bin_trust_function_creators/);
  t.is(logWarning([], true), undefined);
  const warning = (end: string) =>
    logWarning(options(`--log_bin_trust_function_creators${end}`), false);
  for (const end of ['', '=1', '=ON', '=true']) t.is(warning(end), undefined, end);
  for (const end of ['=0', '=OFF', '=false']) t.truthy(warning(end), end);
});
