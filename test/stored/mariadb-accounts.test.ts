// Tests that koi recognises the standbys' accounts that a release has created in MariaDB. The reader is an SQL
// condition, so a server in bootstrap mode evaluates it.
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { userInfo } from 'node:os';
import { missingProgram } from '@koi/lib/base/needs.fixture';
import { MARIADB } from '../../services/agent/src/mysql/server/dialect.ts';
import { testFormat } from './fixtures.ts';

const SERVER = '/usr/sbin/mariadbd';

testFormat(
  'mariadb-accounts',
  {
    c33d94e(t, fixture) {
      const data = fixture.path('data');
      mkdirSync(data);
      const statements = [
        'create database mysql',
        'create table mysql.global_priv (host char(255), user char(128), priv longtext) engine = Aria',
        `load data infile '${fixture.path('global_priv.tsv')}' into table mysql.global_priv`,
        `select user from mysql.global_priv where ${MARIADB.standbyAccountOptions} order by user
          into outfile '${fixture.path('found')}'`,
      ];
      const options = [
        '--no-defaults',
        '--bootstrap',
        '--skip-innodb',
        '--default-storage-engine=Aria',
      ];
      execFileSync(SERVER, [...options, `--datadir=${data}`, `--user=${userInfo().username}`], {
        input: statements.map((statement) => `${statement};\n`).join(''),
        stdio: 'pipe',
      });
      t.is(fixture.text('found'), 'koi-a\nkoi-c\n');
    },
  },
  missingProgram(SERVER, 'mariadb-server'),
);
