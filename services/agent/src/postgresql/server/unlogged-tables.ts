// Names the primary's unlogged tables and sequences, which every change of the primary empties.
import type { Duration, Instant } from '@koi/lib/base/time';
import { now } from '../../io/waiting.ts';
import { withShortSession } from './database-usage.ts';
import type { Instance } from './instance.ts';
import { textsFrom } from './questions.ts';
import { databasesWithUnlogged } from './unlogged-files.ts';

/** How long the names are reused. A session in a user's database is in the way of a DROP DATABASE. */
const NAMES_AGE_MAX: Duration = 60_000;

/** More databases than these are not asked, since a check has room for only a few names. */
const DATABASES_MAX = 3;

const DATABASES = textsFrom(
  'select datname::text from pg_database where oid = any ($1::oid[]) order by datname',
);

const RELATIONS = textsFrom(
  `select format('%I.%I.%I', current_database(), nspname, relname)
    from pg_class join pg_namespace space on space.oid = relnamespace
    where relpersistence = 'u' and relkind in ('r', 'S') order by relkind = 'S', 1 limit 4`,
);

export class UnloggedTables {
  readonly #instance: Instance;
  #last:
    | { readonly ids: string; readonly at: Instant; readonly names: readonly string[] }
    | undefined;

  constructor(instance: Instance) {
    this.#instance = instance;
  }

  /** Returns some names, as DATABASE.SCHEMA.TABLE. It connects only to databases whose files show such tables. */
  async find(): Promise<readonly string[]> {
    const { data, places, local, address } = this.#instance;
    const ids = (await databasesWithUnlogged(data, places.version)).join();
    if (ids === '') return [];
    if (this.#last?.ids === ids && now() - this.#last.at < NAMES_AGE_MAX) return this.#last.names;
    const names: string[] = [];
    for (const database of (await local.ask(DATABASES, [`{${ids}}`])).slice(0, DATABASES_MAX)) {
      // The files are proof enough if the database admits no session, or the table is not committed yet.
      const found = await withShortSession({ ...address, database }, (session) =>
        session.ask(RELATIONS),
      ).catch(() => []);
      names.push(...(found.length > 0 ? found : [`a table in the database ${database}`]));
    }
    this.#last = { ids, at: now(), names };
    return names;
  }
}
