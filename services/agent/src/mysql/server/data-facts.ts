// Reads facts from the files in a data directory, without asking a server.
import { existsSync, statSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { namesIn, textOf } from '../../io/owned-files.ts';
import { relayLogGap } from '../core/relay-log-fate.ts';
import type { MysqlInstance } from './instance.ts';
import type { LogPosition, ServerStatus } from './questions.ts';

const SYSTEM = /^(koi\..*|#.*|\..*|mysql|sys|performance_schema|lost\+found)$/;

/** The default name of the index for koi's relay log. */
const OWN_RELAY_INDEX = 'koi-relay.index';

/**
 * Returns the directory names of the databases that users have made. An empty one named `test` does not count, since
 * some installations create it.
 */
export function userDatabases(instance: Pick<MysqlInstance, 'data'>): readonly string[] {
  if (instance.data === '') return [];
  return namesIn(instance.data).filter((name) => {
    const path = resolve('/', instance.data, name);
    if (SYSTEM.test(name) || !statSync(path, { throwIfNoEntry: false })?.isDirectory())
      return false;
    return name !== 'test' || namesIn(path).some((file) => file !== 'db.opt');
  });
}

/** Returns the absolute paths that the index of a binary or relay log lists, or none if the index does not exist. */
export function filesInIndex(
  { data }: Pick<MysqlInstance, 'data'>,
  index: string,
): readonly string[] {
  const lines = (textOf(resolve('/', data, index)) ?? '').split('\n');
  return lines.filter((line) => line !== '').map((line) => resolve('/', data, line));
}

/**
 * Returns how many bytes of these log files come after a position. It does not examine the earlier files, of which
 * there may be thousands.
 */
export function bytesAfter(logs: readonly string[], { file, offset }: LogPosition): bigint {
  const later = logs.filter((path) => basename(path) >= file);
  const bytes = later.reduce(
    (sum, path) => sum + (statSync(path, { bigint: true, throwIfNoEntry: false })?.size ?? 0n),
    basename(later[0] ?? '') === file ? -offset : 0n,
  );
  return bytes > 0n ? bytes : 0n;
}

/**
 * Returns the paths of the server's binary logs from their index file. SHOW BINARY LOGS would have to wait as long as
 * the server's commits do.
 */
export function binaryLogsOf(
  instance: MysqlInstance,
  { logIndex }: ServerStatus,
): readonly string[] {
  return filesInIndex(instance, instance.places.binaryIndex || logIndex);
}

/**
 * Returns the path of the relay log's index: the configured one, else the one in the running server's status, else
 * koi's default. It may be relative to the data directory.
 */
export function relayIndexOf(
  { places }: Pick<MysqlInstance, 'places'>,
  serverStatus?: ServerStatus,
): string {
  return places.relayIndex || serverStatus?.relayIndex || OWN_RELAY_INDEX;
}

/**
 * Returns the paths of the relay logs, from the first one that exists. Somebody may have removed the oldest ones:
 * `relayLogGapOf` shows whether they were executed.
 */
export function relayLogsOf(
  instance: MysqlInstance,
  serverStatus?: ServerStatus,
): readonly string[] {
  const files = filesInIndex(instance, relayIndexOf(instance, serverStatus));
  const first = files.findIndex((file) => existsSync(file));
  return first < 0 ? [] : files.slice(first);
}

/**
 * Returns why part of the server's unexecuted relay log is missing on disk, or undefined if none is. The replication
 * threads must be stopped.
 */
export function relayLogGapOf(
  instance: MysqlInstance,
  serverStatus: ServerStatus,
): string | undefined {
  const index = relayIndexOf(instance, serverStatus);
  const files = filesInIndex(instance, index).map((path) => ({
    name: basename(path),
    bytes: statSync(path, { bigint: true, throwIfNoEntry: false })?.size,
  }));
  return relayLogGap({ index, files, place: serverStatus.channel?.relayPlace });
}

/** Returns the names that the relay log's index may have with this configuration. */
function configuredRelayIndexes({
  places: { relayLog, relayIndex },
}: Pick<MysqlInstance, 'places'>): readonly string[] {
  return [
    ...(relayIndex === '' ? [] : [relayIndex]),
    `${relayLog}.index`,
    `${relayLog.replace(/\.[^./]*$/, '')}.index`,
    OWN_RELAY_INDEX,
  ];
}

/**
 * Returns the paths of the relay logs that the server wrote before it ran under koi. Their default name depends on the
 * host's name at that time.
 */
export function earlierRelayLogsOf(instance: MysqlInstance): readonly string[] {
  const found = namesIn(instance.data).filter((name) => /-relay-bin\.index$/.test(name));
  const indexes = [...configuredRelayIndexes(instance), ...found];
  const files = new Set(indexes.flatMap((index) => filesInIndex(instance, index)));
  return [...files].filter((file) => existsSync(file));
}

/** Whether the server has followed another one when it last ran. */
export function wasReplica(instance: Pick<MysqlInstance, 'data' | 'places' | 'dialect'>): boolean {
  if (instance.data === '') return false;
  if (instance.dialect.name === 'MariaDB')
    return Boolean(textOf(resolve(instance.data, instance.places.sourceFile)));
  // Only a running MySQL can read its source. But without one, it has at most one relay log.
  const indexes = configuredRelayIndexes(instance);
  return new Set(indexes.flatMap((index) => filesInIndex(instance, index))).size > 1;
}

/** The directory of the binary logs. */
export function logDirectoryOf({ data, places }: MysqlInstance): string {
  return places.binaryLog.includes('/') ? dirname(resolve(data, places.binaryLog)) : data;
}
