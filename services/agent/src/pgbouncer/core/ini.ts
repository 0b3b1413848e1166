// Understands pgbouncer.ini as far as koi has to, and writes the copy with which PgBouncer runs. A copy keeps a mistake
// in the user's file from stopping the reload of a switchover. PgBouncer itself judges the values.

/** A line that is neither blank, nor a comment, nor an `%include`. */
export interface IniLine {
  /** FILE:LINE */
  readonly place: string;
  readonly text: string;
}

interface Entry extends IniLine {
  readonly section: string;
  /** Empty if the line sets nothing. */
  readonly key: string;
  readonly value: string;
}

/** After one failed login, as in any failover, PgBouncer would not try again for 15 s. */
const LOGIN_RETRY = 'server_login_retry = 0.1';

/**
 * The settings that koi's copy leaves out. koi sets the first itself. The pooler starts as its user, so it could not
 * change to another.
 */
const REPLACED = ['server_login_retry', 'user'];

/** The directory of a socket that does not exist: clients wait, instead of reaching a standby on this host. */
const NO_PRIMARY = '/koi-knows-no-primary';

/**
 * Splits a line of pgbouncer.ini into trimmed statements: none for a comment or blank line, and several if a heading
 * has more after it. PgBouncer trims only ASCII white space, but koi also drops a byte-order mark.
 */
export function statementsIn(line: string): readonly string[] {
  const text = line.replaceAll(/^[\ufeff \t-\r]+|[ \t-\r]+$/g, '');
  if (/^([#;]|$)/.test(text)) return [];
  const [, heading, rest = ''] = /^(\[[^\]]*\])(.*)$/s.exec(text) ?? [];
  return heading === undefined ? [text] : [heading, ...statementsIn(rest)];
}

/** Parses an integer like strtol(3), for which a leading 0 means octal. */
function integerIn(text: string): number {
  return /^0\d/.test(text) ? Number.parseInt(text, 8) : Number(text);
}

function entriesOf(lines: readonly IniLine[]): readonly Entry[] {
  let section = '';
  return lines.map((line) => {
    section = /^\[([^\]]*)\]/.exec(line.text)?.[1] ?? section;
    const [, key = '', value = ''] =
      /^([\w.*-]+|'(?:[^']|'')*')[ \t]*=[ \t]*(.*)$/s.exec(line.text) ?? [];
    return { ...line, section, key: unquoted(key), value };
  });
}

function unquoted(word: string): string {
  return word.startsWith("'") ? word.slice(1, -1).replaceAll("''", "'") : word;
}

/** A parameter in the line of a database or a user. Only a space ends a value, and a tab does not. */
function parameterOf({ value }: Entry, name: string): string | undefined {
  const pairs = [...value.matchAll(/([^ =]+) *= *('(?:[^']|'')*'|[^ ]*)/g)];
  const found = pairs.findLast(([, key]) => key === name)?.[2];
  return found && unquoted(found);
}

function isDatabase({ section, key }: Entry): boolean {
  return section === 'databases' && key !== '';
}

/** Whether the entry is a database without `host=`, which koi points at the primary. */
function followsPrimary(entry: Entry): boolean {
  return isDatabase(entry) && parameterOf(entry, 'host') === undefined;
}

/** A parsed pgbouncer.ini, with its includes expanded. */
export class PoolerIni {
  readonly lines: readonly IniLine[];
  readonly #entries: readonly Entry[];
  /** The last line of each database, by name. Every observation looks up the database of each pool. */
  readonly #databases: ReadonlyMap<string, Entry>;

  constructor(lines: readonly IniLine[]) {
    this.lines = lines;
    this.#entries = entriesOf(lines);
    this.#databases = new Map(this.#entries.filter(isDatabase).map((entry) => [entry.key, entry]));
  }

  /** The settings of the section [pgbouncer]. Each such heading resets all settings except auth_file. */
  get settings(): ReadonlyMap<string, string> {
    const start = this.#entries.findLastIndex(({ text }) => text.startsWith('[pgbouncer]'));
    const own = this.#entries.filter(
      ({ section, key }, index) =>
        section === 'pgbouncer' && key !== '' && (index > start || key === 'auth_file'),
    );
    return new Map(own.map(({ key, value }) => [key, value]));
  }

  get port(): number {
    return integerIn(this.settings.get('listen_port') ?? '6432');
  }

  isOn(setting: string): boolean {
    return integerIn(this.settings.get(setting) ?? '0') !== 0;
  }

  get socketDirectory(): string {
    return this.settings.get('unix_socket_dir') ?? '/tmp';
  }

  /** The names that clients use. `*` stands for all. */
  get databases(): readonly string[] {
    return this.#entries.filter(isDatabase).map(({ key }) => key);
  }

  /** Whether it may admit users that its auth_file lacks. */
  get asksForUsers(): boolean {
    const hasOwnUser = (entry: Entry) => isDatabase(entry) && parameterOf(entry, 'auth_user');
    const isExternal = /^(any|pam|ldap)$/i.test(this.settings.get('auth_type') ?? '');
    return isExternal || this.settings.has('auth_user') || this.#entries.some(hasOwnUser);
  }

  /** The places of the databases whose host koi chooses. */
  get followingPlaces(): readonly string[] {
    return this.#entries.filter(followsPrimary).map(({ place }) => place);
  }

  /** The place of the first setting that names a file by a relative path. */
  get relativePlace(): string | undefined {
    const isRelative = ({ section, key, value }: Entry) =>
      section === 'pgbouncer' && /(_|^log|^pid)file$/.test(key) && /^[^/]/.test(value);
    return this.#entries.find(isRelative)?.place;
  }

  /** The ports at which the databases expect the primary. */
  get serverPorts(): readonly number[] {
    const ports = this.#entries
      .filter(followsPrimary)
      .map((entry) => Number.parseInt(parameterOf(entry, 'port') ?? '5432', 10));
    return [...new Set(ports)];
  }

  /** Whether PgBouncer compares the server's certificate with the host that it was given. */
  get needsName(): boolean {
    return this.settings.get('server_tls_sslmode')?.toLowerCase() === 'verify-full';
  }

  /** Returns a copy in which `change` has replaced each value of the section [pgbouncer]. */
  withValues(change: (key: string, value: string) => string): PoolerIni {
    return new PoolerIni(
      this.#entries.map(({ place, text, section, key, value }) => ({
        place,
        text: section === 'pgbouncer' && key !== '' ? `${key} = ${change(key, value)}` : text,
      })),
    );
  }

  /** Returns a copy without these settings of the section [pgbouncer]. */
  without(...settings: readonly string[]): PoolerIni {
    return new PoolerIni(
      this.#entries.filter(
        ({ section, key }) => section !== 'pgbouncer' || !settings.includes(key),
      ),
    );
  }

  /** Those of these files that no setting names. */
  unnamed(files: readonly string[]): readonly string[] {
    return files.filter((file) => !this.#entries.some(({ value }) => value === file));
  }

  /** Whether koi chooses the host of the database that clients know by this name. */
  follows(database: string): boolean {
    const entry = this.#databases.get(database) ?? this.#databases.get('*');
    // koi cannot give a command for a database whose name is not UTF-8.
    const isUsable = database !== 'pgbouncer' && !database.includes('\ufffd');
    return isUsable && entry !== undefined && followsPrimary(entry);
  }

  /** Why koi cannot use this configuration although PgBouncer could, or undefined if it can. */
  get objection(): string | undefined {
    if (!this.#entries.some(followsPrimary))
      return (
        'no database entry points to the primary: ' +
        'under [databases], add one without "host=", or "* =" for all databases'
      );
    if (this.settings.size === 0) return 'it has no settings: add them under [pgbouncer]';
    if (this.socketDirectory.startsWith('/')) return undefined;
    return 'koi controls PgBouncer through its Unix socket: set unix_socket_dir to a directory';
  }

  /** The databases and users whose clients keep a server for their whole session, each with its place. */
  get sessionPools(): readonly string[] {
    const usual = this.settings.get('pool_mode') ?? 'session';
    const modeOf = (entry: Entry) => {
      if (entry.section === 'users') return parameterOf(entry, 'pool_mode');
      return followsPrimary(entry) ? (parameterOf(entry, 'pool_mode') ?? usual) : undefined;
    };
    return this.#entries
      .filter((entry) => modeOf(entry)?.toLowerCase() === 'session')
      .map(
        ({ section, key, place }) =>
          `the ${section === 'users' ? 'user' : 'database'} ${key} (${place})`,
      );
  }

  /**
   * Returns the lines with which PgBouncer runs: each database without a host gets `address`, and [pgbouncer] gets
   * `ownSetting`. `address` is empty if no primary is known.
   */
  pointedAt(address: string, ownSetting = LOGIN_RETRY): readonly IniLine[] {
    return this.#entries.flatMap((entry) => {
      const { place, text, section, key } = entry;
      if (section === 'pgbouncer' && REPLACED.includes(key)) return [];
      // Each such heading sets all settings back, so koi cannot append a section of its own.
      if (text.startsWith('[pgbouncer]'))
        return [
          { place, text },
          { place, text: ownSetting },
        ];
      return {
        place,
        text: followsPrimary(entry) ? `${text} host=${address || NO_PRIMARY}` : text,
      };
    });
  }
}
