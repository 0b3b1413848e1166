// Takes one snapshot of this host's MariaDB or MySQL: from its server if that answers, and from its files.

import { existsSync } from 'node:fs';
import { messageOf } from '@koi/lib/base/caught-error';
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Duration } from '@koi/lib/base/time';
import type { Check } from '../core/facts/check.ts';
import { peersOf } from '../core/rules/check-table.ts';
import { copyAdvice } from '../core/rules/copy-advice.ts';
import { isNamedReplica } from '../core/rules/read-replica.ts';
import type {
  CommonSnapshot,
  Data,
  Primary,
  Server,
  Standby,
  SynchronousStandbys,
} from '../core/synchronous/facts/snapshot.ts';
import { hasUnprovedCopy } from '../io/copy-count.ts';
import { isHalfPlaced, whyUnmounted } from '../io/data-directory.ts';
import type { Chore } from '../io/database.ts';
import { Refusal } from '../io/repeated-probe.ts';
import { incarnationOf, NEW_RELEASE } from '../io/server-processes.ts';
import { awaitFirstResults } from '../io/takeover-probes.ts';
import { NoAnswer, now, within } from '../io/waiting.ts';
import { BacklogWatch } from './backlog-watch.ts';
import { MysqlUpkeep } from './chores.ts';
import { MysqlComparison } from './comparison.ts';
import { afterFailure, confirmingUsers, NO_READING } from './core/account-reading.ts';
import { dueWriteChore, type WriteFacts } from './core/chore-rules.ts';
import { highest, writersIn } from './core/gtid-form.ts';
import { type Filtering, nextFiltering } from './core/missed-changes.ts';
import { flagsAfter, observedMark } from './core/observation-rules.ts';
import { resourceChecks } from './core/resource-checks.ts';
import { staysPrimary } from './core/write-access.ts';
import { ImportWatch } from './import-watch.ts';
import type { PrimaryFacts } from './primary-chores.ts';
import { MysqlProbes } from './probes.ts';
import { addressesIn } from './server/bind-addresses.ts';
import { userDatabases, wasReplica } from './server/data-facts.ts';
import type { MysqlInstance } from './server/instance.ts';
import { LocalWrites } from './server/local-writes.ts';
import { filtersOf, replicationOf, type ServerStatus, variableOf } from './server/questions.ts';
import { isPaused } from './server/replay-pause.ts';
import { isServerError, type MysqlSession } from './server/session.ts';
import { leaveTrace } from './server/start-trace.ts';
import { StandbyWatch } from './standby-watch.ts';
import { existingStandbyUsers } from './steps/accounts.ts';
import { synchronousStandbysInForce, withOwnUsers } from './steps/confirming-accounts.ts';
import type { MysqlServer } from './steps/flavor.ts';
import { sourceOf } from './steps/follow-source.ts';
import { hasExecutedAll } from './steps/relay-log.ts';
import { doWriteChore } from './steps/write-chore.ts';

/** The time for which a demotion waits for the server's status. Unlike a stop, it needs the answer. */
const ANSWER_MIN: Duration = 1_000;

/** The result of one observation of the server. */
interface ServerView {
  readonly server: Server;
  readonly serverStatus?: ServerStatus;
  /** Whether a standby's data differ from the primary's through its own writes or through skipped changes. */
  readonly isWrittenTo?: boolean;
}

export class MysqlObserver {
  readonly #instance: MysqlInstance;
  readonly #probes: MysqlProbes;
  readonly #standbys: StandbyWatch;
  readonly #writes: LocalWrites;
  readonly #imports: ImportWatch;
  readonly #backlog: BacklogWatch;
  readonly #comparison: MysqlComparison;
  readonly upkeep: MysqlUpkeep;
  #accounts = NO_READING;
  /** The synchronous standbys at this observation, assuming that the last reading of the accounts still holds. */
  #presumedSynchronousStandbys: SynchronousStandbys | undefined;
  #plannedSynchronousStandbys: SynchronousStandbys | undefined;
  /** The most transactions that this server has had as a primary. */
  #highest = 0n;
  /** The number of transactions that the standby had received at the last observation. */
  #received = 0n;
  #filtering: Filtering = { kind: 'unknown' };
  /** The error with which the server has answered a query of this observation. */
  #queryError: string | undefined;
  #traceFault: string | undefined;
  /** The work of the chores that the last snapshot has named. */
  chores: ReadonlyMap<string, Chore> = new Map();

  constructor(server: MysqlServer) {
    const { instance } = server;
    this.#instance = instance;
    this.#probes = new MysqlProbes(instance);
    this.#standbys = new StandbyWatch(instance);
    this.#writes = new LocalWrites(instance);
    this.#imports = new ImportWatch(instance);
    this.#backlog = new BacklogWatch(instance);
    this.#comparison = new MysqlComparison(instance);
    this.upkeep = new MysqlUpkeep(server);
  }

  /** Of a standby: the hosts that commits will wait for after its promotion. */
  get plannedSynchronousStandbys(): SynchronousStandbys | undefined {
    return this.#plannedSynchronousStandbys;
  }

  planSynchronousStandbys(synchronousStandbys: SynchronousStandbys): void {
    this.#plannedSynchronousStandbys = synchronousStandbys;
  }

  /**
   * Returns why the accounts cannot be read, if only that keeps koi from proving that commits wait for these standbys.
   * Otherwise returns undefined.
   */
  whyUnproved({ needed, hosts }: SynchronousStandbys): string | undefined {
    const presumed = this.#presumedSynchronousStandbys;
    const areSame =
      presumed?.needed === needed && deepEqual(presumed.hosts.toSorted(), hosts.toSorted());
    return areSame ? this.#accounts.fault?.why : undefined;
  }

  /**
   * Returns a snapshot of the server and its data, and updates the flag files to match. `isThorough`: for a status,
   * which needs the checks and the chores.
   */
  async observe(timeout: Duration, isThorough: boolean): Promise<CommonSnapshot> {
    const instance = this.#instance;
    const { run, flags, role, invocation } = instance;
    this.chores = new Map();
    this.#queryError = undefined;
    this.#presumedSynchronousStandbys = undefined;
    const isTended = isThorough && role !== undefined;
    const view = await this.#observeServer(
      invocation.action === 'demote' ? ANSWER_MIN : timeout,
      isTended,
    );
    if (role !== undefined && view.serverStatus !== undefined) this.#leaveTrace();
    if (isTended && view.server.kind !== 'stopped') await this.#probe(view.serverStatus);
    return {
      data: await this.#dataOf(view),
      server: view.server,
      incarnation: incarnationOf(instance.process),
      // A start that was interrupted begins anew.
      isStartedByKoi:
        flags.get('isStarted') && !(flags.get('isUnprepared') && view.serverStatus !== undefined),
      isConfigured: flags.get('isStarted'),
      source: sourceOf(instance, view.serverStatus),
      repair: instance.repair.state,
      hasUnprovedCopy: hasUnprovedCopy(run),
      probes: this.#probes.results,
      checks: [
        ...instance.crashes.checks(copyAdvice(instance)),
        ...(isTended && view.serverStatus ? this.#checksOf(view.server) : []),
      ],
      chores: [...this.chores.keys()],
      log: instance.places.log,
    };
  }

  /** T2: nothing waits for the trace, so a failure is only logged. */
  #leaveTrace(): void {
    try {
      leaveTrace(this.#instance);
    } catch (error) {
      const text = `koi will not be able to notice if the server is started without it: ${messageOf(error)}`;
      if (text !== this.#traceFault) this.#instance.agent.log(text);
      this.#traceFault = text;
    }
  }

  #checksOf(server: Server): readonly Check[] {
    const facts = {
      isPrimary: server.kind === 'primary',
      queryError: this.#queryError,
      temporaryFault: this.#probes.temporaryFault,
    };
    return [
      ...this.upkeep.checks,
      ...resourceChecks(facts, now()),
      ...this.#comparison.checks,
      ...this.#instance.listening.report.checks,
    ];
  }

  /** What waits for a restart of the server. */
  get #pending(): readonly string[] {
    const { listening, hasReplacedProgram } = this.#instance;
    return [...listening.report.pending, ...(hasReplacedProgram ? [NEW_RELEASE] : [])];
  }

  /**
   * Returns the query's result, or records the server's error and returns undefined. A server that has reported its
   * role keeps it, even if a further query fails (T6).
   */
  async #unlessRefused<Value>(query: Promise<Value>): Promise<Value | undefined> {
    try {
      return await query;
    } catch (error) {
      if (!isServerError(error)) throw error;
      this.#queryError = messageOf(error);
      return undefined;
    }
  }

  async #dataOf(view: ServerView): Promise<Data> {
    const instance = this.#instance;
    const { role, invocation, data } = instance;
    const mark = observedMark({
      invocation,
      role,
      server: view.server,
      isHalfPlaced: data !== '' && isHalfPlaced(data),
    });
    const isPresumed = mark.state === 'none' && wasReplica(instance);
    return {
      directory: data,
      mark,
      isThere: role !== undefined && existsSync(instance.inData('mysql')),
      absence:
        invocation.isSealing && mark.state === 'none'
          ? await whyUnmounted(instance.inData())
          : undefined,
      identity: isPresumed ? invocation.value : role?.cluster,
      isPresumed,
      hasDatabases: mark.state === 'none' && userDatabases(instance).length > 0,
      wereWritable: role?.role === 'primary' || view.isWrittenTo === true,
    };
  }

  /**
   * Finds out whether the server is stopped, silent, a standby or a primary. `isTended`: also find checks and chores.
   */
  async #observeServer(timeout: Duration, isTended: boolean): Promise<ServerView> {
    const instance = this.#instance;
    for (let attempt = 1; instance.process !== undefined; attempt += 1) {
      try {
        const serverStatus = await within(timeout, instance.serverStatus(timeout));
        instance.crashes.noteAnswer();
        instance.flags.update(flagsAfter({ kind: 'answers' }));
        return serverStatus.isReadOnly &&
          !staysPrimary(instance.flags.get('writableIn'), instance.invocation)
          ? await this.#standbyOf(serverStatus, isTended)
          : await this.#primaryOf(serverStatus, isTended);
      } catch (error) {
        // Somebody may have ended the connection.
        if (attempt === 1 && !(error instanceof NoAnswer)) continue;
        if (instance.process === undefined) break;
        return {
          server: {
            kind: 'silent',
            why: messageOf(error),
            servesOthers: error instanceof Refusal || isServerError(error),
          },
        };
      }
    }
    instance.disconnect();
    instance.flags.update(flagsAfter({ kind: 'stopped' }));
    this.#forgetOtherStates('stopped');
    return { server: { kind: 'stopped', hasRemains: false } };
  }

  /** Discards the readings that no longer hold once the server is in this state. */
  #forgetOtherStates(state: 'stopped' | 'primary' | 'standby'): void {
    if (state !== 'primary') this.#imports.forget();
    if (state !== 'standby') this.#filtering = { kind: 'unknown' };
    if (state === 'stopped') {
      this.#comparison.forget();
      this.upkeep.forget();
      this.#writes.forget();
    } else if (state === 'primary') {
      this.#received = 0n;
      this.#plannedSynchronousStandbys = undefined;
    } else {
      this.#accounts = NO_READING;
    }
  }

  #addWriteChore(facts: WriteFacts): void {
    const due = dueWriteChore(facts);
    if (due === undefined) return;
    const work: Chore = (task) => doWriteChore(this.#instance, due, task);
    this.chores = new Map([...this.chores, [due.name, work]]);
  }

  /** Updates the checks and the due chores. */
  async #updateChores(
    serverStatus: ServerStatus,
    primary: PrimaryFacts | undefined,
  ): Promise<void> {
    const { stepSession, invocation } = this.#instance;
    // koi's session has to be open before clients use all connections. A step that needs it reports why it is not.
    await stepSession.get().catch(() => {});
    // Clients wait while a standby seals, and the last checks are enough for that.
    if (invocation.isSealing && this.upkeep.checks.length > 0) return;
    await this.#unlessRefused(this.upkeep.compare(serverStatus, primary));
    if (!invocation.isSealing && this.#queryError === undefined) this.chores = this.upkeep.chores;
  }

  async #primaryOf(first: ServerStatus, isTended: boolean): Promise<ServerView> {
    const instance = this.#instance;
    const { invocation, flags } = instance;
    this.#forgetOtherStates('primary');
    this.#comparison.refreshAsPrimary();
    const isMaster = isTended && invocation.isPromoted && invocation.state === 'master';
    // Set before any wait: a demotion may interrupt this observation, and clear the flag.
    if (isTended)
      flags.update(flagsAfter({ kind: 'primary', isReadOnly: first.isReadOnly, invocation }));
    if (isMaster) await this.#standbys.refresh(first);
    const serverStatus = isMaster ? await instance.serverStatus() : first;
    const position = instance.positionOf(serverStatus.logged);
    this.#highest = highest([this.#highest, position.offset]);
    const server: Primary = {
      kind: 'primary',
      position,
      complete: position.offset,
      pending: this.#pending,
      impostors: [],
      followers: [],
      synchronousStandbys: undefined,
    };
    this.#addWriteChore({ isMaster, isReadOnly: serverStatus.isReadOnly });
    if (!isMaster || serverStatus.isReadOnly) return { server, serverStatus };
    const session = await instance.statusSession.get();
    const running = await this.#imports.find(serverStatus, session);
    // No copy is complete before the import is, so this host alone has all commits.
    const followers = running === undefined ? this.#standbys.followersOf(serverStatus) : [];
    const seen = await this.#unlessRefused(replicationOf(session, instance.dialect));
    if (seen === undefined) return { server: { ...server, followers }, serverStatus };
    const name = `${instance.dialect.semiSync}_enabled`;
    const isEnabled = (await variableOf(session, name)) === '1';
    await this.#readAccounts(session);
    const replication = withOwnUsers(instance, seen, this.#accounts.users);
    this.#presumedSynchronousStandbys = synchronousStandbysInForce(
      this.#accounts.users,
      isEnabled,
      replication,
    );
    const users = confirmingUsers(this.#accounts, now());
    await this.#updateChores(serverStatus, {
      ...replication,
      followers,
      running,
      usersWithGaps: this.#standbys.usersWithGaps,
      stuck: this.#standbys.stuckIn(serverStatus),
      lapsing: this.#standbys.lapsing,
      unseen: this.#standbys.unseen(replication.connections),
      highest: highest([this.#highest, this.#standbys.highest]),
      accounts: this.#accounts,
    });
    return {
      server: {
        ...server,
        followers,
        ...(seen.isLogStuck && { isLogStuck: true }),
        synchronousStandbys: synchronousStandbysInForce(users, isEnabled, replication),
      },
      serverStatus,
    };
  }

  /**
   * Reads which koi-HOST accounts exist. It waits for no lock, since commits may be waiting for this observation (T6).
   */
  async #readAccounts(session: MysqlSession): Promise<void> {
    try {
      const { withoutLockWait } = this.#instance.dialect;
      const users = await existingStandbyUsers(this.#instance, session, withoutLockWait);
      this.#accounts = { users, readAt: now(), fault: undefined };
    } catch (error) {
      this.#accounts = afterFailure(this.#accounts, messageOf(error), now());
    }
  }

  async #standbyOf(serverStatus: ServerStatus, isTended: boolean): Promise<ServerView> {
    const instance = this.#instance;
    const { channel } = serverStatus;
    const { executed, received } = instance.progressOf(serverStatus);
    const position = instance.positionOf(received);
    if (!instance.flags.get('isUnprepared')) {
      instance.flags.update(
        flagsAfter({ kind: 'standby', received: position.offset, receivedBefore: this.#received }),
      );
      this.#received = position.offset;
    }
    this.#forgetOtherStates('standby');
    const written = await this.#writes.judge(serverStatus);
    if (isTended) {
      await this.#updateChores(serverStatus, undefined);
      this.#comparison.refresh(channel?.receives === 'yes');
      this.#addWriteChore({ isMaster: false, isReadOnly: true, ownWrites: written });
    }
    // After an accepted loss it may have hours to execute, and a promotion cannot wait for so long.
    const catchesUp =
      isNamedReplica(instance.invocation) &&
      !instance.isReadReplica &&
      channel?.executes === true &&
      !hasExecutedAll(instance, serverStatus);
    const isSealed = sourceOf(instance, serverStatus) === undefined && !catchesUp;
    const hasFailed = channel?.executeError !== undefined;
    const roleChange = instance.flags.get('roleChange');
    const server: Standby = {
      kind: 'standby',
      position,
      replayed: instance.positionOf(executed).offset,
      ...(isTended && (await this.#unlessRefused(this.#backlog.measure(serverStatus)))),
      synchronousStandbys: this.#plannedSynchronousStandbys,
      pending: this.#pending,
      isReceiving: channel?.receives === 'yes' && !hasFailed,
      lineage: `${instance.process} ${writersIn(received)}`,
      isSealed,
      // A step that needs the rest restarts the SQL thread. A read replica fetches it from the next primary.
      hasReplayedAll:
        isSealed &&
        (instance.isReadReplica || hasExecutedAll(instance, serverStatus) || !channel?.executes),
      isPaused: isPaused(instance, serverStatus),
      ...(roleChange && { roleChange }),
      ...(!instance.isRelayLogComplete && { mayLackFrom: instance.role?.source ?? '' }),
    };
    return {
      server,
      serverStatus,
      isWrittenTo: this.#hasSkipped(serverStatus, executed) || written?.areHarmless === false,
    };
  }

  /**
   * Whether a filter or skip counter may have kept changes from this standby, whose data then count as changed by hand.
   * Always false for a read replica: no commit depends on it, so its filter only fails a check.
   */
  #hasSkipped(serverStatus: ServerStatus, executed: string): boolean {
    const { isReadReplica, agent } = this.#instance;
    const before = this.#filtering;
    this.#filtering = isReadReplica
      ? { kind: 'unknown' }
      : nextFiltering(before, filtersOf(serverStatus).length > 0, executed);
    const hasSkipped = this.#filtering.kind === 'skipped';
    if (hasSkipped && before.kind !== 'skipped')
      agent.log(
        'a replication filter or a skip counter may have made this standby miss changes: it needs a new copy',
      );
    return hasSkipped;
  }

  async #probe(serverStatus: ServerStatus | undefined): Promise<void> {
    const { invocation, listening, process, settings, places, dialect } = this.#instance;
    const configured = addressesIn(places.bind, dialect);
    if (serverStatus) listening.refresh({ process, port: settings.port, configured }, invocation);
    const probing = this.#probes.refresh(peersOf(invocation), serverStatus);
    await awaitFirstResults(probing, invocation.isSealing);
  }
}
