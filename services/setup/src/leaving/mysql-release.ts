// Gives MariaDB or MySQL to systemd. The client runs as mysql, and logs in with koi's own account, which goes last.
import { existsSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Findings } from '@koi/lib/services/hand-back';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Said } from '../hosts/shell-host.ts';
import { call } from '../own-host/local-programs.ts';
import {
  type Flavor,
  followingStatements,
  lastDirectoryIn,
  literal,
  logOptions,
  OPTION_FILE,
  optionText,
  replicaWord,
} from './mysql-texts.ts';
import { ServerFiles, withLastLine } from './released-files.ts';
import type { Leaver, Release } from './service-release.ts';
import { enableUnit, namesFile, startUnit, usableUnit } from './systemd-units.ts';

const user = 'mysql';
const OWN = new ServerFiles(user);
const AROUND = new ServerFiles(user, { mayUseRoot: true });

/** The files that the server reads by default, the last one first. */
const USUAL_FILES = ['/etc/mysql/my.cnf', '/etc/my.cnf'];

const ACCESS_DENIED = /^ERROR (1045|1698)\b/m;

/** These could give themselves any right, so they have lost none that they were not meant to have. */
const ADMINISTRATORS = "super_priv = 'Y' and update_priv = 'Y' and user <> 'koi'";

class MysqlRelease implements Release {
  readonly needsTrial = true;
  readonly #flavor: Flavor;

  constructor(flavor: Flavor) {
    this.#flavor = flavor;
  }

  inspect(leaver: Leaver): Findings {
    const [data = '', socket = '', , , binaryLog] =
      OWN.read(`${leaver.record}.agent/places`)?.split('\n') ?? [];
    if (binaryLog === undefined)
      throw refused(
        'koi has not found the server since the boot',
        `\`koi-admin why ${leaver.host}\` shows the cause: correct it, or remove the service there`,
      );
    const main = leaver.setting('configuration') || USUAL_FILES.find((file) => existsSync(file));
    if (main === undefined)
      throw refused(`the server has no configuration: create ${USUAL_FILES.at(-1)}`);
    const places = { data, socket, main };
    AROUND.requireWritable(optionFileOf(main));
    const log = logOptions(binaryLog);
    if (leaver.role === 'parked') return { units: [], places, settings: log };
    const units =
      this.#flavor === 'mariadb' ? ['mariadb.service'] : ['mysql.service', 'mysqld.service'];
    const unit = usableUnit(units, `the server in ${data}`);
    if (!USUAL_FILES.includes(main) && !namesFile(unit, main))
      throw refused(
        `${unit} does not read ${main}`,
        `give it --defaults-file with \`systemctl edit ${unit}\``,
      );
    const answer = this.#run(leaver, places, ['select @@server_id, @@bind_address']);
    const [, id, bind] = /^(\d+)\t([\w.:,*%/-]+)$/.exec(answer) ?? [];
    if (id === undefined || bind === undefined)
      throw refused('the server does not tell its server_id and bind_address');
    const settings = {
      ...log,
      port: leaver.setting('port'),
      'bind-address': bind,
      'server-id': id,
    };
    return { units: [unit], places, settings };
  }

  endWaiting(leaver: Leaver, { places }: Findings): Said {
    const word = this.#flavor === 'mariadb' ? 'master' : 'source';
    return this.#call(leaver, places, [`set global rpl_semi_sync_${word}_enabled = 0`]);
  }

  async release(
    leaver: Leaver,
    { units: [unit], places, settings }: Findings,
  ): Promise<readonly string[]> {
    const { data = '', main = '' } = places;
    const mark = join(data, 'koi.role');
    const isMarked = OWN.read(mark) !== undefined;
    // Data without a mark have never been koi's.
    if (unit === undefined && !isMarked) return [];
    const file = optionFileOf(main);
    AROUND.write(file, optionText(this.#flavor, leaver.role, settings), 0o644);
    if (dirname(file) === dirname(main))
      AROUND.edit(main, (text) => withLastLine(text, `!include ${file}`));
    if (unit === undefined) {
      OWN.remove(mark);
      return [];
    }
    enableUnit(unit);
    const login = () => this.#call(leaver, places, ['select current_user()']);
    await startUnit(unit, () => !/^ERROR 2002\b/m.test(login().errors));
    // The mark goes just before the account, and so shows that nothing else was left to do.
    if (!isMarked && isAccountGone(login())) return [];
    if (leaver.role === 'follower') this.#follow(leaver, places);
    this.#change(leaver, places, this.#tidying(leaver, places));
    OWN.remove(mark);
    this.#change(leaver, places, ['drop user koi@localhost']);
    return [`${file} has the options that only koi's start gave`];
  }

  /**
   * The account that stays may ask for this, unless an anonymous account for localhost hides it. `mariadb-install-db`
   * creates such a one, and also an account for the server's own user.
   */
  follows(leaver: Leaver, { places }: Findings): boolean {
    const status = `show ${replicaWord(this.#flavor)} status`;
    for (const account of ['koi', user]) {
      const options = [`--user=${account}`, '--vertical', '--column-names'];
      const { out, errors } = this.#call(leaver, places, [status], options);
      if (!ACCESS_DENIED.test(errors))
        return out.match(/^\s*(Slave|Replica)_(IO|SQL)_Running: Yes$/gm)?.length === 2;
    }
    throw refused(
      `koi can no longer log in on ${leaver.host}, so it cannot see whether the server follows`,
      `\`${status}\` shows that. Drop the anonymous account ''@localhost, if there is one`,
    );
  }

  #follow(leaver: Leaver, places: Findings['places']): void {
    const password = AROUND.password(leaver.setting('password-file'));
    const login = { address: leaver.address, port: leaver.setting('port'), password };
    const unlogged = this.#flavor === 'mariadb' ? ['set sql_log_off = 1, slow_query_log = 0'] : [];
    const { succeeded, errors } = this.#call(leaver, places, [
      ...unlogged,
      ...followingStatements(this.#flavor, login),
    ]);
    // The client's text may quote the statement, which has the password.
    if (!succeeded)
      throw refused(
        `the server refuses to follow ${leaver.primary}: ${/^ERROR \d+/m.exec(errors) ?? 'no answer'}`,
      );
  }

  #tidying(leaver: Leaver, places: Findings['places']): readonly string[] {
    const accounts = (condition: string) =>
      this.#run(leaver, places, [
        `select hex(user), hex(host) from mysql.user where host <> '' and ${condition}`,
      ])
        .split('\n')
        .filter(Boolean)
        .map((row) =>
          row
            .split('\t')
            .map((hex) => literal(Buffer.from(hex, 'hex').toString()))
            .join('@'),
        );
    const isPrimary = leaver.role === 'primary';
    // On a standby that right would let root and its events write.
    const administrators = isPrimary && this.#flavor === 'mariadb' ? accounts(ADMINISTRATORS) : [];
    return [
      ...administrators.map((account) => `grant read_only admin on *.* to ${account}`),
      ...accounts("user like 'koi-%' and host = '%'").map((account) => `drop user ${account}`),
      ...(leaver.keepsStandbys ? [] : ["drop user if exists koi@'%'"]),
      ...(isPrimary ? ['set sql_log_bin = 1', 'drop table if exists mysql.koi_events'] : []),
    ];
  }

  /** Each host has its own accounts, so the standbys do not get these statements. */
  #change(leaver: Leaver, places: Findings['places'], statements: readonly string[]): void {
    const isLocked = this.#flavor === 'mysql' && leaver.role !== 'primary';
    const lock = (value: number) => (isLocked ? [`set global super_read_only = ${value}`] : []);
    // An event of root would write to the standby meanwhile.
    const hasEvents = isLocked && this.#run(leaver, places, ['select @@event_scheduler']) === 'ON';
    const events = (value: string) => (hasEvents ? [`set global event_scheduler = ${value}`] : []);
    const unlocked = [...events('OFF'), ...lock(0), ...statements, ...lock(1), ...events('ON')];
    this.#run(leaver, places, ['set sql_log_bin = 0', ...unlocked]);
  }

  #run(leaver: Leaver, places: Findings['places'], statements: readonly string[]): string {
    const { succeeded, out, errors } = this.#call(leaver, places, statements);
    if (succeeded) return out;
    throw refused(`the server does not obey koi's account: ${errors}`);
  }

  #call(
    { setting }: Leaver,
    { socket }: Findings['places'],
    statements: readonly string[],
    more: readonly string[] = [],
  ): Said {
    const client = join(setting('programs'), this.#flavor);
    const options = [
      '--batch',
      '--skip-column-names',
      '--binary-mode',
      '--default-character-set=utf8mb4',
    ];
    return call(
      [client, '--no-defaults', `--socket=${socket}`, '--user=koi', ...options, ...more],
      {
        user,
        env: { MYSQL_PWD: AROUND.password(setting('password-file')) },
        input: ["set sql_mode = ''", ...statements].map((statement) => `${statement};\n`).join(''),
      },
    );
  }
}

/** Without koi@localhost, a login gets the account of the standbys, if that has stayed. */
function isAccountGone({ out, errors }: Said): boolean {
  return ACCESS_DENIED.test(errors) || out === 'koi@%';
}

/** A file that the server reads after all others: in the last directory that it includes, or else by a new line. */
function optionFileOf(main: string): string {
  const directory = lastDirectoryIn(AROUND.read(main) ?? '');
  const isLast =
    directory !== undefined &&
    existsSync(directory) &&
    readdirSync(directory).every((name) => !name.endsWith('.cnf') || name <= OPTION_FILE);
  return join(isLast ? directory : dirname(main), OPTION_FILE);
}

export const MARIADB: Release = new MysqlRelease('mariadb');
export const MYSQL: Release = new MysqlRelease('mysql');
