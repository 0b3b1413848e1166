// Tests that a hand-back finds a mistake in a server's files before koi stops that server for good.
import { missingProgram, missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { DatabaseFiles } from '../configuration/database-files.ts';

const SERVERS = [
  ['redis', '/usr/bin/redis-server', '', 'dir HERE/etc\nmaxmemmory 1gb\n', /main:2: Redis rejects/],
  [
    'mariadb',
    '/usr/sbin/mariadbd',
    'first-host: a\n',
    '[mysqld]\ndatadir = HERE/etc\nmax_conections_ = 9\n',
    /main:3: max_conections_ is unknown|rejects its configuration/,
  ],
] as const;

for (const [agent, program, more, text, cause] of SERVERS) {
  const test = skipIfMissing(anyTest, missingRoot(), missingProgram(program, `${agent}-server`));

  test(`${agent} stays with koi if it would not start again`, (t) => {
    const settings = `agent: ${agent}\n${more}password-file: HERE/password\nconfiguration: HERE/etc/main\n`;
    const files = new DatabaseFiles(t, agent === 'redis' ? 'redis' : 'mysql', settings);
    const handover = { service: 'db', primary: 'z', address: '', epoch: 1, hosts: [] };
    const request = { step: 'check', handovers: [{ ...handover, keepsStandbys: true }] };
    const { err } = files
      .lay({ main: text })
      .host.setup(['hand-back-step', JSON.stringify(request)]);
    t.regex(err, cause);
  });
}
