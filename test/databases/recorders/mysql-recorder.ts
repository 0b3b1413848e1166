// Records the answers of MariaDB and MySQL for observer.test.ts. In each scene a is the primary.
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { textOf } from '../../../services/agent/src/io/owned-files.ts';
import { type Answers, Recorder } from '../../../services/agent/src/io/recorded-answers.fixture.ts';
import { FLAG_FILES } from '../../../services/agent/src/mysql/core/mysql-flags.ts';
import {
  observerOf,
  type RealHosts,
} from '../../../services/agent/src/mysql/observed-host.fixture.ts';
import * as dialects from '../../../services/agent/src/mysql/server/dialect.ts';
import { connectDriver, type Driver } from '../../../services/agent/src/mysql/server/driver.ts';
import { HOSTS, type Host } from '../../programs/agents/replicated-trial.ts';
import { PASSWORD } from '../mysql-family/mysql-files.ts';
import { MysqlTrial } from '../mysql-family/mysql-trial.ts';
import { MARIADB, MYSQL, type ServerKind } from '../mysql-family/server-kind.ts';

/** The columns with hashes of passwords. */
const SECRETS = ['secret', 'authentication_string', 'Priv'];

/** Enough for the work in the background, and for the questions after a standstill of a second. */
const LOOKS = 5;
const LOOK_EVERY = 400;

const STANDBYS = ['b', 'c'] as const;

const SLEEPER = "select id from information_schema.processlist where info like 'do sl%'";

/** The servers rest during a scene. So the first answer stands for all, and the order of questions does not matter. */
function firstAnswers(answers: Answers): Answers {
  const asked = new Set<string>();
  return {
    to(server, question, askServer) {
      const isFirst = !asked.has(`${server} ${question}`);
      asked.add(`${server} ${question}`);
      return isFirst ? answers.to(server, question, askServer) : askServer();
    },
  };
}

/** This process is outside the hosts' network, so it reaches each server by its socket. */
function realHostsOf(trial: MysqlTrial, opened: Driver[]): RealHosts {
  const { folder } = trial.files;
  return {
    setupOf(name) {
      const host = HOSTS.find((one) => one === name) ?? 'a';
      const flags = Object.values(FLAG_FILES).flatMap((file) => {
        const text = textOf(`${trial.recordOf(host)}.agent/${file.name}`);
        return text === undefined ? [] : [[file.name, text] as const];
      });
      return {
        members: HOSTS.map((one) => ({ name: one, address: trial.network.addressOf(one) })),
        epoch: trial.epoch,
        value: trial.value,
        role: readFileSync(join(folder, host, 'data/koi.role'), 'utf8'),
        flags: Object.fromEntries(flags),
      };
    },
    async connectTo(host) {
      const socketPath = join(folder, host, 'socket');
      const driver = await connectDriver({ socketPath, user: 'koi', password: PASSWORD });
      opened.push(driver);
      return driver;
    },
  };
}

class Stage {
  readonly trial: MysqlTrial;
  readonly recorder: Recorder;

  constructor(trial: MysqlTrial) {
    this.trial = trial;
    this.recorder = new Recorder({ folder: trial.files.folder }, SECRETS);
  }

  async record(name: string, ...hosts: readonly ('a' | 'b')[]): Promise<void> {
    const dialect = this.trial.files.kind === MARIADB ? dialects.MARIADB : dialects.MYSQL;
    const folder = mkdtempSync(join(tmpdir(), 'koi-observed-'));
    const opened: Driver[] = [];
    const real = realHostsOf(this.trial, opened);
    await this.recorder.scene(name, async (all) => {
      const answers = firstAnswers(all);
      for (const host of hosts) {
        const observer = await observerOf({ dialect, host, folder, answers, real });
        for (let look = 0; look < LOOKS; look += 1) {
          await observer.observe(5_000, true);
          await sleep(LOOK_EVERY);
        }
      }
    });
    for (const driver of opened) driver.close();
    rmSync(folder, { recursive: true });
    process.stdout.write(`${dialect.name}: ${name}\n`);
  }

  /** Runs `meanwhile` while a client that has sent these statements stays connected. */
  async during(host: Host, statements: string, meanwhile: () => Promise<void>): Promise<void> {
    const { trial } = this;
    const [command = '', ...words] = trial.files.clientOf(host, `${statements}; do sleep(29)`);
    spawn(command, words, { stdio: 'ignore' });
    await trial.untilAnswer(host, SLEEPER, /^\d+$/);
    await meanwhile();
    trial.sql(host, `kill ${trial.sql(host, SLEEPER)}`);
    await trial.untilAnswer(host, SLEEPER, '');
  }
}

async function recordSettings(stage: Stage): Promise<void> {
  const { trial } = stage;
  await stage.record('healthy', 'a', 'b');
  trial.sql('b', 'set global max_allowed_packet = 1048576, global sync_binlog = 0');
  await stage.record('settings changed', 'b');
  trial.sql('b', 'set global max_allowed_packet = default, global sync_binlog = 1');

  // No status runs, so koi has not noted this event yet.
  trial.sql('a', 'create event shop.daily on schedule at now() + interval 1 day do do 1');
  for (const host of STANDBYS) await trial.untilAnswer(host, 'show events in shop', /daily/);
  const { accountTable } = trial.files.kind === MARIADB ? dialects.MARIADB : dialects.MYSQL;
  await stage.during('a', `lock tables ${accountTable} write`, () =>
    stage.record('accounts locked', 'a'),
  );
  trial.sql('a', 'drop event shop.daily');
}

async function recordMariadb(stage: Stage): Promise<void> {
  const { trial } = stage;
  const job = 'set binlog_format = mixed; create temporary table shop.sum (number int)';
  await stage.during('a', job, async () => {
    await trial.untilAnswer('b', "show global status like 'slave_open_temp_tables'", /\t1$/);
    await stage.record('temporary table', 'b');
  });
}

async function recordMysql(stage: Stage): Promise<void> {
  stage.trial.sql('b', 'set global offline_mode = 1');
  await stage.record('offline', 'b');
  stage.trial.sql('b', 'set global offline_mode = 0');
}

async function recordReplication(stage: Stage): Promise<void> {
  const { trial } = stage;
  const { replica } = trial.files.kind;
  await trial.untilSettled();
  trial.run('b', 'status', { KOI_SEAL: '1' });
  await stage.record('sealed', 'b');
  await trial.untilSettled();

  trial.sql('b', `stop ${replica} sql_thread`);
  trial.write('a', 'received');
  await trial.until('b has the row', () => hasRow(trial, 'received'), []);
  await stage.record('SQL thread stopped', 'b');
  trial.sql('b', `start ${replica} sql_thread`);
  await trial.untilSettled();

  trial.sql('a', 'set sql_log_bin = 0; create user lonely');
  trial.sql('a', 'drop user lonely');
  for (const host of STANDBYS) await trial.untilAnswer(host, `show ${replica} status`, /\t1396\t/);
  await stage.record('broken', 'a', 'b');
}

function hasRow(trial: MysqlTrial, row: string): boolean {
  return readFileSync(trial.lastRelayLog('b'), 'latin1').includes(row);
}

async function record(kind: ServerKind): Promise<void> {
  if (kind.missing !== undefined) throw new Error(`this machine lacks ${kind.missing}`);
  const trial = await MysqlTrial.open(kind);
  try {
    await trial.settle();
    const stage = new Stage(trial);
    await recordSettings(stage);
    await (kind === MARIADB ? recordMariadb(stage) : recordMysql(stage));
    await recordReplication(stage);
    const file = `../../../services/agent/src/mysql/${kind.agent}.answers.json`;
    stage.recorder.save(new URL(file, import.meta.url));
  } finally {
    trial.close();
  }
}

for (const kind of [MARIADB, MYSQL]) await record(kind);
