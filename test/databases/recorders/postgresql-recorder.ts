// Records the scenes of services/agent/src/postgresql/observer.test.ts, with the version of PostgreSQL that
// the tests use. The agents of a trial act only when they are called, so each state lasts while it is recorded.

import { spawn, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import * as v from 'valibot';
import { namesIn, textOf } from '../../../services/agent/src/io/owned-files.ts';
import { Recorder } from '../../../services/agent/src/io/recorded-answers.fixture.ts';
import { within } from '../../../services/agent/src/io/waiting.ts';
import {
  keyOf,
  OUTSIDE,
  type Outside,
  recordingOf,
} from '../../../services/agent/src/postgresql/recorded-host.fixture.ts';
import { openLocal } from '../../../services/agent/src/postgresql/server/local-session.ts';
import { postmasterOf } from '../../../services/agent/src/postgresql/server/postmaster.ts';
import {
  FILES,
  PEER,
  SERVER_STATUS,
  STATE,
  WATCHED_PARAMETERS,
} from '../../../services/agent/src/postgresql/server/questions.ts';
import { connectionsOf } from '../../../services/agent/src/postgresql/server/server-processes.ts';
import type { Session } from '../../../services/agent/src/postgresql/server/session.ts';
import { HOSTS, type Host } from '../../programs/agents/replicated-trial.ts';
import { asPostgres, BIN, VERSION } from '../postgresql/postgres-files.ts';
import { PostgresTrial } from '../postgresql/postgres-trial.ts';

const ANSWER_MAX: Duration = 5_000;

const DATA_FILES = ['PG_VERSION', 'postgresql.auto.conf', 'standby.signal', 'koi.slots'];
const RUN_FILES = ['postgresql.conf', 'follow.conf', 'confirmers.conf', 'settings', 'up'];

const trial = await PostgresTrial.open();
const recorder = new Recorder({
  folder: trial.files.folder,
  ...Object.fromEntries(HOSTS.map((host) => [`run-${host}`, trial.recordOf(host)])),
});

function outsideOf(host: Host): Outside {
  const data = trial.fileOf(host, 'data');
  const wal = namesIn(join(data, 'pg_wal')).map((name) => join(data, 'pg_wal', name));
  const paths = [
    trial.files.passfile,
    `${data}.koi`,
    ...DATA_FILES.map((name) => join(data, name)),
    ...RUN_FILES.map((name) => join(trial.recordOf(host), name)),
    ...wal.filter((path) => path.endsWith('.history')),
  ];
  const segments = wal.filter((path) => /\/[0-9A-F]{24}$/.test(path));
  const target = `host=${trial.fileOf(host, 'sockets')} user=postgres replication=true`;
  return {
    files: Object.fromEntries([
      ...paths.map((path) => [path, textOf(path)]).filter(([, text]) => text !== undefined),
      ...segments.map((path) => [path, '']),
    ]),
    control: asPostgres('env', 'LC_ALL=C', `${BIN}/pg_controldata`, data).replace(/: +/g, ': '),
    isReady: spawnSync(`${BIN}/pg_isready`, ['-q', '-d', target]).status === 0,
    status: postmasterOf(data)?.status ?? null,
  };
}

/** The server admits the user who has opened the socket. */
function openAsPostgres(host: Host): Promise<Session> {
  process.seteuid?.(trial.files.user);
  try {
    return openLocal({
      sockets: trial.fileOf(host, 'sockets'),
      port: 5432,
      version: Number(VERSION),
    });
  } finally {
    process.seteuid?.(0);
  }
}

/** `isSilent`: the servers give koi no answer in this scene. */
function record(name: string, hosts: readonly Host[], isSilent = false): Promise<void> {
  return recorder.scene(name, async (answers) => {
    for (const host of hosts) {
      await answers.to(host, OUTSIDE, async () => outsideOf(host));
      if (postmasterOf(trial.fileOf(host, 'data')) === undefined) continue;
      const opening = openAsPostgres(host);
      const asking = (async () => {
        for (const question of [SERVER_STATUS, FILES, STATE, PEER]) {
          const raw = { ...question, answer: v.unknown() };
          const values = question === FILES || question === STATE ? WATCHED_PARAMETERS : undefined;
          await answers.to(host, keyOf(question), async () => (await opening).ask(raw, values));
        }
        (await opening).close();
      })();
      await within(ANSWER_MAX, asking).catch((error) => {
        if (!isSilent) throw error;
      });
    }
  });
}

async function recordConfigured(name: string, line: string): Promise<void> {
  const undo = trial.configure('b', 'postgresql.conf', line);
  await record(name, ['b']);
  undo();
}

/** Runs one of PostgreSQL's programs on a, until `work` has ended. */
async function withClient(words: readonly string[], work: () => Promise<void>): Promise<void> {
  const user = ['--reuid=postgres', '--regid=postgres', '--init-groups', '--'];
  const [program, ...rest] = [...words, '-h', trial.fileOf('a', 'sockets')];
  const env = { PATH: process.env['PATH'] };
  const client = spawn('setpriv', [...user, `${BIN}/${program}`, ...rest], { cwd: '/', env });
  try {
    await work();
  } finally {
    // Only this signal makes psql cancel its statement.
    client.kill('SIGINT');
  }
}

async function recordSettings(): Promise<void> {
  await recordConfigured('unknown setting', 'wal_keep_segments = 64');
  await recordConfigured('syntax error', "work_mem = '4MB");
  await recordConfigured('wrong value', "work_mem = 'much'");
  await recordConfigured('pending setting', 'shared_buffers = 20MB');
  trial.sql('a', 'create role batch; alter role batch set synchronous_commit = off');
  await trial.untilAnswers('b', 'select count(*) from pg_db_role_setting', '1');
  const undo = trial.configure('b', 'postgresql.conf', 'default_transaction_read_only = on');
  await trial.untilAnswers('b', 'show default_transaction_read_only', 'on');
  await record('weak settings', ['b']);
  undo();
  trial.sql('a', 'drop role batch');
}

async function recordPrimary(): Promise<void> {
  const directory = trial.fileOf('a', 'received');
  asPostgres('mkdir', directory);
  trial.configure('a', 'pg_hba.conf', 'local replication postgres peer');
  await withClient(
    ['pg_receivewal', '--synchronous', '-D', directory, '-d', 'application_name=B'],
    async () => {
      await trial.untilAnswers('a', 'select count(flush_lsn) from pg_stat_replication', '3');
      await record('impostor', ['a']);
    },
  );
  const lock = 'begin; lock table pg_proc in access exclusive mode; select pg_sleep(60)';
  const server = postmasterOf(trial.fileOf('a', 'data'))?.id ?? 0;
  const isLocked = () =>
    connectionsOf(server, 'client').some(({ title }) => title.endsWith(' SELECT'));
  await withClient(['psql', '-Xqc', lock], async () => {
    await trial.until('the catalog is locked', isLocked, []);
    await record('locked', ['a'], true);
  });
  const rules = trial.fileOf('a', 'configuration/pg_hba.conf');
  const before = readFileSync(rules, 'utf8');
  trial.files.write(rules, `local all postgres reject\n${before}`);
  trial.sql('a', 'select pg_reload_conf(), pg_sleep(1)');
  await record('refusing', ['a'], true);
}

async function recordStandby(): Promise<void> {
  trial.sql('b', 'select pg_wal_replay_pause()');
  await trial.untilAnswers('b', 'select pg_get_wal_replay_pause_state()', 'paused');
  trial.write('a', 'paused');
  const end = trial.sql('a', 'select pg_current_wal_flush_lsn()');
  await trial.untilAnswers(
    'a',
    `select count(*) from pg_stat_replication where flush_lsn >= '${end}'`,
    '2',
  );
  await record('paused', ['a', 'b']);
  trial.sql('b', 'select pg_wal_replay_resume()');
  await trial.untilAnswers('b', 'select count(*) from deed', '1');
}

try {
  await trial.settle();
  await record('healthy', ['a', 'b']);
  await recordStandby();
  await recordSettings();
  await recordPrimary();
  trial.run('b', 'status', { KOI_SEAL: '1' });
  await record('sealed', ['b']);
  trial.sql('b', 'select pg_promote()');
  await record('promoted by hand', ['b']);
  trial.kill('b');
  await record('killed', ['b']);
  trial.run('a', 'demote', { KOI_REASON: 'planned' });
  await record('shut down', ['a']);
  recorder.save(recordingOf(VERSION));
} finally {
  trial.close();
}
