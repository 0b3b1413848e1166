// PostgreSQL's part in the copy of a configuration.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { CopyRequest } from '@koi/lib/services/configuration-copy';
import * as v from 'valibot';
import { type ConfiguredServer, NOT_RUNNING } from '../configuration/configured-server.ts';
import { lastValue, type Tree } from '../configuration/core/configuration-tree.ts';
import { restartNote } from '../configuration/core/restart-notes.ts';
import { POSTGRESQL_SETTINGS } from '../io/agent-settings.ts';
import { settingsOf } from '../io/call-settings.ts';
import { becomesTrue } from '../io/waiting.ts';
import { ruleAgainstPostgres } from './core/access-rules.ts';
import { isOn } from './core/configuration-facts.ts';
import { MIRRORED } from './core/server-settings.ts';
import { ACCESS_RULES, POSTGRES_RULES, SETTINGS, shownSetting } from './core/syntax.ts';
import { findNeeds, missingForClients, missingForStart } from './installed-parts.ts';
import { AUTO_FILE } from './server/auto-settings.ts';
import { withShortSession } from './server/database-usage.ts';
import type { LocalAddress } from './server/local-session.ts';
import { askSetting, findPlaces, hasData, type Places } from './server/places.ts';
import { postmasterOf, signalServer } from './server/postmaster.ts';
import { textsFrom } from './server/questions.ts';
import type { Question } from './server/session.ts';
import { type TrialPlaces, tryConfiguration } from './trial-start.ts';

const RELOAD_MAX: Duration = 10_000;

const LOADED_AT = textsFrom('select pg_conf_load_time()::text');

const Pending = v.object({
  name: v.string(),
  running: v.string(),
  filed: v.string(),
  isRaised: v.boolean(),
});

/**
 * Lists the settings that wait for a restart. The mirrored ones ($1) are compared with the files, since koi's command
 * line hides that they wait: a standby starts with values as high as its primary's.
 */
const PENDING: Question<readonly v.InferOutput<typeof Pending>[]> = {
  answer: v.array(Pending),
  text: `select coalesce(json_agg(json_build_object('name', name, 'running', current_setting(name),
      'filed', coalesce(filed, 'its default'), 'isRaised', is_lower and pg_is_in_recovery()) order by name), '[]')
    from pg_settings s
    left join (select distinct on (name) lower(name) as name, setting as filed from pg_file_settings
      order by name, seqno desc) f using (name),
    lateral (select case when name = any(string_to_array($1, ',')) and filed ~ '^[1-9][0-9]{0,8}$'
      then filed::int - s.setting::int end as rise) r,
    lateral (select coalesce(rise < 0, false) as is_lower) l
    where coalesce(rise <> 0, pending_restart and source <> 'command line')`,
};

/** Reloads the server's configuration. Returns notes for the administrator, such as which settings need a restart. */
async function reload({ data }: Places, address: LocalAddress): Promise<readonly string[]> {
  const status = postmasterOf(data)?.status;
  if (status === undefined) return [NOT_RUNNING];
  if (status !== 'ready') {
    signalServer(data, 'SIGHUP');
    return [
      'the server is not responding yet: `koi-admin get-cluster` will show what needs a restart',
    ];
  }
  // A new session has what the main process has loaded.
  const loadedAt = async () =>
    (await withShortSession(address, (one) => one.ask(LOADED_AT))).join();
  const before = await loadedAt();
  signalServer(data, 'SIGHUP');
  const waiting = { limit: RELOAD_MAX, signal: new AbortController().signal, every: 50 };
  if (!(await becomesTrue(async () => (await loadedAt()) !== before, waiting)))
    throw new Error('the server did not reload its configuration: check its log');
  const pending = await withShortSession(address, (one) => one.ask(PENDING, [MIRRORED.join()]));
  return pending.map(({ name, running, filed, isRaised }) => {
    const note = restartNote(name, shownSetting(name, running), shownSetting(name, filed));
    return isRaised ? `${note}, but a standby's value cannot be lower than its primary's` : note;
  });
}

/** Returns a message if pg_hba.conf would refuse koi's local login as postgres, or else an empty list. */
function lockOutFaults({ rules }: Places, tree: Tree): readonly string[] {
  const text = tree.files.find(({ path }) => path === rules)?.text ?? '';
  // The server rejects a client that no line admits.
  const line = ruleAgainstPostgres(`${text.trimEnd()}\nlocal all all reject`);
  if (line === undefined) return [];
  return [`${rules}:${line} would lock koi out. Put this line first: local all postgres peer`];
}

/** Adds the path of pg_ident.conf to the server's paths. */
async function trialPlaces(places: Places): Promise<TrialPlaces> {
  const { bin, configuration, data } = places;
  const file = join(configuration, 'postgresql.conf');
  if (existsSync(file)) {
    const { succeeded, out, errors } = await askSetting(bin, 'ident_file', configuration, file);
    if (!succeeded) throw new Error(`PostgreSQL rejects its configuration: ${errors}`);
    return { ...places, mappings: out };
  }
  // Then the files come with the copy of the data.
  if (configuration === data) return { ...places, mappings: join(data, 'pg_ident.conf') };
  // pg_createcluster cannot adopt a data directory without configuration files.
  const keep = existsSync(join(data, 'PG_VERSION'))
    ? `. To keep the data in ${data}, rename that directory first, and then put it back in place of the new one`
    : '';
  throw new Error(
    `${file} does not exist: create the server's files, for example with pg_createcluster${keep}`,
  );
}

/**
 * Finds this host's server, and returns what `koi-setup copy-config` needs of it: its configuration files, and
 * functions that check and reload them. Rejects if the server's paths are uncertain.
 */
export async function findPostgres({ service }: CopyRequest): Promise<ConfiguredServer> {
  const settings = settingsOf(POSTGRESQL_SETTINGS, service.settings);
  const found = await findPlaces(settings);
  if (found.doubt !== undefined) throw new Error(found.doubt);
  const places = await trialPlaces(found);
  const { configuration, data, version } = places;
  const address = { sockets: settings.sockets, port: settings.port, version };
  const files = [
    ['postgresql.conf', join(configuration, 'postgresql.conf'), SETTINGS],
    [AUTO_FILE, join(data, AUTO_FILE), SETTINGS],
    ['pg_hba.conf', places.rules, ACCESS_RULES],
    ['pg_ident.conf', places.mappings, ACCESS_RULES],
  ] as const;
  return {
    rules: POSTGRES_RULES,
    differs: settings.differs,
    roots: files.map(([role, path, syntax]) => ({
      role,
      path,
      syntax,
      isRoots: path === join(configuration, role),
    })),
    version: `PostgreSQL ${version}`,
    data,
    awaitsData: !hasData(data),
    copiesFiles: true,
    opensFile: (_, tree) => isOn(lastValue(tree, 'ssl')),
    needs: (tree) =>
      findNeeds(places, address, tree).catch((error) => {
        throw new Error([messageOf(error), ...lockOutFaults(places, tree)].join('\n'));
      }),
    lacking: (tree, needs) => missingForClients(places, tree, needs, settings.differs),
    async mistakes(stage, needs) {
      const missing = await missingForStart(places, stage.tree, needs);
      if (missing.length > 0) return missing;
      return [...(await tryConfiguration(places, stage)), ...lockOutFaults(places, stage.tree)];
    },
    reload: () => reload(places, address),
  };
}
