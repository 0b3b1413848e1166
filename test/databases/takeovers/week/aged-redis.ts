// An aged Redis, and its ordinary work.
import { appendFileSync, readFileSync } from 'node:fs';
import { PLAIN_PASSWORD } from '../../common/redis.ts';
import { TRIED_REDIS } from '../databases/tried-redis.ts';
import {
  ACCOUNT_COUNT,
  type AgedDatabase,
  type AgedSite,
  CLERK,
  numbered,
  outputOf,
} from './aged-site.ts';

const RIGHTS = `on >${PLAIN_PASSWORD} ~* +@all -@admin`;

/** The writer's keys stay alone in the first database. */
const SELECT = 'select 1';

/** Calls a command for each `n` up to `count`. A session splits statements at blanks, so the script has tabs. */
function forEach(count: number, call: string): string {
  return `eval ${`for n = 1, ${count} do redis.call(${call}) end`.replaceAll(' ', '\t')} 0`;
}

async function untilSaved(site: AgedSite, host: string): Promise<void> {
  const busy = /(bgsave_in_progress|rewrite_in_progress|rewrite_scheduled):1/;
  await site.koi.untilTrue(
    `${host} has saved`,
    async () => !busy.test(await site.ask(host, 'info persistence')),
  );
}

const JOBS: AgedDatabase['jobs'] = {
  migration: ({ site, primary, tag }) =>
    site.work(primary, SELECT, forEach(10_000, `'hset', 'customer:' .. n, 'version', ${tag}`)),
  batch: ({ site, primary }) =>
    site.work(
      primary,
      SELECT,
      forEach(10_000, "'set', 'cache:' .. n, n, 'px', 100 + n % 500"),
      'multi',
      'zunionstore staging 1 sales',
      'rename staging ranking',
      'exec',
    ),
  // Redis does not replicate accounts. In this order, no replica ever lacks one.
  async accounts({ site, primary, tag }) {
    const hosts = [...site.koi.others(primary), primary];
    for (const host of hosts) await site.ask(host, `acl setuser guest${tag} ${RIGHTS}`);
    await site.askAs(`guest${tag}`, primary, SELECT, 'incr visits');
    for (const host of hosts.toReversed()) await site.ask(host, `acl deluser guest${tag}`);
  },
  async housekeeping({ site }) {
    for (const host of site.members)
      for (const command of ['bgsave', 'bgrewriteaof']) {
        await untilSaved(site, host);
        await site.ask(host, command);
      }
  },
  report: ({ site, standby }) =>
    site.work(standby, SELECT, 'keys customer:*', forEach(50, "'zrange', 'sales', 0, -1")),
  async reload({ site, tag }) {
    for (const host of site.members) {
      const setting = `slowlog-max-len ${128 + tag}`;
      appendFileSync(`${site.pathOf(host)}.conf`, `${setting}\n`);
      await site.ask(host, `config set ${setting}`);
    }
  },
};

export const AGED_REDIS: AgedDatabase = {
  access: TRIED_REDIS,
  ping: 'ping',
  readOnly: /^READONLY/,
  // The server closes the connection at once, so the client may fail to send its login.
  tooMany: /max number of clients|EPIPE|ECONNRESET/,
  load: [SELECT, forEach(8_000, "'set', 'import:' .. n, string.rep('x', 1000)")],
  commit: 'wait 1 0',
  jobs: JOBS,
  furnish(folder) {
    TRIED_REDIS.furnish(folder);
    const users = [CLERK, ...numbered(ACCOUNT_COUNT, (n) => `user${n}`)].map(
      (name) => `user ${name} ${RIGHTS}\n`,
    );
    appendFileSync(
      `${folder}.conf`,
      `maxclients 150\nenable-debug-command local\n${users.join('')}`,
    );
  },
  async age(site, primary) {
    const calls = [
      "'hset', 'customer:' .. n, 'name', n",
      "'zadd', 'sales', n % 97, n",
      "'xadd', 'trail', '*', 'sale', n",
      "'set', 'session:' .. n, n, 'ex', 604800",
    ];
    await site.work(primary, SELECT, ...calls.map((call) => forEach(10_000, call)));
  },
  // Redis rewrites its append-only file at 64 MB.
  async fillLogs(site, primary) {
    await site.work(
      primary,
      SELECT,
      ...numbered(10, () => forEach(5_000, "'set', 'page', string.rep('x', 1000)")),
    );
  },
  // Redis removes the last expired keys slowly, and its digest has them until then. A look removes them at once.
  async quiesce(site, primary) {
    await site.work(primary, SELECT, forEach(10_000, "'exists', 'cache:' .. n"));
  },
  copyMark: (site, host) =>
    readFileSync(site.pathOf(host, 'log'), 'utf8').split('Full resync from master').length,
  async dump(site, host) {
    await outputOf(
      'redis-cli',
      '-s',
      site.pathOf(host, 'socket'),
      '--rdb',
      site.pathOf(host, 'backup'),
    );
    // The order of the keys in that file differs between servers.
    const digest = await site.ask(host, 'debug digest');
    return [digest, ...(await site.ask(host, 'acl list')).split(',')].join('\n');
  },
};
