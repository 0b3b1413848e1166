// Tests which words of a unit's commands may name a program.
import test from 'ava';
import { programWordsIn } from './unit-programs.ts';

/** Returns the words outside of /usr/local that a command has, with their roles. */
function wordsOf(line: string, mayFail = 'no'): readonly string[] {
  const shown = `ExecStart={ path=${line.split(' ')[0]} ; argv[]=${line} ; ignore_errors=${mayFail} ; pid=0 }`;
  return programWordsIn(shown, '/srv/shop')
    .filter(({ path }) => !path.startsWith('/usr/local/'))
    .map(({ path, role }) => `${role} ${path}`);
}

const COMMANDS: Readonly<Record<string, readonly string[]>> = {
  '/opt/shop/run --log /var/log/shop': ['started /opt/shop/run', 'word /var/log/shop'],
  'python3 -u /opt/report.py /etc/host.py': ['started /opt/report.py', 'word /etc/host.py'],
  'node server.js': ['script /srv/shop/server.js'],
  'gunicorn -c /etc/host.py': ['word /etc/host.py'],
  'sh -c /opt/a|/opt/b >>/srv/$DAY': ['word /opt/a', 'word /opt/b'],
  'podman run shop python /app/main.py': ['script /app/main.py'],
};

for (const [line, words] of Object.entries(COMMANDS))
  test(`the words of ${line}`, (t) => t.deepEqual(wordsOf(line), words));

test('a command that may fail needs no program', (t) => {
  t.deepEqual(wordsOf('/opt/shop/warm-up', 'yes'), ['word /opt/shop/warm-up']);
});

test('a name without a slash may be a local program', (t) => {
  const shown = 'ExecStop={ path=su ; argv[]=su -c report ; ignore_errors=no ; pid=0 }';
  t.true(programWordsIn(shown, '/').some(({ path }) => path === '/usr/local/bin/report'));
});
