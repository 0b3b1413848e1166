// Tests that koi repeats no part of a password that PgBouncer has quoted.
import test from 'ava';
import { complaintsIn, refusedLineIn } from './complaints.ts';

const logged = (...lines: readonly string[]) =>
  lines.map((line) => `2026-01-01 10:00:00.000 UTC [7] ${line}\n`).join('');

for (const [line, told] of [
  [
    'ERROR unrecognized connection parameter: postgres://app:hunter@db/?x',
    /^unrecognized \w+ \w+$/,
  ],
  ['ERROR invalid port: hunter', /^invalid port$/],
  ['ERROR invalid value "hunter" for parameter auth_type in configuration (f:1)', /auth_type$/],
  ['ERROR unknown parameter: pgbouncer/hunter2', /^unknown parameter$/],
  ['ERROR unknown parameter: pgbouncer/max_clients', /max_clients$/],
  ['ERROR load_init_file: value without section: hunter', /without section$/],
  ['WARNING hba line 3: unsupported method: buf=ldapbindpasswd=hunter', /^hba line 3: \w+ method$/],
  ['WARNING hba line 3: failed to parse address - hunter', /parse address$/],
  ['ERROR words of a later release about hunter', /^an error that koi hides/],
  ["DEBUG parse_ini_file: 'shop' = 'password= ERROR invalid client_tls_hunter'", /^$/],
  ['FATAL unix socket is in use, cannot continue', /^unix socket is in use/],
] as const) {
  test(`PgBouncer's complaint is told without a password: ${line}`, (t) => {
    const text = complaintsIn(logged(line)).join();
    t.regex(text, told);
    t.notRegex(text, /hunter/);
  });
}

test('a line that PgBouncer refuses is named by its place', (t) => {
  const output = logged(
    'ERROR unrecognized connection parameter: hunter',
    'ERROR invalid value "hunter=2" for parameter shop in configuration (/run/trial.ini:2)',
    'FATAL cannot load config file',
  );
  const lines = [1, 7].map((number) => ({ place: `ini:${number}`, text: '' }));
  t.is(refusedLineIn(output, lines), 'ini:7: unrecognized connection parameter: correct that line');
  t.deepEqual(complaintsIn('spawn pgbouncer ENOENT'), ['spawn pgbouncer ENOENT']);
});
