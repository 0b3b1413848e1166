// The hidden commands of copy-config on real files, which the programs of MariaDB, MySQL, Redis and PgBouncer check.
import { execFileSync } from 'node:child_process';
import { chmodSync, statSync } from 'node:fs';
import { missingProgram, missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { MYSQL_PROGRAMS } from '../../../databases/mysql-family/server-kind.ts';
import { DatabaseFiles } from './database-files.ts';

function having(program: string, debianPackage?: string) {
  return skipIfMissing(test.serial, missingRoot(), missingProgram(program, debianPackage));
}

/** The primary's files have the comment #more. */
function refuses(
  t: ExecutionContext,
  files: DatabaseFiles,
  cases: readonly (readonly [string, RegExp])[],
) {
  const before = files.host.read('etc');
  for (const [text, reason] of cases) {
    const { err } = files.takeWith('#more', text);
    t.regex(err, reason);
    t.notRegex(err, /hunter2/);
  }
  t.deepEqual(files.host.read('etc'), before);
}

const MY_CNF = '[mysqld]\ndatadir = HERE/etc/data\n!includedir HERE/etc/conf.d/\n';

function mysqlFiles(t: ExecutionContext, owner: string, agent: string): DatabaseFiles {
  const settings = 'first-host: a\npassword-file: HERE/password\nconfiguration: HERE/etc/my.cnf\n';
  return new DatabaseFiles(t, owner, `agent: ${agent}\n${settings}`);
}

having('/usr/sbin/mariadbd', 'mariadb-server')(
  "MariaDB's files stay root's, and MariaDB checks them",
  (t) => {
    const files = mysqlFiles(t, 'root', 'mariadb');
    const primary = {
      'my.cnf': MY_CNF,
      'conf.d/a.cnf': '[mariadb]\nserver_id = 1\nmax_connections = 500\n#more\n',
      'conf.d/b.cnf': '[client]\npassword = hunter2\n',
    };
    const standby = { 'my.cnf': MY_CNF, 'conf.d/a.cnf': '[mariadb]\nserver_id = 2\n' };
    execFileSync('chgrp', ['mysql', files.lay(primary).pathOf('conf.d/b.cnf')]);
    chmodSync(files.pathOf('conf.d/b.cnf'), 0o640);
    const { gid } = statSync(files.pathOf('conf.d/b.cnf'));
    refuses(t, files.pack().lay(standby), [
      ['max_conections_ = hunter2', /HERE\/etc\/conf.d\/a.cnf:4: max_conections_ is unknown/],
      ['innodb_flush_method = hunter2', /a.cnf:4: the value of innodb_flush_method is invalid/],
      ['plugin_load_add = absent', /absent\.so/],
      ['replicate_do_db = shop', /would not receive all changes/],
    ]);
    t.is(files.take().err, '');
    t.regex(files.textOf('conf.d/a.cnf'), /server_id = 2\nmax_connections = 500/);
    t.like(statSync(files.pathOf('conf.d/b.cnf')), { uid: 0, gid, mode: 0o100640 });

    // A1: what mysql can write on the primary never gets into a file of root.
    execFileSync('chown', ['mysql', files.lay(primary).pathOf('conf.d/a.cnf')]);
    t.regex(files.pack().lay(standby).take().err, /mysql cannot write HERE\/etc\/conf.d\/a.cnf/);
  },
);

const withMysql = having(`${MYSQL_PROGRAMS}/mysqld`, 'mysql-server');

/** A server that reads HERE/etc/my.cnf by default. `edit`: what sed does to its help. */
function withDefaultFile(t: ExecutionContext, edit: string): DatabaseFiles {
  const settings = 'first-host: a\npassword-file: HERE/password\nprograms: HERE/etc\n';
  const files = new DatabaseFiles(t, 'root', `agent: mysql\n${settings}`);
  const mysqld = `#!/bin/sh
case $1 in --defaults-file=*) exec ${MYSQL_PROGRAMS}/mysqld "$@"; esac
${MYSQL_PROGRAMS}/mysqld --defaults-file=HERE/etc/my.cnf "$@" | sed '${edit}'`;
  files.lay({ mysqld, 'my.cnf': MY_CNF, 'conf.d/a.cnf': '[mysqld]\nevent_scheduler = ON\n' });
  chmodSync(files.pathOf('mysqld'), 0o755);
  return files;
}

const naming = (file: string) => `/^Default options are read/{n;s|.*|HERE/etc/${file}|}`;

withMysql('the default files are found in a help as long as that of MariaDB 11.8', (t) => {
  const files = withDefaultFile(t, `${naming('my.cnf')};/^  --/p`);
  t.is(files.pack().add({ 'conf.d/a.cnf': '' }).take().err, '');
  t.regex(files.textOf('conf.d/a.cnf'), /event_scheduler = ON/);
});

withMysql('a program that names no default files is refused', (t) => {
  const files = withDefaultFile(t, '/^Default options are read/d');
  t.throws(() => files.pack(), {
    message: /lists no configuration files.*`configuration` setting/,
  });
});

withMysql('a primary without files is no copy, and the standby keeps its own', (t) => {
  const files = withDefaultFile(t, naming('other.cnf')).pack().add({ 'other.cnf': MY_CNF });
  t.regex(files.take().err, /found no configuration file on the primary/);
  t.regex(files.take('--new').out, /^keeps its own configuration, since koi found no/);
  t.is(files.textOf('other.cnf'), MY_CNF);
});

withMysql('MySQL checks its files, and what SET PERSIST has stored', (t) => {
  const files = mysqlFiles(t, 'mysql', `mysql\nprograms: ${MYSQL_PROGRAMS}`);
  const standby = { 'my.cnf': MY_CNF, 'conf.d/.keep': '', 'data/mysql/.keep': '' };
  const stored = '{"Version":2,"mysql_dynamic_variables":{"sql_mode":{"Value":"#more"}}}';
  const own = '[mysqld]\nrpl_semi_sync_source_timeout = 5\n';
  files.lay({ ...standby, 'conf.d/a.cnf': own, 'data/mysqld-auto.cnf': stored });
  refuses(t, files.pack().lay(standby), [
    ['hunter2', /mysqld-auto.cnf:1: the value of sql_mode is invalid/],
  ]);
  t.is(files.takeWith('#more', 'ANSI').err, '');
  t.is(files.textOf('data/mysqld-auto.cnf'), stored.replace('#more', 'ANSI'));
});

having('redis-server')('Redis checks its files and its users', (t) => {
  const service =
    'agent: redis\npassword-file: HERE/password\nconfiguration: HERE/etc/redis.conf\n';
  const files = new DatabaseFiles(t, 'redis', service);
  files.lay({
    'redis.conf': 'dir /a\ninclude HERE/etc/conf.d/*\naclfile HERE/etc/users.acl\n',
    'conf.d/memory': 'maxmemory 1gb\n#more\n',
    'users.acl': 'user shop on >hunter2 +@read ~*\n',
  });
  refuses(t, files.pack().lay({ 'redis.conf': 'dir HERE/etc\n' }), [
    ['requirepas hunter2', /HERE\/etc\/conf.d\/memory:2: Redis rejects this line/],
    ['loadmodule /absent.so', /absent\.so/],
    ['user bob on >hunter2', /fails to start/],
  ]);
  t.is(files.take().err, '');
  t.regex(files.textOf('redis.conf'), /^dir HERE\/etc\ninclude /);
  t.regex(files.textOf('users.acl'), />hunter2/);
});

having('/usr/sbin/pgbouncer', 'pgbouncer')(
  "PgBouncer's files stay those of postgres in root's directory",
  (t) => {
    const files = new DatabaseFiles(
      t,
      'postgres',
      'agent: pgbouncer\nconfiguration: HERE/etc/pool.ini\n',
    );
    const settings = '[pgbouncer]\nauth_file = HERE/etc/users\n';
    files
      .lay({ 'pool.ini': `[databases]\n* =\n${settings}#more\n`, users: '"shop" "hunter2"\n' })
      .pack();
    execFileSync('chown', ['root', files.lay({ 'pool.ini': settings, users: '' }).pathOf('')]);
    refuses(t, files, [['pool_mode = absent', /HERE\/etc\/pool.ini:5/]]);
    t.is(files.take().err, '');
    t.is(files.textOf('users'), '"shop" "hunter2"\n');
    t.not(statSync(files.pathOf('users')).uid, 0);
  },
);
