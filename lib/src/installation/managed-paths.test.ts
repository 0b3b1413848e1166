// Tests which paths count as a service's own, for each agent.
import { dirname } from 'node:path';
import test from 'ava';
import { type Disk, NO_DISK } from '../services/server-files.ts';
import { variableOf } from '../settings/setting.ts';
import { managedPaths } from './managed-paths.ts';

type Texts = Readonly<Record<string, string>>;

const CASES: readonly (readonly [agent: string, settings: Texts, files: Texts, paths: string])[] = [
  ['files', { directory: '/srv/a\n/srv/b/' }, {}, '/srv/a /srv/b'],
  ['drbd', { directory: '/srv/mail' }, {}, '/srv/mail'],
  ['systemd-unit', { unit: 'shop.service\nsrv-my\\x2ddisk.mount' }, {}, '/srv/my-disk'],
  [
    'ocf',
    { 'resource-agent': 'heartbeat/Filesystem', parameters: 'directory=/srv/disk' },
    {},
    '/srv/disk',
  ],
  [
    'postgresql',
    { cluster: '17/main' },
    {
      '/etc/debian_version': '13',
      '/etc/postgresql/17/main/postgresql.conf':
        "data_directory = '/srv/pg'\ninclude_dir '/opt/pg.d'",
      '/opt/pg.d/own.conf': "hba_file = '/opt/hba'\n# include '/opt/unused'",
      '/srv/pg/pg_tblspc/7': '',
    },
    '/etc/postgresql /srv/pg /srv/pg/pg_wal /srv/pg/pg_tblspc/7 /opt/pg.d /opt/hba !/opt/unused',
  ],
  [
    'mariadb',
    { configuration: '/opt/my.cnf' },
    {
      '/opt/my.cnf':
        '[mysqld]\ndatadir=/opt/db\nlog-bin=/opt/logs/bin\nrelay_log=/srv/relay\n!include /opt/own',
    },
    '/etc/mysql /opt/my.cnf /opt/db /opt/logs /opt/own !/srv',
  ],
  [
    'redis',
    { configuration: '/opt/redis.conf', program: 'redis-server' },
    { '/opt/redis.conf': 'include /opt/redis.d/*.conf', '/opt/redis.d/own.conf': 'dir /opt/shop' },
    '/opt/redis.conf /opt/redis.d /opt/shop/dump.rdb /opt/shop/appendonlydir !/opt/shop',
  ],
  [
    'pgbouncer',
    { configuration: '/opt/pool.ini' },
    { '/opt/pool.ini': 'auth_file = /opt/users' },
    '/opt/pool.ini /opt/users',
  ],
  ['command', { command: '/opt/shop/run', directory: '/opt/shop' }, {}, '!/opt/shop'],
];

for (const [agent, written, files, paths] of CASES)
  test(`K6: the paths that a service with the agent ${agent} manages`, async (t) => {
    const disk: Disk = {
      ...NO_DISK,
      text: async (file) => files[file] ?? '',
      names: async (directory) =>
        Object.keys(files).flatMap((file) =>
          dirname(file) === directory ? file.slice(directory.length + 1) : [],
        ),
    };
    const variables = Object.fromEntries(
      Object.entries(written).map(([name, text]) => [variableOf({ name }), text]),
    );
    const settings = { agent: `/agents/${agent}`, shared: [], variables };
    const place = { kind: 'directory', directory: '/services/one', settings } as const;
    const found = await managedPaths([{ name: 'one', place }], disk);
    for (const path of paths.split(' '))
      t.is(found.includes(path.replace('!', '')), !path.startsWith('!'), path);
  });
