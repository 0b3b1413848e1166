// Takes one snapshot of this host's PostgreSQL: from its server if that answers, and from its files.

import { existsSync, type FSWatcher, watch } from 'node:fs';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration, Instant } from '@koi/lib/base/time';
import type { Check } from '../core/facts/check.ts';
import { peersOf } from '../core/rules/check-table.ts';
import { copyAdvice } from '../core/rules/copy-advice.ts';
import { isNamedReplica } from '../core/rules/read-replica.ts';
import { hasUnprovedCopy } from '../io/copy-count.ts';
import type { Chore } from '../io/database.ts';
import { namesIn, writtenAt } from '../io/owned-files.ts';
import { runProgram } from '../io/programs.ts';
import { Refusal } from '../io/repeated-probe.ts';
import { incarnationOf } from '../io/server-processes.ts';
import { awaitFirstResults } from '../io/takeover-probes.ts';
import { NoAnswer, now } from '../io/waiting.ts';
import { type FailoverSlots, lacksFailoverSlots, postgresChecks } from './core/checks.ts';
import type { PostgresServer, PostgresSilent, PostgresSnapshot } from './core/situation.ts';
import { dataOf } from './data-view.ts';
import { LinkWatch } from './link-watch.ts';
import type { PostgresProbes } from './probes.ts';
import { RecoveryWatch } from './recovery-watch.ts';
import { ReplayWatch } from './replay-watch.ts';
import { AUTO_FILE } from './server/auto-settings.ts';
import { noteRunning } from './server/foreign-start.ts';
import type { Instance } from './server/instance.ts';
import { readRolePassword } from './server/passfile.ts';
import { PID_FILE, type Postmaster } from './server/postmaster.ts';
import {
  type Details,
  FILES,
  type ServerFacts,
  type ServerStatus,
  STATE,
  WATCHED_PARAMETERS,
} from './server/questions.ts';
import { tlsFaultOf } from './server/server-certificate.ts';
import { CANNOT_CONNECT_NOW, codeOf } from './server/session.ts';
import { primaryOf, standbyOf } from './server-view.ts';
import { lonePrimaryStateOf, SessionlessView } from './sessionless-view.ts';
import { dueChores } from './steps/chores.ts';
import { sourceOf } from './steps/configure.ts';
import { hasPromotionBegun } from './steps/promote-server.ts';
import { ownSlot } from './steps/slots.ts';
import { hasOnlyArchiverLeft } from './steps/stop-server.ts';
import { UnloggedRowsWatch } from './unlogged-rows-watch.ts';

/**
 * How long the details are reused. The server reads all its configuration files for them, so it is asked less often.
 */
const DETAILS_AGE_MAX: Duration = 4_500;

/**
 * How often the status query is tried. A ready server briefly drops connections after it has lost a process, or after a
 * conflict with its replay.
 */
const ATTEMPTS = 2;

/** How long a standby may open no session before koi reads its WAL. Most servers open one sooner after their start. */
const SESSION_WITHIN: Duration = 2_000;

/** A start that takes longer is worth a warning. */
const USUAL_START_MAX: Duration = 10_000;

/** How long a status searches for data that a step-down would destroy. After that it reports the last result. */
const SEARCH_MAX: Duration = 5_000;

/** A snapshot for the rules, with the facts and chores that the chosen step may need. */
export interface Observation {
  readonly snapshot: PostgresSnapshot;
  readonly facts: ServerFacts;
  /** The work of the chores that the snapshot names. */
  readonly chores: ReadonlyMap<string, Chore>;
}

export type ObserverProbes = Pick<
  PostgresProbes,
  'refresh' | 'searchAgain' | 'results' | 'peer' | 'checks' | 'unlogged' | 'raised'
>;

interface ServerView {
  readonly server: PostgresServer;
  readonly serverStatus?: ServerStatus;
  /** The postmaster's process id if the server reports that it is in recovery, unless its replay is seen to keep up. */
  readonly recovering?: number | undefined;
}

export class PostgresObserver {
  /** M15: whether the next status has to look again for data that a step-down would destroy. */
  isSearchDue = false;
  readonly #instance: Instance;
  readonly #probes: ObserverProbes;
  #watcher: { readonly server: number; readonly watch?: FSWatcher } | undefined;
  readonly #sessionless: SessionlessView;
  readonly #replay = new ReplayWatch();
  readonly #recovery = new RecoveryWatch();
  readonly #links = new LinkWatch();
  readonly #unloggedRows: UnloggedRowsWatch;
  /** Whether the server has answered the last status query. */
  #hasAnswered = false;
  /** Since when the server has not answered koi, and since when it has served nobody. */
  #unansweredSince: Instant | undefined;
  #silentSince: Instant | undefined;
  /** Whether the files have shown a standby with consistent data since the server last answered. */
  #isConsistent = false;
  #details: Details | undefined;
  #detailsLoadedAt = '';
  /** How far each standby had replayed at the last observation. */
  #replayed = new Map<string, bigint>();

  constructor(instance: Instance, probes: ObserverProbes) {
    this.#instance = instance;
    this.#probes = probes;
    this.#sessionless = new SessionlessView(instance);
    this.#unloggedRows = new UnloggedRowsWatch(instance);
  }

  /** Takes a snapshot. `isThorough` also runs the probes, and adds the checks and chores that a status call needs. */
  async observe(timeout: Duration, isThorough: boolean): Promise<Observation> {
    const instance = this.#instance;
    const { run } = instance;
    const { postmaster } = instance;
    if (postmaster !== undefined) run.restoreNotesOf(postmaster.id, instance.invocation.isPromoted);
    const view = await this.#viewOf(postmaster, timeout, isThorough);
    const { server, serverStatus } = view;
    if (server.kind === 'standby' || (server.kind === 'silent' && server.standby))
      noteRunning(instance);
    const isRecoveryDead = this.#recovery.isDeadAfter(view.recovering);
    const facts = { serverStatus, details: this.#details };
    this.#hasAnswered = serverStatus !== undefined;
    if (server.kind !== 'silent') {
      this.#unansweredSince = undefined;
      this.#silentSince = undefined;
      this.#isConsistent = false;
    }
    const data = await dataOf(instance, serverStatus, server.kind === 'stopped');
    const isTended =
      isThorough &&
      server.kind !== 'stopped' &&
      data.mark.state !== 'none' &&
      // If somebody has removed that file, a chore writes it again.
      (run.has('postgresql.conf') || serverStatus?.file === run.pathOf('postgresql.conf'));
    if (isTended) await this.#probe(server, facts);
    const reachesMaster = this.#probes.peer(instance.invocation.master?.name) !== undefined;
    const choreFacts = { ...facts, reachesMaster, isConsistent: this.#isConsistent };
    const chores = isTended ? await dueChores(instance, choreFacts) : new Map<string, Chore>();
    const readsOwnFile =
      serverStatus === undefined || serverStatus.file === run.pathOf('postgresql.conf');
    const snapshot = {
      data,
      server: isRecoveryDead ? { ...server, isRecoveryDead } : server,
      incarnation: incarnationOf(postmaster?.id),
      isStartedByKoi: run.has('up') && readsOwnFile,
      isConfigured: run.has('postgresql.conf'),
      hasPromotionBegun: hasPromotionBegun(instance),
      source: sourceOf(instance),
      repair: instance.repair.state,
      hasUnprovedCopy: hasUnprovedCopy(run),
      probes: this.#probes.results,
      checks: [
        ...instance.crashes.checks(copyAdvice(instance)),
        ...(isTended ? this.#checks(facts) : []),
      ],
      chores: [...chores.keys()],
      log: instance.log,
    };
    return { snapshot, facts, chores };
  }

  /** Discards the cached details, since a chore may have changed them. */
  forgetDetails(): void {
    this.#details = undefined;
  }

  /** Queries the server, and classifies it as stopped, silent, a standby or a primary. */
  async #viewOf(
    postmaster: Postmaster | undefined,
    timeout: Duration,
    isThorough: boolean,
  ): Promise<ServerView> {
    const instance = this.#instance;
    this.#watchFiles(postmaster);
    if (postmaster === undefined || postmaster.status === 'stopping')
      return { server: await this.#endingServer(postmaster) };
    const asked = { at: now(), byClock: Date.now() };
    let serverStatus: ServerStatus;
    try {
      serverStatus = await this.#ask(timeout, isThorough);
    } catch (error) {
      if (instance.postmaster?.id !== postmaster.id)
        return { server: { kind: 'stopped', hasRemains: false } };
      // If an earlier query is still unanswered, this one has waited only for the rest of that query's time.
      this.#unansweredSince ??= error instanceof NoAnswer ? now() - timeout : asked.at;
      const server = existsSync(instance.inData('standby.signal'))
        ? await this.#silentStandby(postmaster, messageOf(error))
        : await this.#silentPrimary(postmaster, error, asked, isThorough);
      const isRecovering = codeOf(error) === CANNOT_CONNECT_NOW;
      return { server, recovering: isRecovering ? postmaster.id : undefined };
    }
    instance.crashes.noteAnswer();
    const answered = { server: postmaster.id, serverStatus, details: this.#details };
    const work = this.#replay.workAfter(serverStatus);
    if (serverStatus.isStandby) {
      const { isReplayBlocked } = serverStatus;
      const server = {
        ...(await standbyOf(instance, answered, this.#probes)),
        work,
        isReplayBlocked,
      };
      const keepsUp = server.isReceiving && server.replayed >= server.position.offset;
      return { serverStatus, server, recovering: keepsUp ? undefined : postmaster.id };
    }
    const cutOff = this.#links.cutOffSenders(serverStatus, instance.settings.port);
    return { serverStatus, server: primaryOf(instance, answered, this.#probes, cutOff) };
  }

  /** Describes a server that has stopped or is shutting down, and closes koi's session with it. */
  async #endingServer(postmaster: Postmaster | undefined): Promise<PostgresServer> {
    this.#instance.local.close();
    this.#details = undefined;
    if (postmaster === undefined) return { kind: 'stopped', hasRemains: false };
    return (await hasOnlyArchiverLeft(this.#instance, postmaster))
      ? { kind: 'stopped', hasRemains: true }
      : { kind: 'silent', why: 'it is shutting down', servesOthers: false };
  }

  /** Describes a primary that does not answer koi, including whether it still serves other clients. */
  async #silentPrimary(
    { id }: Postmaster,
    error: unknown,
    asked: { readonly at: Instant; readonly byClock: number },
    isThorough: boolean,
  ): Promise<PostgresSilent> {
    const matters = isThorough || this.#instance.invocation.action === 'promote';
    const servesOthers = matters && (await this.#servesOthers(error, asked.byClock));
    this.#silentSince = matters && !servesOthers ? (this.#silentSince ?? asked.at) : undefined;
    const silentFor = now() - (this.#silentSince ?? now());
    const alone = servesOthers ? lonePrimaryStateOf(this.#instance, id) : undefined;
    const why = messageOf(error);
    return { kind: 'silent', why, servesOthers, silentFor, ...(alone && { alone }) };
  }

  /** Describes a standby that does not answer koi. If that lasts, adds its position as its files show it. */
  async #silentStandby({ id, status }: Postmaster, why: string): Promise<PostgresSilent> {
    const age = Date.now() - writtenAt(this.#instance.run.pathOf('up'));
    const isStarting = (status === '' || status === 'starting') && age < USUAL_START_MAX;
    const advice = status === 'starting' ? { advice: copyAdvice(this.#instance) } : {};
    const silent = { kind: 'silent', why, servesOthers: false, isStarting, ...advice } as const;
    const { action } = this.#instance.invocation;
    const mayMatter = action === 'status' || action === 'master-changed' || action === 'promote';
    if (!mayMatter || now() - (this.#unansweredSince ?? now()) < SESSION_WITHIN) return silent;
    try {
      const seen = await this.#sessionless.recoveryOf(id);
      this.#isConsistent ||= seen.standby !== undefined;
      return { ...silent, ...seen };
    } catch (error) {
      return { ...silent, why: `${why}, and koi cannot read its WAL: ${messageOf(error)}` };
    }
  }

  async #ask(timeout: Duration, isThorough: boolean): Promise<ServerStatus> {
    const { local } = this.#instance;
    for (let attempt = 1; ; attempt += 1) {
      try {
        const serverStatus = await this.#instance.serverStatus(timeout);
        if (this.#needsDetails(serverStatus, isThorough))
          await this.#readDetails(serverStatus, timeout);
        return serverStatus;
      } catch (error) {
        if (attempt === ATTEMPTS || error instanceof NoAnswer || !this.#hasAnswered) throw error;
        local.close();
      }
    }
  }

  #needsDetails(serverStatus: ServerStatus, isThorough: boolean): boolean {
    const { invocation } = this.#instance;
    const details = this.#details;
    if (details === undefined) return isThorough || invocation.action === 'promote';
    if (!isThorough) return false;
    const age = now() - details.configuration.readAt;
    // Clients wait while a standby seals, and the last details are enough for that.
    if (invocation.isSealing) return age > 2 * DETAILS_AGE_MAX;
    return age > DETAILS_AGE_MAX || serverStatus.loadedAt !== this.#detailsLoadedAt;
  }

  async #readDetails({ loadedAt }: ServerStatus, timeout: Duration): Promise<void> {
    const { local } = this.#instance;
    const files = await local.ask(FILES, WATCHED_PARAMETERS, timeout);
    const { role, slots, ...state } = await local.ask(STATE, WATCHED_PARAMETERS, timeout);
    this.#details = { role, slots, configuration: { ...files, ...state, readAt: now() } };
    this.#detailsLoadedAt = loadedAt;
  }

  /**
   * Whether a server that has not answered koi still serves clients: it may refuse only koi, or a lock may block koi's
   * statement. Tries a replication connection, which needs almost nothing that can be locked, and then looks for new
   * WAL.
   */
  async #servesOthers(error: unknown, askedAt: number): Promise<boolean> {
    const instance = this.#instance;
    if (error instanceof Refusal) return true;
    if (instance.postmaster?.status !== 'ready') return false;
    const { sockets, port } = instance.settings;
    const target = `host=${sockets} port=${port} user=postgres replication=true`;
    if (
      (await runProgram(instance.program('pg_isready'), ['-q', '-t', '3', '-d', target])).succeeded
    )
      return true;
    const segments = namesIn(instance.inData('pg_wal')).filter((name) => name.length === 24);
    return segments.some((name) => writtenAt(instance.inData('pg_wal', name)) > askedAt);
  }

  /**
   * Wakes the agent when postgresql.auto.conf or the pid file changes. ALTER SYSTEM can remove the synchronous
   * standbys, and the agent then notices that before the reload that usually follows. The pid file shows when a server
   * admits sessions: a standby can then be given its source.
   */
  #watchFiles(postmaster: Postmaster | undefined): void {
    if (this.#watcher?.server === postmaster?.id) return;
    this.#watcher?.watch?.close();
    this.#watcher = undefined;
    if (postmaster === undefined) return;
    const { agent, data } = this.#instance;
    const complain = (error: unknown) => {
      const remedy =
        'If the kernel has run out of inotify watches, raise fs.inotify.max_user_instances';
      agent.log(
        `koi may take up to a second to notice ALTER SYSTEM: ${messageOf(error)}. ${remedy}`,
      );
    };
    try {
      const watcher = watch(data, (_, name) => {
        if (name === AUTO_FILE || name === PID_FILE) agent.wake();
      });
      this.#watcher = { server: postmaster.id, watch: watcher.on('error', complain).unref() };
    } catch (error) {
      this.#watcher = { server: postmaster.id };
      complain(error);
    }
  }

  /** Starts the probes that are due, and waits briefly for their first results. */
  async #probe(server: PostgresServer, facts: ServerFacts): Promise<void> {
    const { invocation } = this.#instance;
    // Nothing depends on a read replica, and a status must not wait for one that is far away.
    const followers = (server.kind === 'primary' ? server.followers : []).filter(
      ({ host }) => !invocation.readReplicas.includes(host),
    );
    const peers = new Set([
      ...(invocation.value === '' ? [] : peersOf(invocation)),
      ...followers.map(({ host }) => host),
    ]);
    // A standby that replays nothing may have been paused, which only a login to that standby shows.
    const stuck = followers.filter(
      ({ host, replayed, flushed }) => replayed < flushed && this.#replayed.get(host) === replayed,
    );
    this.#replayed = new Map(followers.map(({ host, replayed }) => [host, replayed]));
    const lacksSlots = lacksFailoverSlots(this.#failoverSlots(facts));
    const urgent = [
      ...stuck.map(({ host }) => host),
      ...(lacksSlots ? [invocation.master?.name ?? ''] : []),
    ];
    const searched = this.#unloggedRows.refresh(facts.serverStatus);
    await awaitFirstResults(this.#probes.refresh(facts, [...peers], urgent), invocation.isSealing);
    await searched;
    if (!this.isSearchDue || server.kind !== 'primary') return;
    this.isSearchDue = false;
    await this.#probes.searchAgain([...peers], Math.min(SEARCH_MAX, invocation.timeLimit / 2));
  }

  #failoverSlots({ serverStatus, details }: ServerFacts): FailoverSlots | undefined {
    const instance = this.#instance;
    const { master } = instance.invocation;
    if (!serverStatus?.isStandby || details === undefined || master === undefined) return undefined;
    const peer = this.#probes.peer(master.name);
    const wanted = peer?.isStandby === false ? peer.failoverSlots : undefined;
    // A standby that copies no slots is at fault only if the primary has some that must not be lost.
    const mayLack =
      isNamedReplica(instance.invocation) || instance.settings.mayLose.includes('logical-slots');
    if (ownSlot(instance) === undefined && (mayLack || !wanted?.length)) return undefined;
    const usable = details.slots.filter(({ isSynced, isUsable }) => isSynced && isUsable);
    return { wanted, usable: usable.map(({ name }) => name) };
  }

  #checks({ serverStatus, details }: ServerFacts): readonly Check[] {
    const instance = this.#instance;
    if (serverStatus === undefined || details === undefined) return [];
    const facts = {
      configuration: details.configuration,
      commits: instance.invocation.commits,
      isStandby: serverStatus.isStandby,
      log: instance.log,
      tlsFault: tlsFaultOf(details.configuration, instance.data),
      passfileFault: readRolePassword(instance).fault,
      refusedFile: serverStatus.isStandby
        ? instance.archiving.state && instance.refusedFile
        : undefined,
      unlogged: this.#probes.unlogged,
      lacksUnloggedRows: this.#unloggedRows.areLacking(serverStatus),
      mayLoseCommits: instance.settings.mayLose.includes('asynchronous-commits'),
      failoverSlots: this.#failoverSlots({ serverStatus, details }),
    };
    return [...postgresChecks(facts, details.configuration.readAt), ...this.#probes.checks];
  }
}
