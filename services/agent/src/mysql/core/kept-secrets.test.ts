// Tables for the password of MariaDB and MySQL, and for what koi passes on of their errors.
import test from 'ava';
import { deniedRemedy, passwordFault } from './password-rules.ts';
import { errorText, redactLogLine, unwrapCloneErrorNumber } from './server-errors.ts';

test('a password has the limit of its replication, in bytes', (t) => {
  const fault = (server: 'MariaDB' | 'MySQL', bytes: number) =>
    passwordFault({ password: 'x', bytes, file: '/p', server });
  t.deepEqual([fault('MariaDB', 96), fault('MySQL', 32)], [undefined, undefined]);
  t.regex(fault('MariaDB', 97) ?? '', /too long: MariaDB replication allows at most 96 bytes/);
  t.regex(fault('MySQL', 33) ?? '', /too long: MySQL replication allows at most 32 bytes/);
});

test('a refused login names what an editor does not show of a password', (t) => {
  for (const [password, hint] of [
    ['\uFEFFword', /has a byte order mark$/],
    ['w\uFFFDrd', /has bytes that are not UTF-8$/],
    ['word\t', /has whitespace/],
    ['two wörds', /count as part of the password$/],
  ] as const)
    t.regex(deniedRemedy(password, '/p'), hint);
});

test("an error of a copy has the primary's number", (t) => {
  t.is(
    unwrapCloneErrorNumber(3862, 'Clone Donor Error: 3634 : Too many concurrent clone operations.'),
    3634,
  );
  t.is(unwrapCloneErrorNumber(1064, "near 'word: 1234 : more'"), 1064);
  t.is(errorText(1), 'error 1');
});

test("no statement gets from a server's log into koi's", (t) => {
  for (const [line, end] of [
    [
      "[ERROR] Slave SQL: Error 'failed' on query. Query: 'create user x identified by 'hush'', error code: 1396",
      'failed: error 1396',
    ],
    [
      "[ERROR] [MY-010584] [Repl] Replica SQL: Duplicate entry 'hush', Error_code: MY-001062",
      'already exists',
    ],
    ["[ERROR] [MY-000061] [Server] 1064  You have an error near 'hush'", 'failed: error 1064'],
    ["[ERROR] Bootstrap file error, return code (2). Nearest query: 'hush'", 'init file failed'],
    ["[ERROR] mariadbd: unknown variable 'pasword=hush'", "unknown variable 'pasword'"],
    ["[ERROR] Can't open /replica/slave-bin.index", 'slave-bin.index'],
  ] as const) {
    t.true(redactLogLine(line).endsWith(end), redactLogLine(line));
    t.notRegex(redactLogLine(line), /hush/);
  }
});
