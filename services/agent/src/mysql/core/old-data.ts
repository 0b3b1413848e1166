// Which files a complete copy of the primary replaces. Only the server's own files are spare: a data directory is
// also its user's home, and has keys, dumps and mount points. Unknown files stay.

export interface OldEntry {
  readonly name: string;
  /** koi follows no link. `closed`: a directory in which the server's user cannot write. */
  readonly kind: 'file' | 'link' | 'directory' | 'mount' | 'closed';
  /** The names in a directory or a mount point. */
  readonly inner: readonly string[];
}

/** The contents of the old data directory and of the copy. All paths are relative to the data directory. */
export interface OldData {
  readonly entries: readonly OldEntry[];
  /** The files that the server's configuration and its indexes name as its own. */
  readonly named: ReadonlySet<string>;
  /** The entries that any option of the server points at or into. */
  readonly configured: ReadonlySet<string>;
  readonly copy: readonly OldEntry[];
  /** Whether MySQL would find tablespaces there. It searches all directories that are not hidden. */
  readonly hasTablespaces: (path: string) => boolean;
}

/** What happens to each old path when a copy replaces the data. */
export interface Replacement {
  /** The paths to remove. */
  readonly spare: readonly string[];
  readonly staying: readonly string[];
  /** These stay under a hidden name. */
  readonly hidden: readonly string[];
  /** These keep the copy from taking its place. */
  readonly obstacles: readonly string[];
}

/** Matches the server's own files: the names that no option changes, and the defaults. */
const OF_THE_SERVER = [
  /^(ib_logfile\d+|ibtmp\d+|ib_buffer_pool|undo_?\d{3}|undo_\d+_trunc\.log|.+\.ib[du])$/,
  /^#(ib_|innodb_|clone|sql|rocksdb|binlog_cache)/,
  /^(aria_log(\.\d+|_control)|ddl_recovery(-backup)?\.log|tc\.log|auto\.cnf)$/,
  /^((multi-)?master|relay-log)(-.+)?\.info$/,
  /^((mysql|mariadb)_upgrade_(info|history)|backup-my\.cnf)$/,
  /^(xtrabackup|mariadb_backup)_(binlog_pos_innodb|checkpoints|(binlog_|slave_)?info)$/,
  /^koi\.(role|paused|probe|helper|import|started|fault)(\.(koi-)?new)?$/,
];

/** Matches the name of a database's directory. The server encodes all other characters. */
const DATABASE = /^[\w@$]+$/;

/**
 * Matches the files that prove a directory to be a database. A file of InnoDB alone does not: it may be an export, or a
 * part of a backup.
 */
const OF_A_DATABASE = /^db\.opt$|\.(frm|sdi)$/;

const OF_A_TABLE = /\.(frm|ibd|isl|sdi|opt|par|MY[DI]|MA[DI]|MRG|TR[GN]|AR[MZ]|CS[MV])$/;

/** Decides what happens to one entry of the old data directory, or to the files in it. */
function replacementOf({ name, kind, inner }: OldEntry, old: OldData): Partial<Replacement> {
  const copied = old.copy.find((entry) => entry.name === name);
  const isFilled = copied !== undefined && copied.inner.length > 0;
  const [spare, staying, obstacles] = [
    { spare: [name] },
    { staying: [name] },
    { obstacles: [name] },
  ];
  if (old.named.has(name) || OF_THE_SERVER.some((form) => form.test(name)))
    return kind === 'mount' || kind === 'closed' ? obstacles : spare;
  if (kind === 'link') return isFilled || copied?.kind === 'file' ? spare : staying;
  if (copied !== undefined && (copied.kind === 'file') !== (kind === 'file')) return obstacles;
  if (kind === 'file') return copied === undefined ? staying : spare;
  const isDatabase =
    DATABASE.test(name) &&
    (isFilled || name === 'mysql' || inner.some((one) => OF_A_DATABASE.test(one)));
  const isTable = (one: string) =>
    (isDatabase && OF_A_TABLE.test(one)) || copied?.inner.includes(one) === true;
  // A file cannot be moved into another file system.
  if (kind !== 'directory') return isFilled || inner.some(isTable) ? obstacles : staying;
  const paths = (names: readonly string[]) => names.map((one) => `${name}/${one}`);
  const foreign = inner.filter((one) => !isTable(one) && !old.named.has(`${name}/${one}`));
  if (foreign.length === 0 && DATABASE.test(name) && !old.configured.has(name)) return spare;
  const tables = inner.filter(isTable);
  return tables.length === 0 ? staying : { spare: paths(tables), staying: paths(foreign) };
}

/**
 * Decides which paths in the old data directory are removed, kept or hidden when a copy replaces the data, and which
 * ones prevent that. It changes no file.
 */
export function planReplacement(old: OldData): Replacement {
  const parts = old.entries.map((entry) => replacementOf(entry, old));
  const rest = parts.flatMap(({ staying = [] }) => staying);
  const scanned = rest.filter((path) => !old.configured.has(path) && old.hasTablespaces(path));
  const isMount = (path: string) =>
    old.entries.some(({ name, kind }) => name === path && kind === 'mount');
  return {
    spare: parts.flatMap(({ spare = [] }) => spare),
    staying: rest.filter((path) => !scanned.includes(path)),
    hidden: scanned.filter((path) => !isMount(path)),
    obstacles: [...parts.flatMap(({ obstacles = [] }) => obstacles), ...scanned.filter(isMount)],
  };
}

/** The logs that an index lists. Undefined if the text is not that of an index. */
export function logsInIndex(text: string): readonly string[] | undefined {
  const lines = text.split('\n').filter((line) => line !== '');
  return lines.every((line) => /\.\d{6,}$/.test(line)) ? lines : undefined;
}
