// Copies a MySQL primary with the clone plugin. That runs in a server, so an empty one is made for it.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir } from 'node:fs/promises';
import type { Duration } from '@koi/lib/base/time';
import * as v from 'valibot';
import type { JobTask } from '../../io/background-job.ts';
import { removeTree } from '../../io/data-directory.ts';
import { runProgram } from '../../io/programs.ts';
import { becomesTrue, pause } from '../../io/waiting.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { askValues } from '../server/places.ts';
import {
  type Connection,
  connectionsOf,
  variablesOf,
  waitsForStandby,
} from '../server/questions.ts';
import { Count, ERRORS, errorNumberOf, literal, MysqlSession } from '../server/session.ts';
import { unclonedTablesOf } from '../server/table-survey.ts';
import { hasSynchronousStandby, withoutWriters } from './waiting-commits.ts';

/** The variables that the helper server takes from the primary, since the plugin insists on equal values. */
const MIRRORED = [
  'character_set_server',
  'collation_server',
  'character_set_filesystem',
  'innodb_page_size',
  'innodb_data_file_path',
];

const WEEK: Duration = 604_800_000;

/**
 * The number of polls in a row without a writable primary after which koi gives up. The plugin would wait five minutes
 * for a primary that has died.
 */
const SILENCES_MAX = 5;

const RELEASES_MAX = 5;

/** Returns the command line of the empty helper server that runs the clone in the directory `helper`. */
async function helperOptions(
  instance: MysqlInstance,
  host: string,
  helper: string,
): Promise<readonly string[]> {
  const values = await (await instance.openPeer(host)).use((session) =>
    variablesOf(session, MIRRORED),
  );
  const [base, plugins] = await askValues(instance.settings, instance.dialect, [
    'basedir',
    'plugin-dir',
  ]);
  return [
    '--no-defaults',
    `--basedir=${base}`,
    `--plugin-dir=${plugins}`,
    ...MIRRORED.map((name) => `--${name}=${values.get(name)}`),
    `--datadir=${helper}`,
    `--socket=${helper}/socket`,
    `--log-error=${instance.places.log}`,
    '--skip-networking',
    '--mysqlx=0',
    '--skip-log-bin',
    '--auto-generate-certs=0',
    '--innodb-redo-log-capacity=8M',
  ];
}

/** Reports the clone's progress, and rejects when the primary no longer accepts writes. It never resolves. */
async function watchClone(
  instance: MysqlInstance,
  host: string,
  helper: MysqlSession,
  task: JobTask,
): Promise<void> {
  const query = 'select sum(data) done, sum(estimate) total from performance_schema.clone_progress';
  for (let silences = 0; silences < SILENCES_MAX;) {
    await pause(500, task.signal);
    const takesWrites = await instance.peerStatus(host).then(
      ({ isReadOnly }) => !isReadOnly,
      () => false,
    );
    silences = takesWrites ? 0 : silences + 1;
    const { done, total } = await helper.row(query, v.object({ done: Count, total: Count }), WEEK);
    task.progress(`is copying the data from ${host}`, {
      done: Number(done),
      total: Number(total) || undefined,
    });
  }
  throw new Error(`the copy is incomplete: ${host} no longer accepts writes`);
}

/** Runs CLONE INSTANCE on the helper server, and retries while the primary is sending another copy. */
async function clone(
  instance: MysqlInstance,
  host: string,
  helper: MysqlSession,
  directory: string,
  task: JobTask,
) {
  const { port, password } = instance.settings;
  const address = instance.addressOf(host);
  await helper.run(`set global clone_valid_donor_list = ${literal(`${address}:${port}`)}`);
  const secret = `clone instance from koi@${literal(address)}:${port} identified by ${literal(password)}
    data directory = ${literal(directory)} require ssl`;
  for (;;) {
    try {
      return void (await helper.run({ purpose: `copy ${host}`, secret }, WEEK));
    } catch (error) {
      if (errorNumberOf(error) !== ERRORS.sendsAnotherCopy) throw error;
      await removeTree(directory);
      await pause(1_000, task.signal);
    }
  }
}

/**
 * Throws if `host` has rows in tables that are not InnoDB, which a clone would leave empty. A standby with such empty
 * tables would count as complete, even after their conversion on the primary.
 */
export async function checkEngines(instance: MysqlInstance, host: string): Promise<void> {
  const tables = await (await instance.openPeer(host)).use(unclonedTablesOf);
  if (tables.length === 0) return;
  throw new Error(
    `MySQL copies rows only from InnoDB tables, and would leave ${tables.join(', ')} empty: ` +
      `run ALTER TABLE with ENGINE = InnoDB on ${host}`,
  );
}

/**
 * Copies the data of the MySQL primary on `host` into `directory`, with the clone plugin of a temporary helper server.
 */
export async function cloneFrom(
  instance: MysqlInstance,
  host: string,
  directory: string,
  task: JobTask,
): Promise<void> {
  const { signal } = task;
  const [helper, program] = [instance.inData('koi.helper'), instance.program('mysqld')];
  const options = await helperOptions(instance, host, helper);
  await removeTree(helper);
  await mkdir(helper, { mode: 0o700 });
  const failure =
    'the temporary server that receives the copy failed to start: ' +
    `${instance.places.log} may show the cause`;
  if (!(await runProgram(program, [...options, '--initialize-insecure'], { signal })).succeeded)
    throw new Error(failure);
  const server = spawn(program, [...options, '--plugin-load=mysql_clone.so'], { stdio: 'ignore' });
  const end = once(server, 'exit');
  const open = () => MysqlSession.open({ socketPath: `${helper}/socket`, user: 'root' });
  const isOver = new AbortController();
  try {
    const answers = () =>
      open().then(
        (session) => session.use(async () => true),
        () => server.exitCode !== null,
      );
    await becomesTrue(answers, { limit: 600_000, signal, every: 100 });
    if (server.exitCode !== null) throw new Error(failure);
    const job = { ...task, signal: AbortSignal.any([signal, isOver.signal]) };
    const [one, other] = [await open(), await open()];
    await Promise.race([
      clone(instance, host, one, directory, job),
      watchClone(instance, host, other, job),
    ]);
  } finally {
    isOver.abort();
    // The copy is complete without a clean shutdown of the helper.
    server.kill('SIGKILL');
    await end;
  }
  await checkEngines(instance, host);
}

/** Whether the connection is another koi host's clone of this server. */
export function isClone({ user, command }: Connection): boolean {
  return user === 'koi' && command === 'clone';
}

/**
 * Ends the wait of commits by turning semi-sync off for a moment, which is the only way. It stays off until they have
 * ended, or they may wait again.
 */
async function releaseCommits(instance: MysqlInstance, session: MysqlSession, task: JobTask) {
  const name = 'rpl_semi_sync_source_enabled';
  const noneWaits = async () => !(await connectionsOf(session)).some(waitsForStandby);
  for (let tries = 0; tries < RELEASES_MAX; tries += 1) {
    try {
      await session.run(`set global ${name} = 0`);
      if (await becomesTrue(noneWaits, { limit: 1_000, signal: task.signal, every: 10 })) return;
    } finally {
      await instance.execute([`set global ${name} = 1`]);
    }
  }
  throw new Error(
    'commits are still waiting for a standby, although their clients have disconnected',
  );
}

/**
 * Unblocks clones on a primary whose commits wait for a standby: disconnects the clients and ends their commits. A
 * clone waits for commits only at its end, so new writers are held back until the clones have ended or a synchronous
 * standby connects.
 */
export async function unblockClones(instance: MysqlInstance, task: JobTask): Promise<void> {
  const meanwhile = async (session: MysqlSession) => {
    await releaseCommits(instance, session, task);
    const isOver = async () => {
      const connections = await connectionsOf(session);
      return !connections.some(isClone) || hasSynchronousStandby(instance, connections);
    };
    await becomesTrue(isOver, { limit: WEEK, signal: task.signal, every: 200 });
  };
  await withoutWriters(instance, meanwhile, task);
}
