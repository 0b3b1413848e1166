// Detects the import of a dump with GTIDs on a MySQL primary. Such a dump adds to `gtid_purged`, and then writes its
// rows without the binary log. Only a copy brings them to a standby, and a copy made during the import would lack the
// rest. So when the import has ended, koi adds one more GTID, for which the primary refuses every standby with older
// data.
import * as v from 'valibot';
import { removeDurably, replaceDurably, textOf } from '../io/owned-files.ts';
import { isImport, mayBeImporting } from './core/missed-changes.ts';
import type { MysqlInstance } from './server/instance.ts';
import type { Connection, ServerStatus } from './server/questions.ts';
import { Count, type MysqlSession, Text } from './server/session.ts';
import { clientsOf } from './steps/clients.ts';
import { newAnchor } from './steps/mysql-flavor.ts';

/** The file with the UUID that will mark the end of an import, and the connections that were open at its start. */
const NOTE = 'koi.import';

/** Queries the connections that write to the binary log. It finds none if the performance schema is off. */
const LOGGING = `select processlist_id id from performance_schema.threads
  join performance_schema.variables_by_thread using (thread_id)
  where variable_name = 'sql_log_bin' and variable_value = 'ON'`;

/** The users who can set `gtid_purged`, also by a role. */
const ADMINISTRATORS = `with recursive admins (name) as (
    select user from mysql.user where super_priv = 'Y'
    union select user from mysql.global_grants where priv = 'SYSTEM_VARIABLES_ADMIN'
    union select to_user from mysql.role_edges join admins on from_user = name
  ) select name from admins`;

export interface Import {
  /** The UUID of the GTID that will mark the import's end. */
  readonly mark: string;
  /** The connections that may still be importing. */
  readonly connections: readonly Connection[];
}

export class ImportWatch {
  readonly #instance: MysqlInstance;
  /** The primary's GTIDs at the last observation. */
  #logged: string | undefined;

  constructor(instance: MysqlInstance) {
    this.#instance = instance;
  }

  /** Forgets the last observation. Called when the server is no longer the primary. */
  forget(): void {
    this.#logged = undefined;
  }

  /** Detects and records an import. Returns it until its end is marked, and otherwise undefined. */
  async find(serverStatus: ServerStatus, session: MysqlSession): Promise<Import | undefined> {
    const instance = this.#instance;
    const { role, dialect, agent } = instance;
    if (dialect.name !== 'MySQL' || role === undefined) return undefined;
    const file = instance.inData(NOTE);
    if (this.#logged !== undefined && isImport(this.#logged, serverStatus, role.cluster)) {
      const ids = (await clientsOf(instance, session)).map(({ id }) => id);
      await replaceDurably(file, [newAnchor(), ...ids].join(' '));
      agent.log(
        'gtid_purged was set outside of koi, for example by importing a dump with GTIDs: the standbys need new copies',
      );
    }
    this.#logged = serverStatus.logged;
    const [mark, ...ids] = textOf(file)?.split(' ') ?? [];
    if (mark === undefined) return undefined;
    if (serverStatus.logged.includes(mark)) return void (await removeDurably(file));
    const open = (await clientsOf(instance, session)).filter(({ id }) => ids.includes(`${id}`));
    const logging = (await session.rows(LOGGING, v.object({ id: Count }))).map(({ id }) => id);
    // The import may lock the tables of accounts. Then every user counts.
    const names = await session
      .rows(ADMINISTRATORS, v.object({ name: Text }))
      .catch(() => undefined);
    const administrators = names?.map(({ name }) => name);
    const connections = open.filter((one) => mayBeImporting(one, logging, administrators));
    return { mark, connections };
  }
}
