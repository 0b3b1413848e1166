// The files that PostgreSQL and koi make in a data directory. Copies, rewinds and upgrades share this list.
const HEX = '[0-9A-F]';
const RELATION = /(t\d+_)?\d+(_fsm|_vm|_init)?(\.\d+)?/.source;
/** koi saves the rows of unlogged tables there. */
const SAVED_ROWS = `pgsql_tmp\\.koi(/${RELATION})?`;
const OF_A_DATABASE = `(${RELATION}|${SAVED_ROWS}|PG_VERSION|pg_filenode\\.map(\\.tmp)?|pg_internal\\.init(\\.\\d+)?)`;
const WAL_FILE = `(${HEX}{24}(\\.partial|\\.${HEX}{8}\\.backup)?|${HEX}{8}\\.history)`;

/** PostgreSQL's backups leave out files with such names. The agent's disk probe uses that. */
const TEMPORARY = 'pgsql_tmp(\\.koi|[\\d.]*)(/.+)?';

const IN_A_TABLESPACE = `(\\d+(/${OF_A_DATABASE})?|${TEMPORARY})`;

const IN_THE_WAL = `(${[
  WAL_FILE,
  `archive_status(/${WAL_FILE}\\.(ready|done))?`,
  `summaries(/(${HEX}+|temp)\\.summary)?`,
  'xlogtemp\\.\\d+|RECOVERYXLOG|RECOVERYHISTORY|koi\\.(fetched|compared)',
  TEMPORARY,
].join('|')})`;

const IN_THE_DATA = [
  `base(/${IN_A_TABLESPACE})?`,
  `global(/(${OF_A_DATABASE}|pg_control(\\.old)?))?`,
  `pg_wal(/${IN_THE_WAL})?`,
  `pg_(xact|commit_ts|subtrans|serial|notify|twophase|multixact/(members|offsets))(/${HEX}+)?`,
  'pg_multixact|pg_tblspc(/\\d+)?|pg_dynshmem(/mmap\\.\\d+)?|pg_snapshots(/[0-9A-F-]+)?',
  'pg_stat(_tmp)?(/\\w+\\.(stat|tmp))?',
  'pg_logical(/(replorigin_checkpoint|mappings(/map-[\\w-]+)?|snapshots(/[0-9A-F-]+\\.snap)?))?',
  'pg_replslot(/\\w+(/(state|xid-[\\w-]+\\.spill))?)?',
  'PG_VERSION|postmaster\\.(pid|opts)|(standby|recovery)\\.signal|promote|logrotate',
  '(current_logfiles|autoprewarm\\.blocks)(\\.tmp)?|postgresql\\.auto\\.conf\\.tmp',
  '(backup_label|tablespace_map)(\\.old)?|backup_manifest',
  'koi\\.(slots|backlog|origin|links|fault)(\\.new)?|[^/]*\\.koi-new',
  TEMPORARY,
].join('|');

/** Patterns for the relative paths that PostgreSQL or koi creates below each kind of directory. */
export const MADE_IN = {
  data: new RegExp(`^(${IN_THE_DATA})$`),
  wal: new RegExp(`^${IN_THE_WAL}$`),
  /** The directory of one version in a tablespace. */
  tablespace: new RegExp(`^${IN_A_TABLESPACE}$`),
};

/** These extensions keep a part of the database there. A copy replaces that, but pg_upgrade does not take it along. */
const OF_EXTENSIONS = /^(pg_tde|orioledb_(data|undo))$/;

const CACHES_OF_WAL_G = /^(\.wal-g|walg_data)$/;

/**
 * Whether this top-level entry of a data directory belongs to the database, so that a copy of the primary replaces it.
 */
export function isDataName(name: string): boolean {
  return !name.includes('/') && (MADE_IN.data.test(name) || OF_EXTENSIONS.test(name));
}

/**
 * Whether this entry of pg_wal is one that PostgreSQL, koi or WAL-G creates, so that a copy of the primary replaces it.
 */
export function isWalName(name: string): boolean {
  return MADE_IN.wal.test(name) || CACHES_OF_WAL_G.test(name);
}
