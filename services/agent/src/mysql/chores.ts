// Compares a server that answers with what koi's promises need (A3): which corrections are due, and which checks fail.

import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Check } from '../core/facts/check.ts';
import type { Source } from '../core/synchronous/facts/snapshot.ts';
import type { Chore, Task } from '../io/database.ts';
import { now } from '../io/waiting.ts';
import { AccountRehearsal } from './account-rehearsal.ts';
import { lastingFault } from './core/account-reading.ts';
import { mysqlChecks } from './core/checks.ts';
import { type ChoreFacts, dueChores } from './core/chore-rules.ts';
import { hasLasted, type Lapse, nextLapse } from './core/confirmation-lapse.ts';
import { planEvents } from './core/event-plan.ts';
import { type ChoreWork, choresOfPrimary, type PrimaryFacts } from './primary-chores.ts';
import {
  accountsOf,
  filtersOf,
  hasTemporaryTables,
  type ServerStatus,
  variablesOf,
} from './server/questions.ts';
import { isPaused, isPauseNoted, notePause } from './server/replay-pause.ts';
import { isServerError, literal } from './server/session.ts';
import { areAccountsAsSet, noteAccounts, setAccounts } from './steps/accounts.ts';
import { passwordFaultOf } from './steps/check-host.ts';
import { findForeignSemiSyncReplicas, setSemiSyncWait } from './steps/confirming-accounts.ts';
import type { MysqlServer } from './steps/flavor.ts';
import {
  completeRelayLog,
  needsReconnection,
  reconnect,
  sourceOf,
  tryReplicationLogins,
  wantedUser,
} from './steps/follow-source.ts';
import { LoggedWrites } from './steps/logged-writes.ts';
import { readOnlyAdminsOf, revokeReadOnlyAdmin } from './steps/read-only-admins.ts';
import { eventPlanOf, eventStatements } from './steps/scheduled-events.ts';
import { setVariables, wantedVariables } from './steps/variables.ts';
import { TableWatch } from './table-watch.ts';

/** The interval for reading accounts and events, which are read less often than the server's status. */
const DETAILS_EVERY: Duration = 4_500;

/**
 * How long a standby remembers that the primary has refused its account. This is longer than the primary keeps such a
 * standby from joining again.
 */
const REFUSAL_KEPT_FOR: Duration = 60_000;

/** The facts and the chores that depend on the server's role. */
interface RoleChores {
  readonly facts: Pick<ChoreFacts, 'primary' | 'standby'>;
  readonly work: ChoreWork;
}

/** Finds the chores that are due on a running server, and the results of its checks. */
export class MysqlUpkeep {
  readonly #server: MysqlServer;
  readonly #writes: LoggedWrites;
  readonly #tableWatch: TableWatch;
  readonly #rehearsal: AccountRehearsal;
  /** The last reading of accounts and events. `of` sums up the circumstances whose change causes a new reading. */
  #details = {
    at: Number.NEGATIVE_INFINITY,
    of: '',
    areAccountsSound: true,
    hasReadOnlyAdmins: false,
    events: planEvents([], []),
  };
  #hasTemporaryTables = false;
  #refused: { readonly lapse: Lapse | undefined; readonly why: string } = {
    lapse: undefined,
    why: '',
  };
  /** Of a standby: why the primary has refused the account with which it confirms commits, at the last attempt. */
  #refusal: string | undefined;
  /** Why the accounts, events or temporary tables could not be read. */
  #trouble: string | undefined;
  chores = new Map<string, Chore>();
  checks: readonly Check[] = [];

  constructor(server: MysqlServer) {
    this.#server = server;
    this.#writes = new LoggedWrites(server.instance);
    this.#tableWatch = new TableWatch(server.instance);
    this.#rehearsal = new AccountRehearsal(server);
  }

  /** Makes the next comparison read the accounts and events again. */
  forget(): void {
    this.#details.at = Number.NEGATIVE_INFINITY;
  }

  /**
   * Enables the scheduled events that the last primary ran, and records the states of this primary's events. It also
   * runs before a switchover, so that the next primary gets the latest states.
   */
  async noteEvents(): Promise<void> {
    const plan = await eventPlanOf(await this.#server.instance.statusSession.get());
    const statements = eventStatements(plan);
    if (statements.length > 0 && !this.#writes.isBusy) await this.#writes.begin(statements);
  }

  /**
   * Queries the server, and updates `chores` and `checks`. `primary` is given only if koi counts on this server as the
   * primary.
   */
  async compare(serverStatus: ServerStatus, primary: PrimaryFacts | undefined): Promise<void> {
    const server = this.#server;
    const { instance } = server;
    const { dialect, flags } = instance;
    const wanted = wantedVariables(server, !serverStatus.isReadOnly);
    const [confirms, waits] = [
      `rpl_semi_sync_${dialect.replica}_enabled`,
      `${dialect.semiSync}_enabled`,
    ];
    const skips = `${dialect.replica}_skip_errors`;
    const values = await variablesOf(await instance.statusSession.get(), [
      ...Object.keys(wanted),
      confirms,
      waits,
      skips,
      'init_connect',
    ]);
    const wrong = Object.entries(wanted).filter(([name, value]) => values.get(name) !== value);
    const pauses = isPaused(instance, serverStatus);
    await this.#readDetails(primary);
    const ofRole = primary
      ? this.#choresOfPrimary(serverStatus, primary)
      : await this.#choresOfStandby(
          serverStatus,
          values.get(confirms) === '1',
          values.get(waits) === '1',
        );
    const work: ChoreWork = {
      'keeps-settings': (task) => setVariables(server, wrong, task),
      'notes-the-pause': () => notePause(instance, pauses),
      'keeps-accounts': (task) => setAccounts(server, task),
      'only-koi-writes-to-standbys': (task) => revokeReadOnlyAdmin(instance, task),
      ...ofRole.work,
    };
    const due = dueChores({
      hasWrongSettings: wrong.length > 0,
      isPauseMisnoted: pauses !== isPauseNoted(instance),
      hasPassword: passwordFaultOf(instance) === undefined,
      areAccountsSound: this.#details.areAccountsSound,
      hasReadOnlyAdmins: this.#details.hasReadOnlyAdmins,
      ...ofRole.facts,
    });
    const missing = () => Promise.reject(new Error('koi has no work for this correction'));
    this.chores = new Map(due.map((name) => [name, work[name] ?? missing]));
    const { channel } = serverStatus;
    const accountFault = primary && lastingFault(primary.accounts, now());
    const facts = {
      passwordFault: passwordFaultOf(instance),
      isOffline: serverStatus.isOffline,
      feeds: serverStatus.feeds,
      hasTemporaryTables: this.#hasTemporaryTables,
      filters: [
        ...filtersOf(serverStatus),
        ...(/^(OFF)?$/.test(values.get(skips) ?? '') ? [] : [skips]),
      ],
      atLogin: primary && values.get('init_connect'),
      applier: channel && {
        error: channel.executeError,
        isStopped:
          !pauses &&
          !channel.executes &&
          channel.executeError === undefined &&
          channel.receives !== 'no',
      },
      refusal: this.#lastingRefusal(serverStatus),
      suspects: primary && findForeignSemiSyncReplicas(primary)?.users,
      unseen: primary?.unseen,
      shutOut: primary ? flags.get('shutOut') : [],
      unknownEvents: this.#details.events.unknown.map(({ schema, name }) => `${schema}.${name}`),
      unsafeTables: primary ? this.#unsafeTables(primary) : [],
      importers: primary?.running?.connections.map(({ id, user }) => `${id} of user ${user}`),
      missingTables: primary ? this.#missingTables(primary) : [],
      unread: accountFault?.why ?? this.#trouble,
      isUnreadForLong: accountFault?.isLong === true,
    };
    this.checks = mysqlChecks(facts, now());
  }

  /** Returns why the primary refuses this standby's koi-HOST account, or undefined unless the refusal has lasted. */
  #lastingRefusal({ channel, isReadOnly }: ServerStatus): string | undefined {
    const { instance } = this.#server;
    const user = wantedUser(instance);
    const works = !isReadOnly || (channel?.receives === 'yes' && channel.user !== 'koi');
    if (works || user === 'koi') this.#refusal = undefined;
    const otherwise = this.#refusal === undefined ? 'untried' : 'fails';
    const lapse = nextLapse(
      this.#refused.lapse,
      works ? 'works' : otherwise,
      REFUSAL_KEPT_FOR,
      now(),
    );
    this.#refused = { lapse, why: this.#refusal ?? this.#refused.why };
    return hasLasted(lapse) ? this.#refused.why : undefined;
  }

  /** Returns the primary's tables that are not InnoDB, unless their loss is accepted. */
  #unsafeTables({ tableChanges }: PrimaryFacts): readonly string[] {
    const { tables, settings } = this.#server.instance;
    if (settings.mayLose.includes('non-innodb-tables')) return [];
    tables.refresh(tableChanges);
    return tables.unsafe;
  }

  #missingTables({ followers, tableChanges }: PrimaryFacts): readonly string[] {
    const { readReplicas } = this.#server.instance.invocation;
    const hosts = followers.map(({ host }) => host).filter((host) => !readReplicas.includes(host));
    return this.#tableWatch.lacking(hosts, tableChanges);
  }

  /**
   * Reads the accounts, and the events or temporary tables, if that is due. The restore of a dump may lock or drop
   * their tables, so an error about the accounts does not prevent the other reading.
   */
  async #readDetails(primary: PrimaryFacts | undefined): Promise<void> {
    const { password } = this.#server.instance.settings;
    const isLocked = primary?.accounts.fault !== undefined;
    const of = `${password} ${primary?.eventChanges} ${primary?.lapsing} ${isLocked}`;
    if (now() - this.#details.at < DETAILS_EVERY && of === this.#details.of) return;
    this.#details = {
      ...this.#details,
      at: now(),
      of,
      areAccountsSound: true,
      hasReadOnlyAdmins: false,
    };
    const readings = [
      // T6: a lock that is known is not waited for.
      ...(isLocked ? [] : [() => this.#readAccounts(primary === undefined)]),
      () => (primary ? this.#readEvents(isLocked) : this.#readTemporaryTables()),
    ];
    let trouble: string | undefined;
    for (const read of readings) {
      try {
        await read();
      } catch (error) {
        trouble ??= messageOf(error);
        if (!isServerError(error)) break;
      }
    }
    this.#trouble = trouble;
  }

  async #readAccounts(isStandby: boolean): Promise<void> {
    const { instance } = this.#server;
    // An earlier agent process has set the accounts, with the password by which this one has logged in.
    if (isStandby && instance.dialect.opensForAccounts && instance.accounts.size === 0)
      await noteAccounts(instance);
    this.#details.areAccountsSound = await areAccountsAsSet(instance);
    await this.#forgetReadmitted();
    this.#details.hasReadOnlyAdmins = (await readOnlyAdminsOf(instance)).length > 0;
  }

  /**
   * Reads a primary's scheduled events. `isLocked`: its accounts are locked, and that lock may cover the events, too.
   */
  async #readEvents(isLocked: boolean): Promise<void> {
    const { statusSession, tables, dialect } = this.#server.instance;
    this.#hasTemporaryTables = false;
    tables.refresh();
    const form = isLocked ? dialect.withoutLockWait : undefined;
    this.#details.events = await eventPlanOf(await statusSession.get(), form);
  }

  /** Reads whether a standby has temporary tables of the primary's sessions. */
  async #readTemporaryTables(): Promise<void> {
    const { statusSession, dialect } = this.#server.instance;
    this.#details.events = planEvents([], []);
    this.#hasTemporaryTables = await hasTemporaryTables(await statusSession.get(), dialect);
  }

  /** Removes the users that have REPLICATION SLAVE again from the flag `shutOut`. */
  async #forgetReadmitted(): Promise<void> {
    const { flags, statusSession } = this.#server.instance;
    const users = flags.get('shutOut');
    if (users.length === 0) return;
    const admitted = await accountsOf(
      await statusSession.get(),
      `repl_slave_priv = 'Y' and user in (${users.map(literal)})`,
    );
    const left = users.filter((user) => !admitted.some((one) => one.user === user));
    flags.set('shutOut', left);
  }

  async #reconnect(source: Source, task: Task): Promise<void> {
    const { user, refusal } = await tryReplicationLogins(this.#server.instance, source.host);
    this.#refusal = refusal;
    if (user !== undefined) await reconnect(this.#server, source, user, task);
  }

  #choresOfPrimary(serverStatus: ServerStatus, primary: PrimaryFacts): RoleChores {
    this.#rehearsal.forget();
    const { facts, work } = choresOfPrimary(this.#server, this.#writes, serverStatus, primary);
    const hasEventWork = eventStatements(this.#details.events).length > 0;
    return {
      facts: { primary: { ...facts, hasEventWork } },
      work: { ...work, 'runs-events': () => this.noteEvents() },
    };
  }

  async #choresOfStandby(
    serverStatus: ServerStatus,
    confirms: boolean,
    waits: boolean,
  ): Promise<RoleChores> {
    this.#tableWatch.forget();
    const { instance } = this.#server;
    const source = sourceOf(instance, serverStatus);
    // While the accounts cannot be read, a check reports that.
    const rehearse = this.#trouble === undefined ? await this.#rehearsal.dueWork() : undefined;
    const standby = {
      waits: waits && serverStatus.channel !== undefined,
      shallFollow:
        source?.epoch !== undefined && source.epoch === instance.invocation.master?.epoch,
      needsReconnection: needsReconnection(instance, serverStatus, confirms),
      isReceiving: serverStatus.channel?.receives === 'yes',
      isRelayLogComplete: instance.isRelayLogComplete,
      lacksAccountsOfPrimary: rehearse !== undefined,
    };
    const work: ChoreWork = {
      'waits-for-nobody': () => setSemiSyncWait(instance, false),
      reconnects: source && ((task) => this.#reconnect(source, task)),
      'catches-up': source && ((task) => completeRelayLog(instance, source.host, 500, task)),
      'prepares-accounts': rehearse,
    };
    return { facts: { standby }, work };
  }
}
