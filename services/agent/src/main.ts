// koi-agent DATABASE: the resident agent of one database service. Only the stub in agents/resident starts it.
import { writeSync } from 'node:fs';
import { becomeUser } from './io/own-user.ts';
import { Resident } from './io/resident.ts';
import { PipeLink } from './io/stub-link.ts';
import { Mariadb, Mysql } from './mysql/mysql-family.ts';
import { Postgres } from './postgresql/postgres.ts';

/** By the agent's name: the user of its server, and the database. */
const DATABASES = {
  postgresql: { user: 'postgres', Database: Postgres },
  mariadb: { user: 'mysql', Database: Mariadb },
  mysql: { user: 'mysql', Database: Mysql },
} as const;

const EXIT_USAGE = 64;

const [name, directory] = process.argv.slice(2);
const chosen = Object.entries(DATABASES).find(([known]) => known === name)?.[1];
if (chosen === undefined || directory === undefined) {
  writeSync(2, 'koi-agent is started by the scripts of an agent: see koi-service(7)\n');
  process.exit(EXIT_USAGE);
}
becomeUser(chosen.user);
const own = {
  log: (text: string) => writeSync(1, `${text}\n`),
  // A thread that hangs on a disk would keep an ordinary exit from ending.
  exit: () => process.kill(process.pid, 'SIGKILL'),
};
new Resident(new PipeLink(), own, (agent) => new chosen.Database(agent, directory)).run();
