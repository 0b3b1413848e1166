// Redis in the run, and how its conditions are brought about.
import { execFileSync } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { PLAIN_PASSWORD, redis } from '../../common/redis.ts';
import type { REDIS_CONDITIONS } from '../plan/condition-list.ts';
import type { Begin } from '../site/condition-scene.ts';
import type { Session } from '../site/server-access.ts';
import { changed, FULL_DISKS, held, type TriedDatabase } from './tried-database.ts';

/** The application has an account of its own. */
const SETTINGS =
  `{ username: 'shop', connectTimeout: 2000, socketTimeout: 3000, retryStrategy: () => 50,
  maxRetriesPerRequest: 0 }`.replaceAll(/\s+/g, ' ');

/** The child that this command forks takes 10 s to write the keys. */
function slowChild(command: string): Begin {
  return async ({ site }, hosts) => {
    for (const host of hosts) {
      const microseconds = Math.ceil(10e6 / Number(await site.ask(host, 'dbsize')));
      const delay = 'config set rdb-key-save-delay';
      await site.ask(host, `${delay} ${microseconds}`, command, `${delay} 0`);
    }
  };
}

const CONDITIONS: Readonly<Record<keyof typeof REDIS_CONDITIONS, Begin>> = {
  'long-transaction': held('watch job', 'multi', 'set job 1'),
  'blocked-client': (scene) => scene.begin(scene.primary, 'BLPOP nothing 600'),
  backup: slowChild('bgsave schedule'),
  'slow-rewrite': slowChild('bgrewriteaof'),
  'other-slowlog': changed('config set slowlog-max-len 64', 'config set slowlog-max-len 128'),
  'no-account': changed('acl setuser shop off', 'acl setuser shop on'),
  // A replica ignores the limit.
  'low-memory-limit': changed('config set maxmemory 100kb', 'config set maxmemory 0'),
  'paused-writes': changed('client pause 120000 write', 'client unpause'),
  ...FULL_DISKS,
};

async function connect(folder: string, username = 'default'): Promise<Session> {
  const login = { path: join(folder, 'socket'), username, password: PLAIN_PASSWORD };
  const client = new Redis({ ...login, lazyConnect: true, retryStrategy: () => null });
  // Only the event has the server's reason for a refusal.
  await new Promise((resolve, reject) =>
    client.on('error', reject).connect().then(resolve, reject),
  );
  return {
    async ask(statement) {
      const [command = '', ...words] = statement.split(' ');
      return `${await client.call(command, ...words)}`;
    },
    close: () => client.disconnect(),
  };
}

export const TRIED_REDIS: TriedDatabase = {
  database: redis(PLAIN_PASSWORD),
  driver: { name: 'ioredis', settings: [SETTINGS] },
  idFile: 'pid',
  conditions: CONDITIONS,
  furnish(folder) {
    execFileSync('install', ['-d', '-o', 'redis', join(folder, 'data')]);
    const places = { dir: 'data', unixsocket: 'socket', pidfile: 'pid' };
    const lines = Object.entries(places).map(
      ([setting, name]) => `${setting} ${join(folder, name)}\n`,
    );
    appendFileSync(`${folder}.conf`, `${lines.join('')}user shop on >secret ~* +@all -@admin\n`);
    return ['data'];
  },
  connect,
};
