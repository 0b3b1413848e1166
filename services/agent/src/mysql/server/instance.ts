// This host's MariaDB or MySQL, what koi asks of it, and the ways to reach it and its peers. It keeps no answer of a
// server: a step asks, or gets its facts as arguments.

import { createHash } from 'node:crypto';
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Invocation } from '../../core/facts/invocation.ts';
import type { Position } from '../../core/facts/position.ts';
import { isReadReplica, wantedDelay } from '../../core/rules/read-replica.ts';
import { promotionTime } from '../../core/synchronous/rules/promote-rules.ts';
import { BackgroundJob } from '../../io/background-job.ts';
import { BootFiles } from '../../io/boot-files.ts';
import { Crashes } from '../../io/crashes.ts';
import type { Agent } from '../../io/database.ts';
import type { KeptConnection } from '../../io/kept-connection.ts';
import { ListeningWatch } from '../../io/listening-watch.ts';
import { replaceDurably, textOf, writtenAt } from '../../io/owned-files.ts';
import { Refusal } from '../../io/repeated-probe.ts';
import { processesNamed, processText, runsReplacedProgram } from '../../io/server-processes.ts';
import { STANDBY_IDS } from '../core/mariadb-gtids.ts';
import { ADDRESS_REMEDY, deniedRemedy } from '../core/password-rules.ts';
import { type Role, roleIn, roleText } from '../core/role-text.ts';
import { AdmittedAddresses } from './admitted-addresses.ts';
import type { Dialect } from './dialect.ts';
import { type Connect, connectDriver } from './driver.ts';
import { askPlaces, findProgram, type MysqlPlaces, placesIn } from './places.ts';
import { queryServerStatus, type ServerStatus } from './questions.ts';
import { ServerFlags } from './server-flags.ts';
import {
  ERRORS,
  errorNumberOf,
  keptSession,
  lacksTls,
  MysqlSession,
  type Statement,
} from './session.ts';
import type { Settings } from './settings.ts';
import { TableSurvey } from './table-survey.ts';

/** The files beside the flags that last until the boot. */
type RunFile =
  /** The variables and limits of the server's unit: io/server-unit.ts. */
  | 'unit'
  /** How a primary differs from its predecessor: io/former-primary.ts. */
  | 'inheritance'
  /** The text of `MysqlPlaces`. The kill after a lost lease reads the socket in its second line. */
  | 'places'
  /** The statements that the server executes when it starts. */
  | 'init.sql'
  /** A line for each copy since the server last followed. */
  | 'copies'
  /** The primary and its connection whose temporary table this standby lacks. */
  | 'lost-table'
  /** The messages of the last mariadb-backup that has failed. */
  | 'backup.log';

const PEER_ANSWER_MAX: Duration = 1_500;

/**
 * The connect timeout to or from a read replica, which may be on another continent. A login with TLS takes five round
 * trips.
 */
const FAR_CONNECT_MAX: Duration = 3_000;

const PROCESS_NAMES = ['mariadbd', 'mysqld'];

/** Every server that koi starts has this option. */
export const OWN_OPTION = '--relay-log=koi-relay';

/** The cluster's transactions that a server has executed, and those that it has received. */
export interface Progress {
  readonly executed: string;
  readonly received: string;
}

export class MysqlInstance {
  readonly agent: Agent;
  readonly dialect: Dialect;
  /** The files that last until the host boots. */
  readonly run: BootFiles<RunFile>;
  readonly flags: ServerFlags;
  /** The job that replaces this host's data with a copy. */
  readonly repair: BackgroundJob;
  /** The job with which a primary serves another host's copy. */
  readonly sending: BackgroundJob;
  readonly crashes = new Crashes();
  /** The session for status queries. It is separate, so that they get an answer while a step waits. */
  readonly statusSession = keptSession(() => this.openLocal());
  /** The session for the statements of steps. */
  readonly stepSession = keptSession(() => this.openLocal());
  readonly tables = new TableSurvey(
    () => this.openLocal(),
    (text) => this.agent.log(text),
  );
  /** By name: the state of each account when koi last set it. */
  readonly accounts = new Map<string, string>();
  readonly admitted = new AdmittedAddresses(this);
  readonly listening = new ListeningWatch('bind_address');
  protected readonly connect: Connect = connectDriver;
  readonly #peers = new Map<string, KeptConnection<MysqlSession>>();
  readonly #hasTls = new Map<string, boolean>();
  #invocation: Invocation;
  #settings: Settings;
  #places: MysqlPlaces;
  #process: number | undefined;

  constructor(
    agent: Agent,
    dialect: Dialect,
    directory: string,
    invocation: Invocation,
    settings: Settings,
  ) {
    this.agent = agent;
    this.dialect = dialect;
    this.run = new BootFiles(directory);
    this.flags = new ServerFlags(directory);
    this.repair = new BackgroundJob(agent);
    this.sending = new BackgroundJob(agent);
    this.#invocation = invocation;
    this.#settings = settings;
    this.#places = placesIn(this.run.read('places'));
  }

  /** The invocation of the last call. A background job sees those of later calls, too. */
  get invocation(): Invocation {
    return this.#invocation;
  }

  get settings(): Settings {
    return this.#settings;
  }

  get places(): MysqlPlaces {
    return this.#places;
  }

  assign(invocation: Invocation, settings: Settings): void {
    this.#invocation = invocation;
    this.#settings = settings;
  }

  /** Reads the server's paths from its configuration and stores them, unless the server runs and so keeps its paths. */
  async findPlaces(): Promise<void> {
    if (this.process !== undefined) return;
    this.run.write('places', await askPlaces(this.settings, this.dialect));
    this.#places = placesIn(this.run.read('places'));
  }

  /** The data directory, or an empty string if it is not known. */
  get data(): string {
    return this.places.data;
  }

  inData(...names: readonly string[]): string {
    return join('/', this.data, ...names);
  }

  /** Returns the path of one of the server's programs, or just its name if it is not found. */
  program(name: string): string {
    return findProgram(this.settings, name) ?? name;
  }

  /**
   * The process id of the server that koi has started, or undefined if none runs. It is found by its options, since its
   * working directory may be hidden even from its own user.
   */
  get process(): number | undefined {
    const isOwn = (id: number) => {
      const words = processText(id, 'cmdline').split('\0');
      return words.includes(OWN_OPTION) && words.includes(`--socket=${this.places.socket}`);
    };
    if (this.#process === undefined || !isOwn(this.#process))
      this.#process = processesNamed(PROCESS_NAMES).find(isOwn);
    return this.#process;
  }

  /** Whether the server's program has been replaced since its start, as by an upgrade of its package. */
  get hasReplacedProgram(): boolean {
    try {
      return runsReplacedProgram(this.process);
    } catch (error) {
      if (!hasCode(error, 'EACCES')) throw error;
      // Red Hat's mysqld has a capability, so only root may look at its process. It creates its socket at its start.
      const { ctimeMs } = statSync(this.program(this.dialect.program));
      return existsSync(this.places.socket) && ctimeMs > writtenAt(this.places.socket);
    }
  }

  /** The `server_id` that is derived from this host's name. */
  get hostId(): number {
    return (
      STANDBY_IDS + createHash('md5').update(`${this.invocation.host}\n`).digest().readUIntBE(0, 3)
    );
  }

  /** The contents of koi.role, or undefined if the data are not this cluster's. */
  get role(): Role | undefined {
    const role = this.data === '' ? undefined : roleIn(textOf(this.inData('koi.role')));
    const { value } = this.invocation;
    return value === '' || value === role?.cluster ? role : undefined;
  }

  async writeRole(role: Role): Promise<void> {
    const [file, text] = [this.inData('koi.role'), roleText(role)];
    if (textOf(file) !== text) await replaceDurably(file, text);
  }

  async changeRole(changes: Partial<Role>): Promise<void> {
    const { role } = this;
    if (role === undefined) throw new Error(`${this.inData('koi.role')} no longer exists`);
    await this.writeRole({ ...role, ...changes });
  }

  /** Whether this host is a read replica: it only follows, so that no confirmed commit depends on it. */
  get isReadReplica(): boolean {
    return isReadReplica(this.invocation);
  }

  /** By how many seconds its server has to execute transactions late. */
  get delay(): number {
    return Math.ceil(wantedDelay(this.invocation) / 1_000);
  }

  /** Whether it has every commit that it has confirmed. */
  get isRelayLogComplete(): boolean {
    return !this.role?.source || this.flags.get('isRelayLogComplete');
  }

  addressOf(host: string): string {
    const { members, master } = this.invocation;
    const address = [...(master ? [master] : []), ...members].find(
      ({ name }) => name === host,
    )?.address;
    if (!address) throw new Error(`koi does not know the address of ${host} yet`);
    return address;
  }

  /** Opens a new session to this host's server through its socket. Its statements are not replicated. */
  openLocal(): Promise<MysqlSession> {
    const options = {
      socketPath: this.places.socket,
      user: 'koi',
      password: this.settings.password,
      connectTimeout: 3_000,
    };
    const { unlimited, unlogged } = this.dialect;
    return MysqlSession.open(options, [unlimited, ...unlogged], this.connect);
  }

  /** Opens a new session to another host's server. A denied login is rejected with advice about the password file. */
  async openPeer(host: string, user = 'koi'): Promise<MysqlSession> {
    try {
      return await this.#logIn(host, user);
    } catch (error) {
      const number = error instanceof Refusal ? errorNumberOf(error) : undefined;
      if (number !== ERRORS.denied && number !== ERRORS.hostNotAdmitted) throw error;
      const remedy =
        number === ERRORS.denied
          ? `${deniedRemedy(this.settings.password, this.settings.passwordFile)}. ${ADDRESS_REMEDY}`
          : ADDRESS_REMEDY;
      throw new Refusal(`${messageOf(error)}. ${remedy}`, { cause: error });
    }
  }

  /**
   * Logs in to another host's server. Tries TLS first only once that server is known to have it, since it logs each
   * failed attempt. The certificate is not verified: the servers do not check each other's either.
   */
  async #logIn(host: string, user: string): Promise<MysqlSession> {
    const { port, password } = this.settings;
    const { readReplicas, host: own } = this.invocation;
    const mayBeFar = readReplicas.includes(host) || readReplicas.includes(own);
    const plain = {
      host: this.addressOf(host),
      port,
      user,
      password,
      ...(mayBeFar && { connectTimeout: FAR_CONNECT_MAX }),
    };
    const secure = { ...plain, ssl: { rejectUnauthorized: false } };
    const open = (options: typeof plain) =>
      MysqlSession.open(options, [this.dialect.unlimited], this.connect);
    if (this.#hasTls.get(host) ?? this.dialect.name === 'MySQL')
      return await open(secure).catch((error) =>
        lacksTls(error) ? open(plain) : Promise.reject(error),
      );
    try {
      return await open(plain);
    } catch (refusal) {
      // With require_secure_transport, MariaDB may only say that it denies access.
      if (!(refusal instanceof Refusal)) throw refusal;
      return await open(secure).catch((error) => Promise.reject(lacksTls(error) ? refusal : error));
    }
  }

  /** Queries the status of another host's server, on a connection that stays open. */
  async peerStatus(host: string): Promise<ServerStatus> {
    const kept = this.#peers.getOrInsertComputed(host, () =>
      keptSession(() => this.openPeer(host)),
    );
    const serverStatus = await this.#queryStatusOn(kept, PEER_ANSWER_MAX);
    this.#hasTls.set(host, serverStatus.hasTls);
    return serverStatus;
  }

  /** Executes statements on this host's server, which it does not replicate. */
  async execute(statements: readonly Statement[], limit?: Duration): Promise<void> {
    const session = await this.stepSession.get();
    // One statement may need twenty syncs, and no other host is better off after a failed promotion.
    const { invocation } = this;
    const longest = invocation.action === 'promote' ? promotionTime(invocation) : limit;
    for (const statement of statements) await session.run(statement, longest);
  }

  /**
   * Kills the running statement of a step, without waiting. If that fails, the statement still has its time limit, and
   * the agent ends if that is too long.
   */
  cancelStatement(): void {
    const id = this.stepSession.latest?.id;
    if (id === undefined) return;
    this.statusSession
      .get()
      .then((session) => session.kill(`query ${id}`))
      .catch(() => {});
  }

  /** Queries the status of this host's server. */
  async serverStatus(limit?: Duration): Promise<ServerStatus> {
    return await this.#queryStatusOn(this.statusSession, limit);
  }

  /**
   * Queries a server's status, and closes the session if it lacks a right. A connection keeps the rights that its
   * account had at the login, so only a new one gets those that came later.
   */
  async #queryStatusOn(
    kept: KeptConnection<MysqlSession>,
    limit: Duration | undefined,
  ): Promise<ServerStatus> {
    const session = await kept.get();
    try {
      return await queryServerStatus(session, this.dialect, limit);
    } catch (error) {
      if (errorNumberOf(error) === ERRORS.lacksRight) session.close();
      throw error;
    }
  }

  /** Closes the kept sessions to this host's server. Those to other hosts stay, since a copy may be using them. */
  disconnect(): void {
    this.statusSession.close();
    this.stepSession.close();
  }

  /** The name under which this host's server writes as a standby. MariaDB has another one as a primary. */
  standbyWriter({ writer }: ServerStatus): string {
    return this.dialect.name === 'MariaDB' ? `${this.hostId}` : writer;
  }

  /** Returns the GTIDs that this host's server has executed and received, without its own writes as a standby. */
  progressOf(serverStatus: ServerStatus): Progress {
    const { isReadOnly, logged, applied, channel } = serverStatus;
    const { gtids } = this.dialect;
    if (!isReadOnly) return { executed: gtids.merge([logged]), received: gtids.merge([logged]) };
    const own = this.standbyWriter(serverStatus);
    const local = { writer: own, after: this.role?.own ?? gtids.lastOf(logged, own) };
    return {
      executed: gtids.merge([logged, applied], local),
      received: gtids.merge(
        [logged, applied, channel?.retrieved ?? '', this.flags.get('received') ?? ''],
        local,
      ),
    };
  }

  /**
   * Returns the GTIDs that another host's server has executed and received. `known`: this host's own list, which shows
   * what the other server has written as a primary. If it is given, that server's writes as a standby are left out.
   */
  progressOfPeer(
    { isReadOnly, logged, applied, writer, channel }: ServerStatus,
    known?: string,
  ): Progress {
    const { gtids } = this.dialect;
    const local = known === undefined ? undefined : { writer, after: gtids.lastOf(known, writer) };
    const lists = isReadOnly ? [logged, applied] : [logged];
    return {
      executed: gtids.merge(lists, local),
      received: gtids.merge([...lists, channel?.retrieved ?? ''], local),
    };
  }

  /** Whether the GTID list `whole` has all transactions of `part`. `writer`: the name of a primary that has `whole`. */
  contains(whole: string, part: string, writer = 'nobody'): boolean {
    return this.dialect.gtids.contains(whole, part, writer);
  }

  /** Converts a GTID list to koi's position: the epoch of its last transaction, and the number of transactions. */
  positionOf(list: string): Position {
    return this.dialect.gtids.positionOf(list, this.role?.cluster ?? this.invocation.value);
  }
}
