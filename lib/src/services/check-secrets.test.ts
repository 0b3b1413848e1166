// Tests what counts as a credential in a check, and that its spellings are hidden (K1).
import test from 'ava';
import { hiderOf, secretsOf } from './check-secrets.ts';

for (const line of [
  'curl -fu me:x --user me:hunter2 localhost',
  'curl -f http://me:hunter2@localhost/',
  'curl -f "http://localhost/?a=1&token=hunter2"',
  'curl -H "Authorization: Bearer hunter2" localhost',
  'curl -H "X-Api-Key: hunter2" localhost',
  'mariadb -uapp -phunter2 -e "do 1"',
  'redis-cli -a hunter2 ping',
  "PGPASSWORD='hunter2' psql -c select",
  'probe --password hunter2',
]) {
  test(`K1: the password in the line ${line} is a credential`, (t) => {
    t.true(secretsOf({ command: ['sh', '-c', line] }).credentials.includes('hunter2'));
  });
}

test('K1: ordinary checks have no credentials', (t) => {
  for (const check of [
    { url: 'http://localhost/mediawiki/api.php?action=query&format=json', contains: 'sitename' },
    { command: ['sh', '-c', 'php-fpm8.2 -t && ls -L /var/lib/mediawiki/LocalSettings.php'] },
    { command: ['probe', '--password-file', '/etc/probe.password'] },
  ])
    t.deepEqual(secretsOf(check).credentials, []);
});

test('K1: a secret is hidden in each spelling, and a short one only as a whole word', (t) => {
  const hide = hiderOf(['a%2Fb+%C3%A4', 'pw']);
  t.is(hide(String.raw`a/b ä, a%2fb%20%c3%a4, a\/b \u00e4, pw, pwd`), '***, ***, ***, ***, pwd');
});
