// The requests that `koi-setup add-service-step` carries out on its own host. Each request can be repeated, and may
// come from another release.
import * as v from 'valibot';
import { Needs } from '../settings/agent-traits.ts';
import { listOf, Names, Written } from './host-inventory.ts';

function request<const Kind extends string, Fields extends v.ObjectEntries>(
  kind: Kind,
  fields: Fields,
) {
  return v.object({ kind: v.literal(kind), ...fields });
}

/** A service to add. `path`: its directory, relative to the services directory. `text`: its koi-service.yaml. */
const NewService = v.object({ path: v.string(), text: v.string() });

export type NewService = v.InferOutput<typeof NewService>;

/**
 * What the agent's dry run must report about a host's data. `unasked`: the host has none. `shown`: anything.
 * `accepted`: that the agent can manage them. `kept`: also that it leaves them as they are.
 */
const DataCheck = v.picklist(['unasked', 'shown', 'accepted', 'kept']);

export type DataCheck = v.InferOutput<typeof DataCheck>;

const Peer = v.object({ name: v.string(), address: v.string() });

/**
 * A PostgreSQL cluster such as `17/main`. The form is checked, since root makes a path of this name, and the database's
 * user may have chosen it (A1).
 */
const DebianCluster = v.pipe(v.string(), v.regex(/^\d+\/\w[\w.-]*$/));

const InventoryQuestion = request('inventory', {
  agent: v.string(),
  settings: Written,
  passwords: Names,
  /** What the agent needs, since the host may lack a local agent so far. Absent: the host reads that itself. */
  needs: v.optional(Needs),
  /** The settings of the PostgreSQL service that a pooler is for. */
  database: v.optional(Written),
});

export type InventoryQuestion = v.InferOutput<typeof InventoryQuestion>;

export const AddingRequest = v.variant('kind', [
  request('catalog', { agent: v.string() }),
  InventoryQuestion,
  // `version`: the one that the first package must have. Empty: any.
  request('install', { packages: Names, version: v.string() }),
  // Does nothing if the host has an rsync that koi can use.
  request('install-rsync', {}),
  // For `remove-host`: drops the replication slots that keep WAL for that host.
  request('forget-host', { name: v.string() }),
  request('create-cluster', { cluster: DebianCluster, port: v.number() }),
  // Stops an empty cluster, also for the next boot.
  request('stop-cluster', { cluster: DebianCluster }),
  request('create-data', { agent: v.string() }),
  // Does nothing if the file has a password.
  request('make-password', { file: v.string(), agent: v.string(), settings: Written }),
  // Prints secrets, for `configure-pooler`.
  request('pack-logins', { database: Written }),
  request('configure-pooler', { file: v.string() }),
  request('disable-unit', { unit: v.string(), stops: v.boolean() }),
  // Disables a timer. `lastRun`: a run on another host that this one must not repeat, in seconds since 1970, or 0.
  request('take-timer', { unit: v.string(), stops: v.boolean(), lastRun: v.number() }),
  request('try-port', { port: v.number(), address: v.string(), peers: listOf(Peer) }),
  // `passwords`: files that need not exist yet, as in a dry run.
  request('check', { ...NewService.entries, agent: v.string(), passwords: Names, data: DataCheck }),
  request('place', NewService.entries),
]);

export type AddingRequest = v.InferOutput<typeof AddingRequest>;
