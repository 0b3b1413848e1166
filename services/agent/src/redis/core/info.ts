// Reads a server's answer to INFO. What is not as expected counts as absent (A2).
import type { Bytes } from '../../core/facts/check.ts';
import type { Info, Replica } from './snapshot.ts';

const KEY_ACCESSES = ['rdb_changes_since_last_save', 'keyspace_hits', 'keyspace_misses'];

type Fields = ReadonlyMap<string, string>;

/** Parses a server's answer to INFO. Undefined if the text has no valid role, and so is not an answer of Redis. */
export function infoIn(text: string): Info | undefined {
  const fields = fieldsIn(text.split('\r\n'), ':');
  const role = fields.get('role');
  if (role !== 'master' && role !== 'slave') return undefined;
  const isOn = (name: string): boolean => fields.get(name) === '1';
  const named = (form: RegExp) => [...fields].filter(([name]) => form.test(name));
  const source = {
    address: fields.get('master_host') ?? '',
    port: Number(fields.get('master_port')),
  };
  // Without a link so far, this is -1, or counts from 1970.
  const downFor = wholeIn(fields, 'master_link_down_since_seconds');
  const offset = wholeIn(fields, `${role}_repl_offset`) ?? 0n;
  const received = wholeIn(fields, 'slave_read_repl_offset') ?? 0n;
  const connections =
    (wholeIn(fields, 'connected_clients') ?? 0n) + (wholeIn(fields, 'connected_slaves') ?? 0n);
  return {
    source: role === 'slave' ? source : undefined,
    isLinked: fields.get('master_link_status') === 'up',
    wasLinked: downFor !== undefined && downFor <= (wholeIn(fields, 'uptime_in_seconds') ?? 0n),
    unheardFor: Number(wholeIn(fields, 'master_last_io_seconds_ago') ?? downFor ?? 0),
    offset,
    unapplied: received > offset ? received - offset : 0n,
    hasBlockedClients: (wholeIn(fields, 'blocked_clients') ?? 0n) > 0n,
    replicationId: fields.get('master_replid') ?? '',
    formerReplicationId: fields.get('master_replid2') ?? '',
    formerEnd: wholeIn(fields, 'second_repl_offset') ?? 0n,
    replicas: named(/^slave\d+$/).map(([, line]) => replicaIn(line)),
    hasKeys: named(/^db\d+$/).length > 0,
    hasUnsavedWrites: (wholeIn(fields, 'rdb_changes_since_last_save') ?? 0n) > 0n,
    keys: new Map(
      named(/^db\d+$/).map(([name, line]) => [
        name,
        wholeIn(fieldsIn(line.split(','), '='), 'keys') ?? 0n,
      ]),
    ),
    isWritableReplica: fields.get('slave_read_only') === '0',
    failedWrites: wholeIn(fields, 'unexpected_error_replies') ?? 0n,
    keyAccesses: KEY_ACCESSES.reduce((sum, name) => sum + (wholeIn(fields, name) ?? 0n), 0n),
    freeConnections:
      Number(wholeIn(fields, 'maxclients') ?? Number.POSITIVE_INFINITY) - Number(connections),
    loading: isOn('loading')
      ? bytesIn(fields, 'loading_loaded_bytes', 'loading_total_bytes')
      : undefined,
    copying: isOn('master_sync_in_progress')
      ? bytesIn(fields, 'master_sync_read_bytes', 'master_sync_total_bytes')
      : undefined,
    writesAof: isOn('aof_enabled'),
    isRewritingAof: isOn('aof_rewrite_in_progress') || isOn('aof_rewrite_scheduled'),
    hasRewriteFailed: fields.get('aof_last_bgrewrite_status') !== 'ok',
    isSaving: isOn('rdb_bgsave_in_progress'),
    hasSaveFailed: fields.get('rdb_last_bgsave_status') !== 'ok',
  };
}

/** Extracts the number of connected clients and the size of the data set from an answer to INFO. */
export function usageIn(text: string): { readonly clients: number; readonly bytes: number } {
  const fields = fieldsIn(text.split('\r\n'), ':');
  const numberOf = (name: string) => Number(wholeIn(fields, name) ?? 0);
  return { clients: numberOf('connected_clients'), bytes: numberOf('used_memory_dataset') };
}

function fieldsIn(parts: readonly string[], separator: string): Fields {
  return new Map(
    parts.flatMap((part) => {
      const place = part.indexOf(separator);
      return place < 0 ? [] : [[part.slice(0, place), part.slice(place + 1)] as const];
    }),
  );
}

/** Returns a field as a non-negative integer, or undefined if it is missing or has another form. */
function wholeIn(fields: Fields, name: string): bigint | undefined {
  const text = fields.get(name) ?? '';
  return /^\d{1,19}$/.test(text) ? BigInt(text) : undefined;
}

function replicaIn(line: string): Replica {
  const fields = fieldsIn(line.split(','), '=');
  return {
    address: fields.get('ip') ?? '',
    port: Number(fields.get('port')),
    isOnline: fields.get('state') === 'online',
    offset: wholeIn(fields, 'offset') ?? 0n,
    lag: Number(wholeIn(fields, 'lag') ?? Number.POSITIVE_INFINITY),
  };
}

/** Reads the progress of a load or a copy from two fields. A copy that is sent without a file has no known total. */
function bytesIn(fields: Fields, done: string, total: string): Bytes {
  return {
    done: Number(wholeIn(fields, done) ?? 0),
    total: Number(wholeIn(fields, total)) || undefined,
  };
}
