// Tests that koi repeats no part of a password that Redis has quoted.
import test from 'ava';
import { LEFT_OUT, publicErrors, publicLogLine, publicReply } from './public-texts.ts';

const LOGIN = ['AUTH', 'default', 'hunter2'];
const SETTING = ['CONFIG', 'SET', 'masterauth', 'hunter2'];

for (const [command, reply, told] of [
  [LOGIN, "ERR unknown command 'AUTH', with args beginning with: 'hunt", /^ERR unknown command$/],
  [LOGIN, 'WRONGPASS invalid username-password pair or user is disabled.', /^WRONGPASS invalid /],
  [LOGIN, 'ERR max number of clients reached', /^ERR max number of clients/],
  [LOGIN, 'hunter2 is wrong', /^ERR the server refused AUTH, /],
  [SETTING, "ERR Invalid argument 'hunter2' for CONFIG SET", /^ERR the server refused CONFIG, /],
  [SETTING, "NOPERM no permission for 'config set masterauth hunt'", /^NOPERM the server /],
  [['ACL', 'SETUSER', 'koi', '#1'], "ERR Error in ACL SETUSER modifier '#hunt'", /^ERR the /],
  [['CONFIG', 'SET', 'appendonly', 'yes'], 'ERR CONFIG SET failed', /^ERR CONFIG SET failed$/],
] as const) {
  test(`Redis' reply is told without a password: ${reply}`, (t) => {
    t.regex(publicReply(command, reply), told);
    t.notRegex(publicReply(command, reply), /hunt/);
  });
}

test('a line that Redis rejects is named by its place alone', (t) => {
  const tell = (text: string, cause: string, quoted = text) =>
    publicErrors(
      '\n*** FATAL CONFIG FILE ERROR (Redis 7.0.15) ***\n' +
        `Reading the configuration file, at line 2\n>>> '${quoted}'\n${cause}\n`,
      [{ place: '/redis.conf:2', text, name: '', values: [] }],
    );
  t.deepEqual(tell('requirepass hunter 2', 'wrong number of arguments'), [
    '/redis.conf:2: Redis rejects this line: wrong number of arguments. Correct it',
  ]);
  t.deepEqual(tell('user app on hunter2', "Error in user declaration 'hunter2': Syntax error"), [
    '/redis.conf:2: Redis rejects this line. Correct it',
  ]);
  t.regex(tell('port 1', 'hunter2', 'hunter2').join(), /^Redis rejects its configuration\. Start/);
  t.deepEqual(publicErrors('setpriv: failed\n', []), ['setpriv: failed']);
});

test("Redis' warnings about users, logins and commands are left out", (t) => {
  for (const line of [
    "# Error loading ACL rule '+hunter2' for the user named 'app'",
    "# Unable to AUTH to MASTER: -ERR unknown command 'AUTH', with args beginning with: 'hunter2'",
    "# argv[2]: 'hunter2'",
  ]) {
    t.is(publicLogLine(line), LEFT_OUT);
  }
  const harmless = "# Can't open /srv/auth/oracle.rdb: Permission denied";
  t.is(publicLogLine(harmless), harmless);
});
