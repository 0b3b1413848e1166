// MariaDB's own way to take the steps of `MysqlServer`.
import { randomInt } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { basename } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import * as v from 'valibot';
import { isOlder } from '../../core/rules/differences.ts';
import { isNamedReplica } from '../../core/rules/read-replica.ts';
import type { JobTask } from '../../io/background-job.ts';
import type { Task } from '../../io/database.ts';
import { textOf } from '../../io/owned-files.ts';
import { outputOf } from '../../io/programs.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { logStartOfAdopted, resetsLogAtPromotion } from '../core/binary-log-fate.ts';
import {
  ANCHOR_DOMAIN,
  gtidText,
  hasPassed,
  hasPassedAll,
  MARIADB_GTIDS,
  positionList,
  primaryId,
} from '../core/mariadb-gtids.ts';
import { relayLogFate } from '../core/relay-log-fate.ts';
import {
  type LoggedTransaction,
  transactionsAtEnds,
  transactionsIn,
  Unreadable,
} from '../server/binary-log.ts';
import { relayLogGapOf, relayLogsOf } from '../server/data-facts.ts';
import { sourceStatement } from '../server/dialect.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { findProgram } from '../server/places.ts';
import {
  type Connection,
  type ServerStatus,
  variableOf,
  waitsForStandby,
} from '../server/questions.ts';
import { literal, type MysqlSession, Text } from '../server/session.ts';
import { clientsOf, endClients } from './clients.ts';
import { setSemiSyncWait } from './confirming-accounts.ts';
import type { Login, MysqlServer, Pace } from './flavor.ts';
import { writeLogged } from './logged-writes.ts';
import { isCopyRequest, positionFileIn, receiveCopy, sendCopy } from './mariadb-backup.ts';
import { distrustRelayLog, relayLogBlocksFetch, STOP_MAX } from './relay-log.ts';

/** A statement that changes nothing, but is logged. */
const EMPTY_TRANSACTION = 'drop procedure if exists mysql.koi_none';

const KEEP_POSITION = 'set global gtid_slave_pos = @@global.gtid_binlog_pos';

/**
 * The size of a read replica's relay log files. A delayed replica may have hours of them. koi reads only the first and
 * the last, and those in seconds.
 */
const REPLICA_LOG_BYTES = 32 * 2 ** 20;

/**
 * The time for which a demotion waits for killed sessions to end. Clients wait meanwhile, and a session that ends later
 * costs at most a copy.
 */
const SESSION_END_MAX: Duration = 2_000;

export class MariadbFlavor implements MysqlServer {
  readonly instance: MysqlInstance;

  constructor(instance: MysqlInstance) {
    this.instance = instance;
  }

  async checkPrograms(): Promise<void> {
    const { instance } = this;
    if (
      !['mariadbd', 'mariadb-backup', 'mbstream'].every((name) =>
        findProgram(instance.settings, name),
      )
    )
      throw new Error(
        'a required program is missing on this host: run apt install mariadb-server mariadb-backup',
      );
    const version = await outputOf(instance.program('mariadbd'), ['--no-defaults', '--version']);
    const [, major, minor] = /Ver (\d+)\.(\d+)/.exec(version) ?? [];
    if (Number(major) * 100 + Number(minor) < 1011)
      throw new Error('MariaDB is too old: koi needs 10.11 or later');
  }

  /**
   * Returns MariaDB's own options. For `rollsBackUnconfirmed`, early releases of 10.11 go by the second option, and
   * later ones by the first (MDEV-33465).
   */
  options(rollsBackUnconfirmed: boolean): readonly string[] {
    return [
      `--init-rpl-role=${rollsBackUnconfirmed ? 'SLAVE' : 'MASTER'}`,
      `--rpl-semi-sync-slave-enabled=${Number(rollsBackUnconfirmed)}`,
      '--replicate-events-marked-for-skip=REPLICATE',
      // A7: only with this option does the primary itself report that its log is damaged.
      '--master-verify-checksum=1',
    ];
  }

  async beforeStart(): Promise<void> {}

  /**
   * Returns MariaDB's own variables. Only a primary has `gtid_strict_mode`: a standby logs statements such as FLUSH,
   * too, and would then refuse the primary's transaction with the same number.
   */
  variables(isPrimary: boolean): Readonly<Record<string, string>> {
    return {
      gtid_domain_id: '0',
      gtid_strict_mode: `${Number(isPrimary)}`,
      rpl_semi_sync_slave_kill_conn_timeout: '1',
      ...(!isPrimary && { server_id: `${this.instance.hostId}` }),
      ...(this.instance.isReadReplica && { max_relay_log_size: `${REPLICA_LOG_BYTES}` }),
    };
  }

  withAccounts(work: () => Promise<void>): Promise<void> {
    return work();
  }

  /**
   * Deletes the binary logs, and starts a new one at the position of the copy or replica. That position is not in their
   * own binary log.
   */
  async adoptData(from: 'copy' | 'replica'): Promise<void> {
    const { instance } = this;
    const file = positionFileIn(instance.data);
    const serverStatus = await instance.serverStatus();
    await this.#beginBinaryLog(logStartOfAdopted(from, textOf(file), serverStatus));
    if (from === 'copy') await rm(file, { force: true });
  }

  /** Deletes the binary logs, and starts a new one at these GTIDs. */
  async #beginBinaryLog(list: string): Promise<void> {
    const state = `set global gtid_binlog_state = '${positionList(list)}'`;
    await this.instance.execute(['reset master', state, KEEP_POSITION]);
  }

  fetchCopy(host: string, directory: string, task: JobTask): Promise<void> {
    return receiveCopy(this.instance, host, directory, task);
  }

  /**
   * Scans the relay log. `rest` is its first unexecuted transaction, with the GTIDs that can be executed from there on.
   * If the log has a gap, it is flagged as incomplete.
   */
  async #readRelayLog(serverStatus: ServerStatus, task: Task) {
    const { instance } = this;
    const { executed, received } = instance.progressOf(serverStatus);
    let gap = relayLogGapOf(instance, serverStatus);
    const isExecuted = hasPassed(executed);
    const last = new Map<string, string>();
    let first: LoggedTransaction | undefined;
    const files = relayLogsOf(instance, serverStatus);
    const transactions = isNamedReplica(instance.invocation)
      ? transactionsAtEnds(files, () => first !== undefined)
      : transactionsIn(files);
    try {
      for await (const transaction of transactions) {
        task.signal.throwIfAborted();
        const { gtid } = transaction;
        if (isExecuted(gtid) && first === undefined) continue;
        if (isExecuted(gtid)) {
          first = undefined;
          throw new Unreadable('its replication domains were executed out of order');
        }
        const isNext = first !== undefined || isExecuted({ ...gtid, number: gtid.number - 1n });
        // Transactions before this one may be missing.
        if (gap !== undefined && !isNext) break;
        first ??= transaction;
        last.set(`${gtid.domain}-${gtid.writer}`, gtidText(gtid));
      }
    } catch (error) {
      if (!(error instanceof Unreadable)) throw error;
      gap = error.message;
    }
    const list = [...last.values()].join();
    if (!hasPassedAll(`${executed},${list}`, received))
      gap ??= 'it is missing transactions that the server had received';
    if (gap !== undefined) distrustRelayLog(instance, gap, task);
    return { rest: first && { ...first, list }, isComplete: gap === undefined };
  }

  /**
   * Points the SQL thread at a transaction of the relay log, by file and offset. With GTIDs the server would delete the
   * relay log first.
   */
  async #pointAt(rest: LoggedTransaction & { readonly list: string }): Promise<void> {
    const { instance } = this;
    instance.flags.set('received', rest.list);
    // If somebody lets it receive now, it would get transactions twice. So it has no login.
    await instance.execute([
      `change master to master_use_gtid = no, master_user = 'nobody', master_delay = ${instance.delay},
        relay_log_file = ${literal(basename(rest.file))}, relay_log_pos = ${rest.offset}`,
    ]);
  }

  async executeRelayLog(serverStatus: ServerStatus, task: Task): Promise<void> {
    const { instance } = this;
    const { rest, isComplete } = await this.#readRelayLog(serverStatus, task);
    const blocksFetch = relayLogBlocksFetch(instance, serverStatus);
    if (relayLogFate({ hasRest: rest !== undefined, isComplete, blocksFetch }) === 'delete')
      await this.forgetSource();
    if (rest === undefined) return;
    await this.#pointAt(rest);
    await instance.execute(['start slave sql_thread']);
  }

  async keepRelayLog(task: Task): Promise<void> {
    await this.instance.execute(['stop slave'], STOP_MAX);
    const { rest } = await this.#readRelayLog(await this.instance.serverStatus(), task);
    if (rest !== undefined) await this.#pointAt(rest);
  }

  async endDelay(task: Task): Promise<void> {
    await this.instance.execute(['stop slave'], STOP_MAX);
    await this.executeRelayLog(await this.instance.serverStatus(), task);
  }

  async stopFeeds(): Promise<void> {
    await this.instance.execute(['stop all slaves'], STOP_MAX);
    await this.forgetSource();
  }

  async forgetSource(): Promise<void> {
    await this.instance.execute(['stop slave', 'reset slave all'], STOP_MAX);
    this.instance.flags.set('received', undefined);
  }

  async startFollowing(
    { address, user, source }: Login,
    executed: string,
    { delay, isPaused }: Pace,
  ): Promise<void> {
    const { dialect, settings } = this.instance;
    const verifies = source.provesItself && (await this.#canVerify());
    const tls = { ssl: Number(source.hasTls), ssl_verify_server_cert: Number(verifies) };
    const options = { ...tls, connect_retry: 1, heartbeat_period: 1, delay };
    // After a promotion that has not ended, it would wait for confirmations of what it executes.
    await setSemiSyncWait(this.instance, false);
    await this.instance.execute([
      `set global rpl_semi_sync_slave_enabled = ${Number(user !== 'koi')}, global gtid_strict_mode = 0`,
      `set global gtid_slave_pos = '${positionList(executed)}'`,
      sourceStatement(dialect, { ...settings, address, user }, options),
      isPaused ? 'start slave io_thread' : 'start slave',
    ]);
  }

  /** Whether this server can verify a certificate by the password. During an upgrade it may be too old for that. */
  async #canVerify(): Promise<boolean> {
    const version = await variableOf(await this.instance.stepSession.get(), 'version');
    return !isOlder(version ?? '', '11.4');
  }

  /** Compares `executed` with the start of the peer's oldest log, which lists the earlier GTIDs, such as "[0-1-8]". */
  async hasLogAfter(peer: MysqlSession, executed: string): Promise<boolean> {
    const Event = v.object({ Event_type: Text, Info: Text });
    const events = await peer.rows('show binlog events limit 3', Event);
    const list = events.find(({ Event_type }) => Event_type === 'Gtid_list');
    return list !== undefined && hasPassedAll(executed, list.Info.slice(1, -1));
  }

  async beginHistory(executed: string, isFirst: boolean): Promise<void> {
    const { instance } = this;
    const serverStatus = await instance.serverStatus();
    if (resetsLogAtPromotion(serverStatus.logged, executed, isFirst))
      await this.#beginBinaryLog(executed);
    await instance.execute([`set global server_id = ${primaryId(instance.invocation.epoch)}`]);
    // Otherwise the last transaction would be one that this server leaves out as a standby.
    const hasOwnLast =
      instance.positionOf(serverStatus.logged).offset > instance.positionOf(executed).offset;
    if (isFirst || hasOwnLast) await writeLogged(instance, [EMPTY_TRANSACTION]);
    if (!MARIADB_GTIDS.hasAnchor(executed))
      await writeLogged(instance, this.anchorStatements(serverStatus, undefined));
    await instance.execute([KEEP_POSITION, 'set global gtid_strict_mode = 1']);
  }

  anchorStatements(serverStatus: ServerStatus, offset: bigint | undefined): readonly string[] {
    const isReset =
      offset !== undefined && offset > this.instance.positionOf(serverStatus.logged).offset;
    return [
      ...(isReset ? [`set gtid_seq_no = ${offset}`, EMPTY_TRANSACTION] : []),
      `set gtid_domain_id = ${ANCHOR_DOMAIN}, server_id = ${randomInt(1, 2 ** 30)}`,
      EMPTY_TRANSACTION,
      KEEP_POSITION,
    ];
  }

  async refuseWrites(limit: Duration, task: Task): Promise<void> {
    const { instance } = this;
    const seconds = Math.ceil(limit / 1_000);
    await instance.execute(
      [`set statement lock_wait_timeout = ${seconds} for set global read_only = 1`],
      limit,
    );
    // An open session keeps a revoked right, and logs the end of its temporary tables as a primary does.
    const clients = async () =>
      (await clientsOf(instance, await instance.stepSession.get())).map(({ id }) => id);
    const open = new Set(await clients());
    await endClients(instance);
    const areGone = async () => !(await clients()).some((id) => open.has(id));
    const wait = { limit: Math.min(limit, SESSION_END_MAX), signal: task.signal };
    if (!(await becomesTrue(areGone, wait)))
      task.say(
        'continuing while sessions are still rolling back: ' +
          'if they write to the binary log, this host may need a new copy',
      );
    await instance.execute([
      'set global rpl_semi_sync_master_enabled = 0',
      `set global server_id = ${instance.hostId}, global gtid_strict_mode = 0`,
    ]);
  }

  /** Kills the query of the first waiting commit. The others wait for that one. */
  async releaseCommits(connections: readonly Connection[]): Promise<void> {
    const first = connections.find(waitsForStandby);
    if (first !== undefined)
      await (await this.instance.stepSession.get()).kill(`query id ${first.query}`);
  }

  awaitedCopy(connections: readonly Connection[]) {
    const request = connections.find(isCopyRequest);
    return request && ((job: JobTask) => sendCopy(this.instance, request, job));
  }
}
