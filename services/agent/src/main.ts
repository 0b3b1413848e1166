// koi-agent DATABASE DIRECTORY USER: the resident agent of one database service. agents/NAME/resident starts it.
import { existsSync, statSync, writeSync } from 'node:fs';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Decisions } from './core/decisions.ts';
import type { CallMemory } from './core/facts/call-memory.ts';
import type { AnyStep } from './core/facts/move.ts';
import { DRBD_DECISIONS } from './drbd/core/decisions.ts';
import { FILES_DECISIONS } from './files/core/decisions.ts';
import { CallServer } from './io/call-server.ts';
import type { Agent, Database } from './io/database.ts';
import { prepareUser } from './io/own-user.ts';
import { Resident } from './io/resident.ts';
import { MYSQL_DECISIONS } from './mysql/core/decisions.ts';
import { POOLER_DECISIONS } from './pgbouncer/core/decisions.ts';
import { POSTGRES_DECISIONS } from './postgresql/core/decisions.ts';
import { REDIS_DECISIONS } from './redis/core/decisions.ts';

const EXIT_USAGE = 64;

const [, program = '', name = '', directory = '', user = ''] = process.argv;

/**
 * The entry points, by the program's first argument. Each imports its code only when it is chosen, so that an agent
 * runs no other driver's code.
 */
const DATABASES: Readonly<Record<string, () => Promise<void>>> = {
  postgresql: async () =>
    serve(POSTGRES_DECISIONS, (await import('./postgresql/database.ts')).Postgres),
  mariadb: async () => serve(MYSQL_DECISIONS, (await import('./mysql/database.ts')).Mariadb),
  mysql: async () => serve(MYSQL_DECISIONS, (await import('./mysql/database.ts')).Mysql),
  pgbouncer: async () =>
    serve(POOLER_DECISIONS, (await import('./pgbouncer/database.ts')).PgBouncer),
  redis: async () => serve(REDIS_DECISIONS, (await import('./redis/database.ts')).Redis),
  files: async () => serve(FILES_DECISIONS, (await import('./files/database.ts')).Files),
  drbd: async () => serve(DRBD_DECISIONS, (await import('./drbd/database.ts')).Drbd),
  // One step of a major upgrade. koi-setup starts this process, and waits for its end.
  'postgresql-upgrade': async () => {
    const { answerRequest } = await import('./postgresql/upgrade/upgrade-request.ts');
    const giveUpRoot = prepareUser(user);
    giveUpRoot();
    await answerRequest(directory);
  },
  // One step of a hand-back, likewise.
  release: async () => {
    const { answerReleaseRequest } = await import('./release/released-server.ts');
    const mysql = async () => (await import('./mysql/release.ts')).MysqlRelease;
    const giveUpRoot = prepareUser(user);
    giveUpRoot();
    await answerReleaseRequest({
      postgresql: async () => (await import('./postgresql/release.ts')).PostgresRelease,
      mariadb: mysql,
      mysql,
      redis: async () => (await import('./redis/release.ts')).RedisRelease,
      pgbouncer: async () => (await import('./pgbouncer/release.ts')).PoolerRelease,
    });
  },
  // One step of the copy of a configuration, likewise.
  configuration: async () => {
    const { answerCopyRequest } = await import('./configuration/copy-request.ts');
    const { findMysql } = await import('./mysql/configured-server.ts');
    const finders = {
      postgresql: (await import('./postgresql/configured-server.ts')).findPostgres,
      mariadb: findMysql,
      mysql: findMysql,
      redis: (await import('./redis/configured-server.ts')).findRedis,
      pgbouncer: (await import('./pgbouncer/configured-server.ts')).findPooler,
    };
    const giveUpRoot = prepareUser(user);
    giveUpRoot();
    await answerCopyRequest((request) => finders[request.service.agent](request));
  },
  // One step of `rebuild-standby`, likewise.
  rebuild: async () => {
    const { answerRebuildRequest } = await import('./io/rebuild-request.ts');
    const { findMysqlData } = await import('./mysql/rebuild.ts');
    const finders = {
      postgresql: (await import('./postgresql/rebuild.ts')).findPostgresData,
      mariadb: findMysqlData,
      mysql: findMysqlData,
      redis: (await import('./redis/rebuild.ts')).findRedisData,
      pgbouncer: () => Promise.reject(new Error('a pooler has no data')),
    };
    const giveUpRoot = prepareUser(user);
    giveUpRoot();
    await answerRebuildRequest((request) => finders[request.service.agent](request));
  },
  // One question or step of `add-service`, likewise.
  inventory: async () => {
    const { InventoryRequest } = await import('@koi/lib/services/inventory-request');
    const { answerSetup } = await import('./io/setup-request.ts');
    const mysql = await import('./mysql/inventory.ts');
    const inventories = {
      postgresql: await import('./postgresql/inventory.ts'),
      mariadb: mysql,
      mysql,
      redis: await import('./redis/inventory.ts'),
      pgbouncer: await import('./pgbouncer/inventory.ts'),
    };
    const giveUpRoot = prepareUser(user);
    giveUpRoot();
    await answerSetup(InventoryRequest, (request) =>
      inventories[request.service.agent].answerInventory(request),
    );
  },
};

/** Starts the resident agent of a database: opens its socket, drops root privileges, and answers koi-runner's calls. */
async function serve<Snapshot, Step extends AnyStep, Findings, Memory extends CallMemory>(
  decisions: Decisions<Snapshot, Step, Findings, Memory>,
  Kind: new (agent: Agent, directory: string) => NoInfer<Database<Snapshot, Step, Findings>>,
): Promise<void> {
  const giveUpRoot = prepareUser(user);
  // Only root may enter the socket's directory. No call is read before the next turn of the event loop.
  const link = await CallServer.open(process.env['KOI_SOCKET'] ?? refuseUsage());
  giveUpRoot();
  const own = {
    log: (text: string) => writeSync(1, `${text}\n`),
    // A thread that hangs on a disk would keep an ordinary exit from ending. The programs that this process has
    // started end with it. The server has a session of its own.
    exit: () => process.kill(-process.pid, 'SIGKILL'),
    isUninstalled,
    hasLostDirectory: () => !existsSync(directory),
  };
  new Resident(link, own, decisions, (agent) => new Kind(agent, directory)).run();
}

/** Whether this program's file has been removed. */
function isUninstalled(): boolean {
  try {
    statSync(program);
    return false;
  } catch (error) {
    // The database's user may be unable to enter koi's directories.
    return hasCode(error, 'ENOENT');
  }
}

/** Prints how koi-agent is started, and exits with a usage error. */
function refuseUsage(): never {
  writeSync(
    2,
    "koi-agent is started by an agent's scripts, and is not meant to be run directly: see koi-service(7)\n",
  );
  process.exit(EXIT_USAGE);
}

const run = DATABASES[name];
if (run === undefined || user === '') refuseUsage();
await run();
