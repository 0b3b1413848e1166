// Records the console of a PgBouncer, for services/agent/src/pgbouncer/console.test.ts. It needs root.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from '@koi/lib/base/until.fixture';
import { Client } from 'pg';
import { Recorder } from '../../../services/agent/src/io/recorded-answers.fixture.ts';
import type { PoolerConsole } from '../../../services/agent/src/pgbouncer/console.ts';
import {
  consoleWith,
  POOLER_ANSWERS,
  recordedIni,
} from '../../../services/agent/src/pgbouncer/observed-pooler.fixture.ts';
import { BIN } from '../postgresql/postgres-files.ts';

const directory = mkdtempSync(join(tmpdir(), 'koi-recorder-'));
const idOf = (flag: string) => Number(execFileSync('id', [flag, 'postgres']));
const asPostgres = { uid: idOf('-u'), gid: idOf('-g'), cwd: '/', stdio: 'ignore' } as const;
const ini = recordedIni(directory);
const recorder = new Recorder({ directory });
const direct = consoleWith({ to: (_server, _question, ask) => ask() }, ini);
const processes: ChildProcess[] = [];

async function start(): Promise<void> {
  const [data, file] = [join(directory, 'data'), join(directory, 'pgbouncer.ini')];
  chownSync(directory, asPostgres.uid, asPostgres.gid);
  execFileSync(join(BIN, 'initdb'), ['--no-sync', '-Atrust', '-Uapp', data], asPostgres);
  const options = ['-D', data, '-k', directory, '-clisten_addresses='];
  processes.push(spawn(join(BIN, 'postgres'), options, asPostgres));
  writeFileSync(join(directory, 'users'), '"app" ""\n"pgbouncer" ""\n');
  const lines = ini.pointedAt(directory).map(({ text }) => `${text}\n`);
  writeFileSync(file, lines.join(''));
  await until(() => connect('postgres', 5432).then(Boolean, () => false));
  processes.push(spawn('pgbouncer', [file], asPostgres));
  await until(() => existsSync(join(directory, `.s.PGSQL.${ini.port}`)));
}

async function connect(database: string, port = ini.port): Promise<Client> {
  const client = new Client({ host: directory, port, user: 'app', database });
  // Its server is stopped at the end.
  client.on('error', () => {});
  await client.connect();
  return client;
}

function record(scene: string, ask: (poolerConsole: PoolerConsole) => Promise<unknown>) {
  return recorder.scene(scene, async (answers) => {
    const poolerConsole = consoleWith(answers, ini);
    await ask(poolerConsole).finally(() => poolerConsole.close());
  });
}

async function recordAll(): Promise<void> {
  await record('nothing is paused', async (poolerConsole) => {
    await poolerConsole.databases();
    await poolerConsole.fixedSettings();
    for (const database of [undefined, 'shop', 'gone']) await poolerConsole.resume(database);
    await Promise.allSettled([poolerConsole.send('KILL', 'gone')]);
  });
  const shop = await connect('shop');
  await shop.query('begin');
  await (await connect('other')).query('begin');
  await (await connect('reports')).query('select 1');
  await record('clients work', (poolerConsole) => poolerConsole.pools());
  await shop.query('commit');
  await direct.send('PAUSE', 'shop');
  const held = shop.query('select 1');
  await until(async () => (await direct.poolsOf(ini)).some((one) => one.waiting));
  await record('a client is held', (poolerConsole) => poolerConsole.pools());
  await direct.resume('shop');
  await held;
}

try {
  await start();
  await recordAll();
  recorder.save(POOLER_ANSWERS);
} finally {
  direct.close();
  for (const child of processes.toReversed()) if (child.kill('SIGQUIT')) await once(child, 'exit');
  rmSync(directory, { recursive: true });
}
