// What the files in a data directory tell, without a server.
import { existsSync, statSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { namesIn, textOf } from '../../io/owned-files.ts';
import { relayLogGap } from '../core/relay-log-fate.ts';
import type { MysqlInstance } from './instance.ts';
import type { LogPlace, Look } from './questions.ts';

const SYSTEM = /^(koi\..*|#.*|\..*|mysql|sys|performance_schema|lost\+found)$/;

/** The server's default for the relay log that koi names. */
const OWN_RELAY_INDEX = 'koi-relay.index';

/** The databases that users have made. Some installations create an empty one named `test`. */
export function ownDatabases(instance: Pick<MysqlInstance, 'data'>): readonly string[] {
  if (instance.data === '') return [];
  return namesIn(instance.data).filter((name) => {
    const path = resolve('/', instance.data, name);
    if (SYSTEM.test(name) || !statSync(path, { throwIfNoEntry: false })?.isDirectory())
      return false;
    return name !== 'test' || namesIn(path).some((file) => file !== 'db.opt');
  });
}

export function filesInIndex(
  { data }: Pick<MysqlInstance, 'data'>,
  index: string,
): readonly string[] {
  const lines = (textOf(resolve('/', data, index)) ?? '').split('\n');
  return lines.filter((line) => line !== '').map((line) => resolve('/', data, line));
}

/** The bytes of these logs that come after a place. There may be thousands of earlier ones. */
export function bytesAfter(logs: readonly string[], { file, offset }: LogPlace): bigint {
  const later = logs.filter((path) => basename(path) >= file);
  const bytes = later.reduce(
    (sum, path) => sum + (statSync(path, { bigint: true, throwIfNoEntry: false })?.size ?? 0n),
    basename(later[0] ?? '') === file ? -offset : 0n,
  );
  return bytes > 0n ? bytes : 0n;
}

/** The server's own answer would have to wait as long as its commits do. */
export function binaryLogsOf(instance: MysqlInstance, { logIndex }: Look): readonly string[] {
  return filesInIndex(instance, instance.places.binaryIndex || logIndex);
}

/** `look`: at the server, if it runs. Its places need not name the index. */
export function relayIndexOf({ places }: Pick<MysqlInstance, 'places'>, look?: Look): string {
  return places.relayIndex || look?.relayIndex || OWN_RELAY_INDEX;
}

/** Somebody may have removed the oldest ones. `relayLogGapOf` tells whether they were executed. */
export function relayLogsOf(instance: MysqlInstance, look?: Look): readonly string[] {
  const files = filesInIndex(instance, relayIndexOf(instance, look));
  const first = files.findIndex((file) => existsSync(file));
  return first < 0 ? [] : files.slice(first);
}

/** Why koi cannot find all of the server's relay log. Its threads must be stopped. */
export function relayLogGapOf(instance: MysqlInstance, look: Look): string | undefined {
  const index = relayIndexOf(instance, look);
  const files = filesInIndex(instance, index).map((path) => ({
    name: basename(path),
    bytes: statSync(path, { bigint: true, throwIfNoEntry: false })?.size,
  }));
  return relayLogGap({ index, files, place: look.channel?.relayPlace });
}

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

/** The relay logs of a server that has run without koi. Their default name depends on the host's name at that time. */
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
