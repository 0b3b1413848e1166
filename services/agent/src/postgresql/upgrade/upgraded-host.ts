// This host during a major upgrade: its two layouts, and the files by which a step knows what earlier ones have done.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import type { Layout, VersionChange } from '@koi/lib/services/major-upgrade';
import type { PostgresqlSettings } from '../../io/agent-settings.ts';
import type { Task } from '../../io/database.ts';
import { readMark } from '../../io/mark-file.ts';
import { signalQuietly, worksIn } from '../../io/server-processes.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { type Control, readControl } from '../server/control-data.ts';
import { withLocal } from '../server/local-session.ts';
import { postmasterOf } from '../server/postmaster.ts';
import { textsFrom } from '../server/questions.ts';
import type { RunFiles } from '../server/run-files.ts';
import type { Question, Session } from '../server/session.ts';

/** The time limit for a checkpoint or a shutdown. On a large server these take minutes. */
export const CHECKPOINT_MAX: Duration = 1_800_000;

const ANSWER_MAX: Duration = 30_000;

/**
 * Lists the databases that accept connections. A database that was dropped only in part has the connection limit -2.
 */
const DATABASES = textsFrom(
  'select datname from pg_database where datallowconn and datconnlimit <> -2 order by 1',
);

/**
 * The `Task` of an upgrade step, which runs outside the resident agent. Only the end of its process interrupts it, and
 * it has neither a lease nor root's steps.
 */
export const STANDALONE_TASK: Task = {
  signal: new AbortController().signal,
  say: () => {},
  hasLease: async () => false,
  needTime: async () => true,
  asRoot: async () => false,
};

type WorkFile =
  /** Which data koi has made for the new version. */
  | 'claim'
  /** pg_upgrade has been started. It writes WAL to the old data. */
  | 'converting'
  /** The new data are complete, and on disk. */
  | 'complete'
  /** What a standby needs besides its own tables, and the names of its files. */
  | 'patch.tar'
  | 'patch.list';

/**
 * This host during a major upgrade: the layouts of the `old` and the `next` version, the work directory, and access to
 * the running server.
 */
export class UpgradedHost {
  readonly old: Layout;
  readonly next: Layout;
  readonly settings: PostgresqlSettings;
  readonly run: RunFiles;

  constructor({ old, next }: VersionChange, settings: PostgresqlSettings, run: RunFiles) {
    this.old = old;
    this.next = next;
    this.settings = settings;
    this.run = run;
  }

  /**
   * The path of the upgrade's work directory. It exists during a check, and from the preparation to the end of the
   * upgrade.
   */
  get work(): string {
    return `${this.old.data}.koi-upgrade`;
  }

  /** Whether the agent may have started a server with the new data. That changes the old data's tables, too. */
  get isOpen(): boolean {
    return readMark(this.next.data, false).state !== 'none';
  }

  /** Returns the path of a file in the work directory. */
  inWork(name: WorkFile): string {
    return join(this.work, name);
  }

  /** Whether this file exists in the work directory. */
  has(name: WorkFile): boolean {
    return existsSync(this.inWork(name));
  }

  /** Calls `work` with a session on the server that koi runs. */
  async withServer<Value>(
    { version }: Layout,
    limit: Duration,
    work: (session: Session) => Promise<Value>,
    database = 'postgres',
  ): Promise<Value> {
    const { sockets, port } = this.settings;
    return await withLocal({ sockets, port, version, database }, limit, work);
  }

  databases(layout: Layout): Promise<readonly string[]> {
    return this.withServer(layout, ANSWER_MAX, (one) => one.ask(DATABASES));
  }

  /** Runs a query in each database. Resolves with the answers by the database's name. */
  async askDatabases<Answer>(
    layout: Layout,
    question: Question<Answer>,
  ): Promise<ReadonlyMap<string, Answer>> {
    const answers = new Map<string, Answer>();
    for (const name of await this.databases(layout))
      answers.set(
        name,
        await this.withServer(layout, ANSWER_MAX, (one) => one.ask(question), name),
      );
    return answers;
  }

  /** The arguments by which one of PostgreSQL's client programs reaches the server that koi runs. */
  get connection(): readonly string[] {
    const { sockets, port } = this.settings;
    return ['--host', sockets, '--port', `${port}`, '--username', 'postgres', '--no-password'];
  }
}

/** Reads the pg_control file of a version's data. Rejects if it cannot be read. */
export async function controlOf(layout: Layout): Promise<Control> {
  const control = await readControl(layout);
  if (control !== undefined) return control;
  throw new Error(`PostgreSQL ${layout.version} cannot read ${layout.data}/global/pg_control`);
}

/**
 * Stops the server with these data by a fast shutdown, if one runs, and waits for its end. Rejects if it does not stop
 * in time.
 */
export async function shutDown({ data }: Layout): Promise<void> {
  const postmaster = postmasterOf(data);
  if (postmaster === undefined) return;
  signalQuietly(postmaster.id, 'SIGINT');
  const isGone = () => !worksIn(postmaster.id, data);
  if (!(await becomesTrue(isGone, { limit: CHECKPOINT_MAX, signal: STANDALONE_TASK.signal })))
    throw new Error(`the server in ${data} did not stop in time`);
}
