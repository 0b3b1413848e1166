// What the agent asks for the comparison of a standby with its primary (T5), and the form of the file with a profile.
import * as v from 'valibot';
import type { Question } from './session.ts';

/**
 * The file in which the agent publishes its server's profile. Backups, copies and pg_rewind leave out the files of this
 * directory, and the role koi may read them.
 */
export const PROFILE_FILE = 'pg_stat_tmp/koi.stat';

/** About 18,000 lines of pg_hba.conf. */
export const PROFILE_BYTES_MAX = 10_000_000;

const Text = v.nullable(v.string());
const Texts = v.array(v.string());
const Versions = v.array(v.object({ name: v.string(), version: v.string() }));
const Sorting = { name: v.string(), recorded: Text, actual: Text };

const Settings = v.array(
  v.object({
    name: v.string(),
    value: v.string(),
    filed: v.string(),
    isSet: v.boolean(),
    isPending: v.boolean(),
    isText: v.boolean(),
  }),
);

const Rules = v.array(
  v.object({
    place: v.string(),
    type: v.string(),
    databases: Texts,
    users: Texts,
    address: Text,
    netmask: Text,
    method: v.string(),
    options: Texts,
    digest: v.string(),
  }),
);

const Mappings = v.array(
  v.object({ place: v.string(), map: v.string(), systemUser: v.string(), role: v.string() }),
);

const Databases = v.array(v.object({ ...Sorting, locales: Texts }));

/** The rows of a query as a JSON list, in their order. */
function rows(query: string): string {
  return `to_json(array(select to_json(found) from (${query}) as found))`;
}

/** Returns the SQL column `place`, a rule's file and line. From PostgreSQL 16 on, a file can include others. */
function placeIn(setting: string): string {
  return `coalesce(to_jsonb(line) ->> 'file_name', current_setting('${setting}')) || ':' || line_number as place`;
}

/**
 * Selects the settings that clients get. If koi's session or the role postgres overrides one, the files give the value.
 * A listen_addresses in koi's own file, as 0.3.0 has written it, is not the host's choice.
 */
const SETTINGS = `select name,
    case when source is null or source ~ 'client|user|database|global|session' then filed
      else current_setting(name) end as value,
    filed, "isSet", coalesce(pending_restart, false) as "isPending", coalesce(vartype = 'string', true) as "isText"
  from (select name, source, vartype, context, pending_restart, line.setting is not null as "isSet",
      coalesce(line.setting, boot_val, '') as filed
    from (select lower(name) as name, source, vartype, context, pending_restart, boot_val from pg_settings) as running
    full join (select distinct on (lower(name)) lower(name) as name, setting from pg_file_settings
      where name is not null and not (name = 'listen_addresses' and sourcefile ~ '^/run/koi')
      order by lower(name), seqno desc) as line using (name)) as joined
  where context is distinct from 'internal' and (source is not null or name like '%.%') order by name`;

/**
 * Selects the lines of pg_hba.conf. One that can match nobody, such as hostssl without TLS, has an error but is loaded.
 */
const RULES = `select ${placeIn('hba_file')}, type, database as databases, user_name as users, address, netmask,
    auth_method as method,
    array(select case when one ~ '^(map|clientcert|clientname)=' then one else split_part(one, '=', 1) || '=...' end
      from unnest(options) as one) as options,
    encode(sha256(textsend(coalesce(options::text, ''))), 'hex') as digest
  from pg_hba_file_rules as line where type is not null`;

const MAPPINGS = `select ${placeIn('ident_file')}, map_name as map, sys_name as "systemUser", pg_username as role
  from pg_ident_file_mappings as line where error is null`;

/** Returns SQL that evaluates `answer` only if the file named by `setting` exists. The views fail without the file. */
function ifFileExists(setting: string, answer: string, otherwise: string): string {
  return `case when (pg_stat_file(current_setting('${setting}'), true)).size is null
    then ${otherwise} else ${answer} end`;
}

function readingOf(setting: string, lines: string, mistakes: string): string {
  return `json_build_object('file', current_setting('${setting}'),
    'lines', ${ifFileExists(setting, rows(lines), `'[]'::json`)},
    'hasMistake', ${ifFileExists(setting, `exists (select from ${mistakes})`, 'true')})`;
}

/** Returns SQL for this host's collation version of a provider: `c` for the C library, `i` for ICU. */
function collationVersionSql(provider: string): string {
  return `(select pg_collation_actual_version(oid) from (select oid from pg_collation
    where collprovider = '${provider}' and collversion is not null order by oid limit 1) as first)`;
}

const reading = <Lines extends v.GenericSchema>(lines: Lines) =>
  v.object({ file: v.string(), lines, hasMistake: v.boolean() });

const Description = v.object({
  loadedAt: v.string(),
  settings: Settings,
  access: reading(Rules),
  mappings: reading(Mappings),
  extensions: Versions,
  libraryDirectory: v.string(),
  extensionDirectory: v.string(),
  sorters: v.string(),
  databases: Databases,
});

/**
 * The server's part of a profile. Ask it in a new session, which has the time of the server's last reload and knows
 * what needs a restart.
 */
export const DESCRIPTION: Question<v.InferOutput<typeof Description>> = {
  answer: Description,
  text: `select json_build_object(
      'loadedAt', extract(epoch from pg_conf_load_time())::text,
      'settings', ${rows(SETTINGS)},
      'access', ${readingOf('hba_file', RULES, 'pg_hba_file_rules where type is null')},
      'mappings', ${readingOf('ident_file', MAPPINGS, 'pg_ident_file_mappings where error is not null')},
      'extensions', ${rows(`select name, coalesce(default_version, '') as version
        from pg_available_extensions() order by name`)},
      'libraryDirectory', (select setting from pg_config where name = 'PKGLIBDIR'),
      'extensionDirectory', (select setting || '/extension' from pg_config where name = 'SHAREDIR'),
      'sorters', concat(${collationVersionSql('c')}, ' ', ${collationVersionSql('i')}),
      'databases', ${rows(`select datname as name, array[datcollate, datctype] as locales,
        datcollversion as recorded, pg_database_collation_actual_version(oid) as actual
        from pg_database where datallowconn and datconnlimit <> -2 order by datname`)})`,
};

const Used = v.object({
  extensions: Versions,
  libraries: Texts,
  collations: v.array(v.object({ ...Sorting, locale: Text })),
});

/**
 * The extensions, libraries and collations that the current database uses. Roles and databases may preload libraries of
 * their own.
 */
export const USED: Question<v.InferOutput<typeof Used>> = {
  answer: Used,
  text: `select json_build_object(
      'extensions', ${rows('select extname as name, extversion as version from pg_extension order by extname')},
      'libraries', array(select probin from pg_proc where probin is not null and oid >= 16384
        union select unnest(string_to_array(split_part(line, '=', 2), ','))
        from pg_db_role_setting, unnest(setconfig) as line where starts_with(line, 'session_preload_libraries=')
          and setdatabase in (0, (select oid from pg_database where datname = current_database()))),
      'collations', ${rows(`select collname as name, case when collprovider = 'c' then collcollate end as locale,
        collversion as recorded, pg_collation_actual_version(oid) as actual from pg_collation
        where oid in (select refobjid from pg_depend where refclassid = 'pg_collation'::regclass)`)})`,
};

const ruleFile = <Lines extends v.GenericSchema>(lines: Lines) =>
  v.object({ file: v.string(), loaded: lines, next: lines });

const Published = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    loadedAt: v.string(),
    profile: v.object({
      version: v.number(),
      settings: Settings,
      access: ruleFile(Rules),
      mappings: ruleFile(Mappings),
      certificate: v.nullable(
        v.object({ file: v.string(), isExpired: v.boolean(), authority: Text, names: Texts }),
      ),
      clientAuthorities: v.array(v.object({ name: v.string(), key: v.string() })),
      extensions: Versions,
      libraryDirectory: v.string(),
      libraries: Texts,
      locales: Texts,
      sorters: v.string(),
      databases: Databases,
      unusableLocales: Texts,
      unboundAddresses: Texts,
      isLocalOnly: v.optional(v.boolean()),
    }),
  }),
);

/**
 * Parses the file in which an agent publishes its server's profile. Returns undefined for a file that a power cut has
 * emptied, or that another release has written in another form.
 */
export function parsePublishedProfile(text: string): v.InferOutput<typeof Published> | undefined {
  const { success, output } = v.safeParse(Published, text);
  return success ? output : undefined;
}

/** Reads the primary's profile file in hexadecimal, as the role koi. Empty if no agent keeps the file up to date. */
export const PUBLISHED: Question<string> = {
  answer: v.string(),
  text: `select to_json(coalesce(
    case when (pg_stat_file('${PROFILE_FILE}', true)).modification > now() - interval '10 minutes'
      then encode(pg_read_binary_file('${PROFILE_FILE}', 0, ${PROFILE_BYTES_MAX}, true), 'hex') end, ''))`,
};
