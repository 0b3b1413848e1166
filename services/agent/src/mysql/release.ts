// Prepares MariaDB or MySQL to run without koi, for `koi-setup hand-back`. It logs in with koi's own account, which it
// drops last.

import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import { isOfThisHost } from '@koi/lib/base/host-addresses';
import type { Duration } from '@koi/lib/base/time';
import type { ReleaseRequest } from '@koi/lib/services/server-release';
import { refused } from '@koi/lib/terminal/command-failure';
import * as v from 'valibot';
import { BootFiles } from '../io/boot-files.ts';
import { sourceTowardHost } from '../io/needed-addresses.ts';
import { within } from '../io/waiting.ts';
import { bytesOf, type ReleasedFiles, withLastLine } from '../release/released-files.ts';
import {
  ANSWER_MAX,
  linkResult,
  notFound,
  notYet,
  passwordOf,
  type ReleasedServer,
  type StepResult,
} from '../release/released-server.ts';
import { logOptions, optionFileOf, optionText } from './released-options.ts';
import { type Dialect, MARIADB, MYSQL, sourceStatement } from './server/dialect.ts';
import { optionFiles, placesIn } from './server/places.ts';
import { accountsOf, queryServerStatus } from './server/questions.ts';
import {
  ERRORS,
  errorNumberOf,
  keptSession,
  lacksTls,
  MysqlSession,
  type Statement,
  Text,
} from './server/session.ts';
import { type Settings, settingsIn } from './server/settings.ts';
import { START_TRACE } from './server/start-trace.ts';
import {
  accountName,
  dropStatement,
  PEER_ACCOUNTS,
  standbyAccountCondition,
  synchronousStandbyUser,
} from './steps/accounts.ts';
import { whileUnlocked } from './steps/unlocked-standby.ts';

const DENIALS: readonly unknown[] = [
  ERRORS.denied,
  ERRORS.deniedWithoutPassword,
  ERRORS.noSuchPlugin,
];

/**
 * The SQL condition for the accounts that get READ_ONLY ADMIN back. They could give themselves any right, so none gains
 * a right that it was not meant to have.
 */
const ADMINISTRATORS = "super_priv = 'Y' and update_priv = 'Y' and user <> 'koi' and host <> ''";

/**
 * How long a statement may take. When Debian's unit first starts a server on data that koi has copied, it runs
 * mariadb-upgrade in the background, which locks the grant tables again and again. That took 30 s on a busy host.
 */
const STATEMENT_MAX: Duration = 300_000;

/** Leaves out the addresses that this host lacks, such as a virtual one. Without koi, the server would not start. */
function bindableHere(bind: string): string {
  const isAway = (one: string) =>
    isIP(one) !== 0 && !/^(127\..*|0\.0\.0\.0|::)$/.test(one) && !isOfThisHost(one);
  return bind
    .split(',')
    .filter((one) => !isAway(one))
    .join();
}

/** The server's id and bind address, strictly validated because root may write them into its own files. */
const Identity = v.object({
  id: v.pipe(v.string(), v.digits()),
  bind: v.pipe(v.string(), v.regex(/^[\w.:,*%/-]+$/)),
});

/** Ignores a refused login, and rethrows any other error. */
function unlessDenied(error: unknown): undefined {
  if (!DENIALS.includes(errorNumberOf(error))) throw error;
}

/** Whether the error means that the server does not listen on its socket yet. */
function isStarting(error: unknown): boolean {
  return (
    error instanceof Error && ['ENOENT', 'ECONNREFUSED'].some((code) => hasCode(error.cause, code))
  );
}

export class MysqlRelease implements ReleasedServer {
  readonly #request: ReleaseRequest;
  readonly #files: ReleasedFiles;
  readonly #dialect: Dialect;
  /** A session without binary logging. Each host has its own accounts, so the standbys must not get its statements. */
  readonly #kept = keptSession(() => this.#open('koi', this.#dialect.unlogged));
  #places: Readonly<Record<'data' | 'socket' | 'main', string>>;

  constructor(request: ReleaseRequest, files: ReleasedFiles) {
    this.#request = request;
    this.#files = files;
    this.#dialect = request.service.agent === 'mysql' ? MYSQL : MARIADB;
    this.#places = { data: '', socket: '', main: '', ...request.findings.places };
  }

  async inspect(): Promise<StepResult> {
    const { record, role } = this.#request;
    const run = new BootFiles(`${record}.agent`);
    if (!run.has('places')) throw notFound(this.#request);
    const { data, socket, binaryLog, keptLog } = placesIn(run.read('places'));
    const { configuration, port } = this.#settings;
    const usual = await optionFiles({ ...this.#settings, configuration: '' }, 'my_print_defaults');
    const main = configuration || usual.findLast((file) => existsSync(file));
    if (main === undefined)
      throw refused('the server has no configuration file: create /etc/my.cnf');
    this.#places = { data, socket, main };
    this.#files.announce(optionFileOf(main));
    const log = keptLog ? { 'log-bin': keptLog } : logOptions(binaryLog);
    if (role === 'parked') return { places: this.#places, settings: log };
    const { id, bind } = await (await this.#open('koi')).use((session) =>
      session.row('select @@server_id id, @@bind_address bind', Identity),
    );
    return {
      units: this.#dialect === MYSQL ? ['mysql.service', 'mysqld.service'] : ['mariadb.service'],
      namedFile: usual.includes(main) ? undefined : main,
      places: this.#places,
      settings: { ...log, port: `${port}`, 'bind-address': bindableHere(bind), 'server-id': id },
    };
  }

  async endWaiting(): Promise<undefined> {
    await this.#execute(`set global ${this.#dialect.semiSync}_enabled = 0`);
    this.#kept.close();
  }

  async configure(): Promise<StepResult> {
    const { role, findings } = this.#request;
    const { main } = this.#places;
    // Data without a mark have never been koi's.
    if (role === 'parked' && !existsSync(this.#mark)) return undefined;
    const file = optionFileOf(main);
    await this.#files.write(file, optionText(this.#dialect, role, findings.settings));
    if (dirname(file) === dirname(main))
      await this.#files.edit(main, (text) => withLastLine(text, `!include ${bytesOf(file)}`));
    return {
      notes: [`${file} now contains the options that koi used to pass when it started the server`],
    };
  }

  async finish(): Promise<StepResult> {
    const { role } = this.#request;
    try {
      await this.#files.remove(join('/', this.#places.data, START_TRACE));
      if (role === 'parked') return void (await this.#files.remove(this.#mark));
      // The mark is removed just before the account, so its absence shows that nothing else was left to do.
      if (!existsSync(this.#mark) && (await this.#isAccountGone())) return undefined;
      if (role === 'follower') await this.#follow();
      const isLocked = role === 'follower' && this.#dialect.opensForAccounts;
      await (isLocked ? whileUnlocked(this.#kept, () => this.#tidy()) : this.#tidy());
      return undefined;
    } catch (error) {
      if (isStarting(error)) return notYet(error);
      throw error;
    } finally {
      this.#kept.close();
    }
  }

  /**
   * Reports whether both replication threads run. Only the accounts for the hosts' addresses are left, so it connects
   * to the address from which this host reaches the primary.
   */
  async follows(): Promise<StepResult> {
    const { port, password } = this.#settings;
    const host = await sourceTowardHost(this.#request.address);
    const tls = { ssl: { rejectUnauthorized: false } };
    const open = (more = {}) =>
      within(
        ANSWER_MAX,
        MysqlSession.open({ host, port, user: 'koi', password, ...more }, [
          this.#dialect.unlimited,
        ]),
      );
    try {
      const session = await open(tls).catch((error) =>
        lacksTls(error) ? open() : Promise.reject(error),
      );
      const { channel } = await session.use((one) => queryServerStatus(one, this.#dialect));
      return linkResult(channel?.receives === 'yes' && channel.executes);
    } catch (error) {
      if (!DENIALS.includes(errorNumberOf(error))) return notYet(error);
    }
    throw refused(
      `koi can no longer log in on ${this.#request.host}, so it cannot check whether the server is replicating`,
      `run \`${this.#dialect.showChannels}\` to check`,
    );
  }

  /**
   * The service's settings. A parked server gets an empty password, so that it can leave koi without its password file.
   */
  get #settings(): Settings {
    const { service, role } = this.#request;
    const password = role === 'parked' ? '' : passwordOf(this.#request);
    return settingsIn({ values: service.settings, password });
  }

  /** The path of the mark file. */
  get #mark(): string {
    return join('/', this.#places.data, 'koi.role');
  }

  /** Points replication at the primary with the account koi, which confirms no commits. A delay stays as it is. */
  async #follow(): Promise<void> {
    const dialect = this.#dialect;
    const source = { ...this.#settings, address: this.#request.address, user: 'koi' };
    const change = sourceStatement(dialect, source, dialect === MYSQL ? { ssl: 1 } : {});
    await this.#execute(`stop ${dialect.replica}`, change, `start ${dialect.replica}`);
  }

  /**
   * Removes the accounts, the table and the mark that only koi needs. On a MariaDB primary, gives administrators
   * READ_ONLY ADMIN back.
   */
  async #tidy(): Promise<void> {
    const { role, keepsStandbys, hosts } = this.#request;
    const session = await this.#kept.get();
    // On a standby that right would let root and its events write.
    const returnsRight = role === 'primary' && this.#dialect === MARIADB;
    for (const account of returnsRight ? await accountsOf(session, ADMINISTRATORS) : [])
      await this.#execute(`grant read_only admin on *.* to ${accountName(account)}`);
    const synchronousStandbys = standbyAccountCondition(
      this.#dialect,
      hosts.map(synchronousStandbyUser),
    );
    await this.#execute(...(await accountsOf(session, synchronousStandbys)).map(dropStatement));
    if (!keepsStandbys)
      await this.#execute(...(await accountsOf(session, PEER_ACCOUNTS)).map(dropStatement));
    if (role === 'primary')
      await this.#execute(
        'set sql_log_bin = 1',
        'drop table if exists mysql.koi_events',
        'set sql_log_bin = 0',
      );
    await this.#files.remove(this.#mark);
    await this.#execute('drop user koi@localhost');
  }

  /**
   * Whether koi@localhost has been dropped. A login then fails, or gets an account koi@% of 0.3.0 if that remains.
   */
  async #isAccountGone(): Promise<boolean> {
    const session = await this.#open('koi').catch(unlessDenied);
    const row = await session?.use((one) =>
      one.row('select current_user() name', v.object({ name: Text })),
    );
    return row?.name !== 'koi@localhost';
  }

  async #execute(...statements: readonly Statement[]): Promise<void> {
    const session = await this.#kept.get();
    for (const statement of statements) await session.run(statement, STATEMENT_MAX);
  }

  #open(user: string, pinned: readonly string[] = []): Promise<MysqlSession> {
    const { password } = this.#settings;
    const login = { socketPath: this.#places.socket, user, password, connectTimeout: 0 };
    return within(ANSWER_MAX, MysqlSession.open(login, [this.#dialect.unlimited, ...pinned]));
  }
}
