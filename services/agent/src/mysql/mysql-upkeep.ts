// Compares a server that answers with what koi's promises need (A3): which corrections are due, and which checks fail.

import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Check } from '../core/facts/check.ts';
import type { Follower, Source } from '../core/synchronous/facts/snapshot.ts';
import type { Chore, Task } from '../io/database.ts';
import { now } from '../io/waiting.ts';
import { AccountRehearsal } from './account-rehearsal.ts';
import { type AccountReading, lastingFault } from './core/account-reading.ts';
import { hasLasted, type Lapse, nextLapse } from './core/confirmation-lapse.ts';
import { planEvents } from './core/event-plan.ts';
import { mysqlChecks } from './core/mysql-checks.ts';
import type { Unseen } from './core/unseen-standbys.ts';
import type { Import } from './import-watch.ts';
import { isAnswer, literal } from './server/mysql-session.ts';
import { isPaused, isPauseNoted, notePause } from './server/replay-pause.ts';
import {
  accountsOf,
  filtersOf,
  hasTemporaryTables,
  isReplica,
  isStalled,
  type Look,
  type Replication,
  variablesOf,
} from './server/server-look.ts';
import { areAccountsAsSet, confirmerUser, noteAccounts, setAccounts } from './steps/accounts.ts';
import { passwordFaultOf } from './steps/check-host.ts';
import { setWaiting, shutOutStrangers, suspectsIn } from './steps/confirming-accounts.ts';
import {
  completeRelayLog,
  needsReconnection,
  reconnect,
  sourceOf,
  tryAccounts,
  wantedUser,
} from './steps/follow-source.ts';
import { LoggedWrites } from './steps/logged-writes.ts';
import type { MysqlServer } from './steps/mysql-server.ts';
import { eventPlanOf, eventStatements } from './steps/scheduled-events.ts';
import { restoreLogFormat, setVariables, wantedVariables } from './steps/variables.ts';
import { releaseReceived } from './steps/waiting-commits.ts';
import { TableWatch } from './table-watch.ts';

/** Accounts and events are read less often. */
const detailsEvery: Duration = 4_500;

/** Longer than the primary keeps such a standby from joining again. */
const refusalKeptFor: Duration = 60_000;

/** After a reset the position continues so far beyond the highest one seen, since the last second was not seen. */
const RESET_MARGIN = 1_000_000n;

/** What a look at a primary has shown. */
export interface PrimaryFacts extends Replication {
  readonly followers: readonly Follower[];
  readonly running: Import | undefined;
  /** The accounts of hosts that follow it, but can never get all its transactions. */
  readonly deadEnds: readonly string[];
  /** The hosts that cannot get past a place in its present binary log. */
  readonly stuck: readonly string[];
  /** The hosts that follow it without the account with which they should confirm commits. */
  readonly lapsing: readonly string[];
  readonly unseen: readonly Unseen[];
  /** The most transactions that any server has been seen to have. */
  readonly highest: bigint;
  readonly accounts: AccountReading;
}

export class MysqlUpkeep {
  readonly #server: MysqlServer;
  readonly #writes: LoggedWrites;
  readonly #tableWatch: TableWatch;
  readonly #rehearsal: AccountRehearsal;
  #details = {
    at: Number.NEGATIVE_INFINITY,
    of: '',
    areAccountsSound: true,
    events: planEvents([], []),
  };
  #hasTemporaryTables = false;
  #refused: { readonly lapse: Lapse | undefined; readonly why: string } = {
    lapse: undefined,
    why: '',
  };
  /** Of a standby: why the primary has refused the account with which it confirms commits, at the last attempt. */
  #refusal: string | undefined;
  /** Why the details could not be read. */
  #trouble: string | undefined;
  chores = new Map<string, Chore>();
  checks: readonly Check[] = [];

  constructor(server: MysqlServer) {
    this.#server = server;
    this.#writes = new LoggedWrites(server.instance);
    this.#tableWatch = new TableWatch(server.instance);
    this.#rehearsal = new AccountRehearsal(server);
  }

  /** The next comparison reads everything. */
  forget(): void {
    this.#details.at = Number.NEGATIVE_INFINITY;
  }

  /** Before a switchover the next primary learns the latest states of events. */
  async noteEvents(): Promise<void> {
    const plan = await eventPlanOf(await this.#server.instance.looks.get());
    const statements = eventStatements(plan);
    if (statements.length > 0 && !this.#writes.isBusy) await this.#writes.begin(statements);
  }

  /** `primary`: only if koi counts on this server as the primary. */
  async compare(look: Look, primary: PrimaryFacts | undefined): Promise<void> {
    const server = this.#server;
    const { instance } = server;
    const { dialect, flags } = instance;
    const wanted = wantedVariables(server, !look.isReadOnly);
    const [confirms, waits] = [
      `rpl_semi_sync_${dialect.replica}_enabled`,
      `${dialect.semiSync}_enabled`,
    ];
    const skips = `${dialect.replica}_skip_errors`;
    const values = await variablesOf(await instance.looks.get(), [
      ...Object.keys(wanted),
      confirms,
      waits,
      skips,
    ]);
    const wrong = Object.entries(wanted).filter(([name, value]) => values.get(name) !== value);
    const chores = new Map<string, Chore>();
    if (wrong.length > 0) chores.set('keeps-settings', (task) => setVariables(server, wrong, task));
    if (look.isReadOnly && look.channel !== undefined && values.get(waits) === '1')
      chores.set('waits-for-nobody', () => setWaiting(instance, false));
    if (flags.get('logFormat') === 'ROW')
      chores.set('restores-log-format', (task) => restoreLogFormat(instance, task));
    const pauses = isPaused(instance, look);
    if (pauses !== isPauseNoted(instance))
      chores.set('notes-the-pause', () => notePause(instance, pauses));
    await this.#readDetails(primary);
    const own = server.dueChores(primary?.connections ?? []);
    if (!this.#details.areAccountsSound && !passwordFaultOf(instance))
      chores.set('keeps-accounts', (task) => setAccounts(server, task));
    const ofRole = primary
      ? this.#choresOfPrimary(look, primary)
      : this.#choresOfStandby(look, values.get(confirms));
    this.chores = new Map([...chores, ...ofRole, ...own]);
    if (primary === undefined) this.#tableWatch.forget();
    else this.#rehearsal.forget();
    // While the accounts cannot be read, a check says so.
    const mayRehearse =
      primary === undefined && this.#trouble === undefined && !passwordFaultOf(instance);
    const rehearse = mayRehearse ? await this.#rehearsal.dueWork() : undefined;
    if (rehearse !== undefined) this.chores.set('prepares-accounts', rehearse);
    const { channel } = look;
    const accountFault = primary && lastingFault(primary.accounts, now());
    const facts = {
      passwordFault: passwordFaultOf(instance),
      isOffline: look.isOffline,
      feeds: look.feeds,
      hasTemporaryTables: this.#hasTemporaryTables,
      filters: [...filtersOf(look), ...(/^(OFF)?$/.test(values.get(skips) ?? '') ? [] : [skips])],
      applier: channel && {
        error: channel.executeError,
        isStopped:
          !pauses &&
          !channel.executes &&
          channel.executeError === undefined &&
          channel.receives !== 'no',
      },
      refusal: this.#lastingRefusal(look),
      suspects: primary && suspectsIn(primary)?.users,
      unseen: primary?.unseen,
      shutOut: primary ? flags.get('shutOut') : [],
      unknownEvents: this.#details.events.unknown.map(({ schema, name }) => `${schema}.${name}`),
      unsafeTables: primary ? instance.tables.unsafe : [],
      importers: primary?.running?.connections.map(({ id, user }) => `${id} of ${user}`),
      missingTables: primary ? this.#missingTables(primary) : [],
      unread: accountFault?.why ?? this.#trouble,
      isUnreadForLong: accountFault?.isLong === true,
    };
    this.checks = mysqlChecks(facts, now());
  }

  #lastingRefusal({ channel, isReadOnly }: Look): string | undefined {
    const { instance } = this.#server;
    const user = wantedUser(instance);
    const works = !isReadOnly || (channel?.receives === 'yes' && channel.user !== 'koi');
    if (works || user === 'koi') this.#refusal = undefined;
    const otherwise = this.#refusal === undefined ? 'untried' : 'fails';
    const lapse = nextLapse(
      this.#refused.lapse,
      works ? 'works' : otherwise,
      refusalKeptFor,
      now(),
    );
    this.#refused = { lapse, why: this.#refusal ?? this.#refused.why };
    return hasLasted(lapse) ? this.#refused.why : undefined;
  }

  #missingTables({ followers, tableChanges }: PrimaryFacts): readonly string[] {
    const { readReplicas } = this.#server.instance.invocation;
    const hosts = followers.map(({ host }) => host).filter((host) => !readReplicas.includes(host));
    return this.#tableWatch.lacking(hosts, tableChanges);
  }

  /** The primary refuses those that it cannot serve when they log in again. Their agents then order copies. */
  async #disconnectStandbys({ connections, deadEnds }: PrimaryFacts, task: Task): Promise<void> {
    task.say('disconnects the standbys that lack transactions which no binary log has');
    const session = await this.#server.instance.steps.get();
    for (const one of connections.filter(isReplica))
      if (deadEnds.includes(one.user)) await session.kill(`${one.id}`);
  }

  /** A restore of a dump may lock or drop these tables. A fault of the accounts hides nothing else. */
  async #readDetails(primary: PrimaryFacts | undefined): Promise<void> {
    const { password } = this.#server.instance.settings;
    const isLocked = primary?.accounts.fault !== undefined;
    const of = `${password} ${primary?.eventChanges} ${primary?.lapsing} ${isLocked}`;
    if (now() - this.#details.at < detailsEvery && of === this.#details.of) return;
    this.#details = { ...this.#details, at: now(), of, areAccountsSound: true };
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
        if (!isAnswer(error)) break;
      }
    }
    this.#trouble = trouble;
  }

  async #readAccounts(isStandby: boolean): Promise<void> {
    const { instance } = this.#server;
    // An earlier process has set them, with the password by which this one has logged in.
    if (isStandby && instance.dialect.opensForAccounts && instance.accounts.size === 0)
      await noteAccounts(instance);
    this.#details.areAccountsSound = await areAccountsAsSet(this.#server.instance);
    await this.#forgetReadmitted();
    await this.#server.readAccounts();
  }

  /** Of a primary. The lock of its accounts may cover the events, too. */
  async #readEvents(isLocked: boolean): Promise<void> {
    const { looks, tables, dialect } = this.#server.instance;
    this.#hasTemporaryTables = false;
    tables.refresh();
    const form = isLocked ? dialect.impatient : undefined;
    this.#details.events = await eventPlanOf(await looks.get(), form);
  }

  /** Of a standby. */
  async #readTemporaryTables(): Promise<void> {
    const { looks, dialect } = this.#server.instance;
    this.#details.events = planEvents([], []);
    this.#hasTemporaryTables = await hasTemporaryTables(await looks.get(), dialect);
  }

  async #forgetReadmitted(): Promise<void> {
    const { flags, looks } = this.#server.instance;
    const users = flags.get('shutOut');
    if (users.length === 0) return;
    const admitted = await accountsOf(
      await looks.get(),
      `repl_slave_priv = 'Y' and user in (${users.map(literal)})`,
    );
    const left = users.filter((user) => !admitted.some((one) => one.user === user));
    flags.set('shutOut', left);
  }

  async #reconnect(source: Source, task: Task): Promise<void> {
    const { user, refusal } = await tryAccounts(this.#server.instance, source.host);
    this.#refusal = refusal;
    if (user !== undefined) await reconnect(this.#server, source, user, task);
  }

  #choresOfPrimary(look: Look, primary: PrimaryFacts): ReadonlyMap<string, Chore> {
    const server = this.#server;
    const { instance } = server;
    const { connections, followers, highest } = primary;
    const chores = new Map<string, Chore>();
    if (suspectsIn(primary)?.culprits.length)
      chores.set('shuts-out-strangers', (task) => shutOutStrangers(instance, task));
    const { offset } = instance.positionOf(look.logged);
    const hasAll = followers.some(({ host, flushed, bytes }) => {
      const confirms = connections.some(({ user }) => user === confirmerUser(host));
      return confirms && flushed >= offset && bytes?.unflushed === 0n;
    });
    // A standby may have received a commit before it confirmed any. The primary would wait for that for ever.
    if (hasAll && connections.some(isStalled))
      chores.set('releases-commits', () => releaseReceived(server, look, connections));
    const { running, deadEnds } = primary;
    if (deadEnds.length > 0 && running === undefined)
      chores.set('refuses-standbys-with-gaps', (task) => this.#disconnectStandbys(primary, task));
    if (this.#writes.isBusy) return chores;
    // A server reads a log from its beginning for each standby, so even a new copy would meet the damage.
    if (primary.stuck.length > 0) {
      chores.set('leaves-a-damaged-log', (task) => {
        const hosts = primary.stuck.join(' and ');
        task.say(`begins a new binary log, since it cannot send the present one to ${hosts}`);
        return this.#writes.begin(['flush local binary logs']);
      });
    }
    if (running?.connections.length === 0) {
      // The import may have followed a reset.
      const count = offset < highest ? highest + RESET_MARGIN : 1n;
      const statement = `set global gtid_purged = ${literal(`+${running.mark}:1-${count}`)}`;
      chores.set('ends-the-import', () => this.#writes.begin([statement]));
    }
    const events = eventStatements(this.#details.events);
    if (!instance.dialect.gtids.hasAnchor(look.logged)) {
      const isReset = offset < highest || instance.positionOf(look.logged).history === 0;
      chores.set('anchors-history', async (task) => {
        if (isReset)
          task.say('somebody has reset the binary log, so the standbys may need new copies');
        await this.#writes.begin(
          server.anchorStatements(look, isReset ? highest + RESET_MARGIN : undefined),
        );
      });
    } else if (events.length > 0) {
      chores.set('runs-events', () => this.noteEvents());
    }
    return chores;
  }

  #choresOfStandby(look: Look, confirms: string | undefined): ReadonlyMap<string, Chore> {
    const { instance } = this.#server;
    const source = sourceOf(instance, look);
    const chores = new Map<string, Chore>();
    if (
      !look.isReadOnly ||
      source?.epoch === undefined ||
      source.epoch !== instance.invocation.master?.epoch
    )
      return chores;
    if (needsReconnection(instance, look, confirms === '1'))
      chores.set('reconnects', (task) => this.#reconnect(source, task));
    else if (!instance.isRelayLogComplete && look.channel?.receives === 'yes')
      chores.set('catches-up', (task) => completeRelayLog(instance, source.host, 500, task));
    return chores;
  }
}
