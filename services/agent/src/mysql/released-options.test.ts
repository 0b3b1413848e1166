// Tests the options that a server gets in a hand-back.
import test from 'ava';
import { withLastLine } from '../release/released-files.ts';
import { lastDirectoryIn, logOptions, optionText } from './released-options.ts';
import { MARIADB, MYSQL } from './server/dialect.ts';

test('only the primary of MariaDB and MySQL is writable, and only a follower starts to replicate', (t) => {
  t.regex(
    optionText(MARIADB, 'primary', { 'bind-address': '*' }),
    /^bind-address = \*\nread-only = 0$/m,
  );
  t.regex(optionText(MARIADB, 'follower', {}), /^read-only = 1\n.*\nskip-slave-start = 0$/m);
  t.regex(optionText(MYSQL, 'parked', {}), /^skip-replica-start = 1$.*^super-read-only = 1$/ms);
});

test("the binary log keeps koi's name, also in a second hand-back", (t) => {
  for (const configured of ['', 'koi-bin', '/var/lib/mysql/koi-bin'])
    t.deepEqual(logOptions(configured), { 'log-bin': 'koi-bin' });
  t.deepEqual(logOptions('/logs/mine'), {});
});

test('a directory is read last only if no option follows it', (t) => {
  t.is(lastDirectoryIn('!includedir /etc/a/\n!includedir /etc/b/\n\n# end\n'), '/etc/b/');
  t.is(lastDirectoryIn('!includedir /etc/a/\n[mysqld]\nread_only\n'), undefined);
});

test('a line is added once, after all others', (t) => {
  t.is(withLastLine('one', 'last'), 'one\nlast\n');
  t.is(withLastLine('one\nlast\ntwo\n', 'last'), 'one\ntwo\nlast\n');
});
