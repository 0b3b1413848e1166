// The rights that the role koi normally has through PUBLIC or pg_monitor. A server with tenants may revoke them there.
// The role then gets those that it lacks, since following a new primary, a rewind and a copy need them.

const CATALOGS = [
  'pg_roles',
  'pg_settings',
  'pg_stat_replication',
  'pg_replication_slots',
  'pg_tablespace',
];

/** The functions that koi, pg_rewind and the views above call, and that show or change the server's state. */
const FUNCTIONS = [
  'current_setting',
  'has_database_privilege',
  'has_function_privilege',
  'pg_control_checkpoint',
  'pg_create_physical_replication_slot',
  'pg_current_wal_flush_lsn',
  'pg_current_wal_insert_lsn',
  'pg_current_wal_lsn',
  'pg_drop_replication_slot',
  'pg_get_replication_slots',
  'pg_has_role',
  'pg_is_in_recovery',
  'pg_is_wal_replay_paused',
  'pg_last_wal_replay_lsn',
  'pg_ls_archive_statusdir',
  'pg_ls_waldir',
  'pg_show_all_settings',
  'pg_stat_get_activity',
  'pg_stat_get_wal_senders',
  'pg_tablespace_location',
  'pg_tablespace_size',
  'pg_walfile_name',
  'set_config',
];

const KOI = "to_regrole('koi')::oid";

/** A query for the rights that the role lacks, in the words of GRANT. */
export const LACKED_RIGHTS = `select 'usage on schema pg_catalog'
    where not has_schema_privilege(${KOI}, 'pg_catalog', 'usage')
  union all select 'select on ' || name from unnest('{${CATALOGS}}'::text[]) as name
    where not has_table_privilege(${KOI}, name, 'select')
  union all select 'execute on function ' || oid::regprocedure from pg_proc
    where proname = any ('{${FUNCTIONS}}') and pronamespace = 'pg_catalog'::regnamespace
      and not has_function_privilege(${KOI}, oid, 'execute')`;

/** Takes those rights back, except the ones on functions. */
export const REVOKE_CATALOGS = `revoke select on ${CATALOGS} from koi; revoke usage on schema pg_catalog from koi`;
