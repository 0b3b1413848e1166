// MySQL's own way to take the steps of `MysqlServer`.
import { randomUUID } from 'node:crypto';
import type { Duration } from '@koi/lib/base/time';
import type { JobTask } from '../../io/background-job.ts';
import type { Task } from '../../io/database.ts';
import { replaceDurably, textOf } from '../../io/owned-files.ts';
import { outputOf } from '../../io/programs.ts';
import { becomesTrue, now, pause } from '../../io/waiting.ts';
import { ANCHOR_START, MYSQL_GTIDS } from '../core/mysql-gtids.ts';
import { relayLogFate } from '../core/relay-log-fate.ts';
import { transactionsIn, Unreadable } from '../server/binary-log.ts';
import { relayLogGapOf, relayLogsOf } from '../server/data-facts.ts';
import { sourceStatement } from '../server/dialect.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { findProgram } from '../server/places.ts';
import {
  type Connection,
  connectionsOf,
  isReplicationThread,
  type ServerStatus,
  variableOf,
} from '../server/questions.ts';
import { ERRORS, errorNumberOf, type MysqlSession } from '../server/session.ts';
import { HOST_NAME_MAX } from './accounts.ts';
import { endClients } from './clients.ts';
import { setSemiSyncWait } from './confirming-accounts.ts';
import type { Login, MysqlServer, Pace } from './flavor.ts';
import { LoggedWrites } from './logged-writes.ts';
import { cloneFrom, isClone, unblockClones } from './mysql-clone.ts';
import { distrustRelayLog, hasExecutedAll, relayLogBlocksFetch, STOP_MAX } from './relay-log.ts';
import { whileUnlocked } from './unlocked-standby.ts';
import { waitsWithoutSynchronousStandby } from './waiting-commits.ts';

/** The start of a statement that changes nothing, but is logged. Each use adds a suffix, and so locks another name. */
const NUDGE = 'drop procedure if exists mysql.koi_none_';

/** Earlier names of options that koi decides. */
const ALIASES = /^((log|skip)_slave_[a-z]+|slave_(net_timeout|preserve_commit_order|exec_mode))$/;

/** Returns the statements that commit an empty transaction with this GTID. That is allowed on a read-only server. */
function emptyTransaction(gtid: string): readonly string[] {
  return [`set gtid_next = '${gtid}'`, 'begin', 'commit', 'set gtid_next = automatic'];
}

/**
 * Returns a random UUID with koi's prefix, for the GTID of an anchor: a transaction that changes nothing, and whose
 * absence later shows that the binary log was reset.
 */
export function newAnchor(): string {
  return `${ANCHOR_START}${randomUUID().slice(ANCHOR_START.length)}`;
}

function persistedIn(file: string, text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // The parser's error quotes the text, which may have passwords.
    throw new Error(`${file} is damaged: correct it, or remove it`);
  }
}

export class MysqlFlavor implements MysqlServer {
  readonly instance: MysqlInstance;

  constructor(instance: MysqlInstance) {
    this.instance = instance;
  }

  async checkPrograms(): Promise<void> {
    const { settings, invocation } = this.instance;
    const program = findProgram(settings, 'mysqld');
    if (program === undefined || findProgram(settings, 'my_print_defaults') === undefined)
      throw new Error(
        'MySQL is not installed on this host: install the server, or put its directory in the "programs" setting',
      );
    const version = await outputOf(program, ['--no-defaults', '--version']);
    if (version.includes('MariaDB'))
      throw new Error(`${program} is MariaDB: use the agent mariadb`);
    const [, major, minor, patch] = /Ver (\d+)\.(\d+)\.(\d+)/.exec(version) ?? [];
    if (Number(major) * 10_000 + Number(minor) * 100 + Number(patch) < 80_033)
      throw new Error('MySQL is too old: koi needs 8.0.33 or later');
    if (invocation.host.length > HOST_NAME_MAX)
      throw new Error(
        `the host name ${invocation.host} is too long to be part of a MySQL user name: ` +
          `the limit is ${HOST_NAME_MAX} characters`,
      );
  }

  options(): readonly string[] {
    return [
      '--gtid-mode=ON',
      '--enforce-gtid-consistency=ON',
      '--replicate-same-server-id=1',
      '--replica-preserve-commit-order=1',
      // A7: only with this option does the primary itself report that its log is damaged.
      '--source-verify-checksum=1',
      '--plugin-load-add=semisync_source.so;semisync_replica.so;mysql_clone.so',
      // A plugin with the older names would keep these from loading.
      '--loose-skip-rpl-semi-sync-master',
      '--loose-skip-rpl-semi-sync-slave',
      '--rpl-semi-sync-replica-enabled=0',
      '--clone-donor-timeout-after-network-failure=0',
    ];
  }

  async beforeStart(options: readonly string[], task: Task): Promise<void> {
    await this.#checkRelayLog(task);
    await this.#removePersisted(options);
  }

  /**
   * Flags the relay log as incomplete if it is unreadable. At its start the server drops the rest of a damaged relay
   * log without an error.
   */
  async #checkRelayLog(task: Task): Promise<void> {
    const { flags } = this.instance;
    try {
      if (flags.get('isRelayLogComplete'))
        for await (const _ of transactionsIn(relayLogsOf(this.instance)))
          task.signal.throwIfAborted();
    } catch (error) {
      if (!(error instanceof Unreadable)) throw error;
      distrustRelayLog(this.instance, error.message, task);
    }
  }

  /** Removes these options from mysqld-auto.cnf. Values from SET PERSIST would override the command line. */
  async #removePersisted(options: readonly string[]): Promise<void> {
    const file = this.instance.inData('mysqld-auto.cnf');
    const text = textOf(file, 'latin1');
    if (!text) return;
    const names = options.map((option) => option.slice(2).replace(/=.*/s, '').replaceAll('-', '_'));
    const isDecided = (name: string) => names.includes(name) || ALIASES.test(name);
    const persisted = persistedIn(file, text);
    const rest = JSON.stringify(persisted, (name, value) => (isDecided(name) ? undefined : value));
    if (rest !== JSON.stringify(persisted)) await replaceDurably(file, rest);
  }

  variables(isPrimary: boolean): Readonly<Record<string, string>> {
    return {
      binlog_error_action: 'ABORT_SERVER',
      rpl_semi_sync_source_wait_for_replica_count: '1',
      ...(!isPrimary && { super_read_only: '1' }),
    };
  }

  async withAccounts(work: () => Promise<void>): Promise<void> {
    const { instance } = this;
    if (!(await instance.serverStatus()).isReadOnly) return await work();
    await whileUnlocked(instance.stepSession, work);
  }

  async adoptData(): Promise<void> {}

  fetchCopy(host: string, directory: string, task: JobTask): Promise<void> {
    return cloneFrom(this.instance, host, directory, task);
  }

  async keepRelayLog(): Promise<void> {}

  async executeRelayLog(serverStatus: ServerStatus, task: Task): Promise<void> {
    const { instance } = this;
    if (serverStatus.channel === undefined) return;
    const gap = relayLogGapOf(instance, serverStatus);
    if (gap !== undefined) distrustRelayLog(instance, gap, task);
    // The server has read its relay log itself. Without a gap it may as well look for more.
    const hasRest = gap === undefined || !hasExecutedAll(instance, serverStatus);
    const blocksFetch = relayLogBlocksFetch(instance, serverStatus);
    const fate = relayLogFate({ hasRest, isComplete: gap === undefined, blocksFetch });
    if (fate === 'execute') await instance.execute(['start replica sql_thread'], STOP_MAX);
    if (fate === 'delete') await this.forgetSource(task);
  }

  /** Sets the delay to 0. That change keeps the relay log only while the I/O thread runs. */
  async endDelay(task: Task): Promise<void> {
    const change = ['stop replica sql_thread', 'change replication source to source_delay = 0'];
    await this.#despiteBackups(
      ['start replica io_thread', ...change, 'start replica sql_thread'],
      task,
    );
  }

  async stopFeeds(task: Task): Promise<void> {
    await this.#despiteBackups(['stop replica', 'reset replica all'], task);
  }

  /**
   * Stops and resets replication, after killing an applier that is inside a transaction. If the primary has died in the
   * middle of sending one, `stop replica` would wait a minute for the rest. A killed applier rolls it back at once.
   */
  async forgetSource(task: Task): Promise<void> {
    const { signal } = task;
    const { instance } = this;
    const session = await instance.stepSession.get();
    const isIdle = async () => {
      const { channel } = await instance.serverStatus();
      if (!channel?.executes) return true;
      if ((await variableOf(session, 'gtid_owned')) === '')
        return /has read all relay log|until SOURCE_DELAY/.test(channel.state);
      for (const { id } of (await connectionsOf(session)).filter(isReplicationThread))
        await session.kill(`${id}`);
      return false;
    };
    await becomesTrue(isIdle, { limit: STOP_MAX, signal });
    await this.#despiteBackups(['stop replica', 'reset replica all'], task);
  }

  /**
   * Executes the statements, and kills the clients and retries while a backup has locked the instance. The server then
   * refuses to stop its SQL thread, and does not wait.
   */
  async #despiteBackups(statements: readonly string[], task: Task): Promise<void> {
    const { instance } = this;
    const deadline = now() + STOP_MAX;
    for (let isFirst = true; ; isFirst = false) {
      try {
        return await instance.execute(statements, STOP_MAX);
      } catch (error) {
        if (errorNumberOf(error) !== ERRORS.lockedForBackup || now() > deadline) throw error;
      }
      if (isFirst) task.say('disconnecting the clients, because a backup has locked the instance');
      await endClients(instance);
      await pause(10, task.signal);
    }
  }

  /**
   * Starts replication with practically unlimited retries. By default, MySQL gives up after ten attempts to connect.
   */
  async startFollowing(
    { address, user }: Login,
    _executed: string,
    { delay, isPaused }: Pace,
  ): Promise<void> {
    const { instance } = this;
    const retries = { connect_retry: 1, retry_count: 2_000_000_000 };
    const options = { ssl: 1, ...retries, heartbeat_period: 1, delay };
    await instance.execute([
      `set global rpl_semi_sync_replica_enabled = ${Number(user !== 'koi')}`,
      sourceStatement(instance.dialect, { ...instance.settings, address, user }, options),
      'start replica io_thread',
    ]);
    // An old primary would wait for confirmations of what it executes.
    await setSemiSyncWait(instance, false);
    if (!isPaused) await instance.execute(['start replica sql_thread']);
  }

  async hasLogAfter(peer: MysqlSession, executed: string): Promise<boolean> {
    const purged = (await variableOf(peer, 'gtid_purged')) ?? '';
    return this.instance.contains(executed, purged);
  }

  async beginHistory(executed: string): Promise<void> {
    const { instance } = this;
    const anchor = MYSQL_GTIDS.hasAnchor(executed) ? [] : emptyTransaction(`${newAnchor()}:1`);
    const statements = [...emptyTransaction(this.#epochMark), ...anchor];
    try {
      // Clients may have taken every free connection.
      await instance.execute(
        ['set sql_log_bin = 1', ...statements, 'set sql_log_bin = 0'],
        STOP_MAX,
      );
    } catch (error) {
      instance.stepSession.close();
      throw error;
    }
  }

  /** The GTID of this epoch's first transaction. */
  get #epochMark(): string {
    return `${this.instance.role?.cluster}:${this.instance.invocation.epoch}`;
  }

  /**
   * Returns the statements that write an anchor. If the GTIDs have no epoch, which only a reset causes, they also
   * restore the epoch and `offset`.
   */
  anchorStatements({ logged }: ServerStatus, offset: bigint | undefined): readonly string[] {
    const anchor = newAnchor();
    if (offset === undefined || this.instance.positionOf(logged).history > 0)
      return emptyTransaction(`${anchor}:1`);
    return [`set global gtid_purged = '+${this.#epochMark},${anchor}:1-${offset}'`];
  }

  /**
   * Turns `super_read_only` on. The wait for standbys stays on until the next role: while one is connected, turning it
   * off would take a second.
   */
  async refuseWrites(limit: Duration): Promise<void> {
    const timeout = `set lock_wait_timeout = ${Math.ceil(limit / 1_000)}`;
    const session = await this.instance.openLocal();
    await session.use(async () => {
      await session.run(timeout);
      await session.run('set global super_read_only = 1', limit);
    });
  }

  /**
   * Writes a transaction that changes nothing, since only the confirmation of a later commit ends a wait. That commit
   * may wait too, so the pauses between attempts double.
   */
  async releaseCommits(connections: readonly Connection[]): Promise<void> {
    const ages = connections.flatMap(({ info, time }) => (info.startsWith(NUDGE) ? [time] : []));
    if (ages.every((age) => age >= 2 ** ages.length))
      await new LoggedWrites(this.instance).begin([`${NUDGE}${Date.now()}`]);
  }

  awaitedCopy(connections: readonly Connection[]) {
    const { instance } = this;
    // Otherwise the primary continues alone in a moment.
    const isHeldUp =
      instance.invocation.commits === 'strict' &&
      connections.some(isClone) &&
      waitsWithoutSynchronousStandby(instance, connections);
    return isHeldUp ? (job: JobTask) => unblockClones(instance, job) : undefined;
  }
}
