// What the files in a data directory tell, without a server.
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { namesIn, textOf } from '../../io/owned-files.ts';
import type { Look } from './server-look.ts';
import type { SqlInstance } from './sql-instance.ts';

const SYSTEM = /^(koi\..*|#.*|\..*|mysql|sys|performance_schema|lost\+found)$/;

/** The databases that users have made. Some installations create an empty one named `test`. */
export function ownDatabases(instance: SqlInstance): readonly string[] {
  if (instance.data === '') return [];
  return namesIn(instance.data).filter((name) => {
    const path = instance.inData(name);
    if (SYSTEM.test(name) || !statSync(path, { throwIfNoEntry: false })?.isDirectory())
      return false;
    return name !== 'test' || namesIn(path).some((file) => file !== 'db.opt');
  });
}

function filesInIndex(instance: SqlInstance, index: string): readonly string[] {
  const lines = (textOf(resolve(instance.inData(), index)) ?? '').split('\n');
  return lines.filter((line) => line !== '').map((line) => resolve(instance.inData(), line));
}

/** The server's own answer would have to wait as long as its commits do. */
export function binaryLogsOf(instance: SqlInstance, { logIndex }: Look): readonly string[] {
  return filesInIndex(instance, instance.places.binaryIndex || logIndex);
}

export function relayLogsOf(instance: SqlInstance): readonly string[] {
  return filesInIndex(instance, 'koi-relay.index');
}

/** Whether the server has followed another one when it last ran. */
export function wasReplica(instance: SqlInstance): boolean {
  if (instance.data === '') return false;
  const { relayLog, relayIndex, sourceFile } = instance.places;
  if (instance.dialect.name === 'MariaDB') return Boolean(textOf(resolve(instance.data, sourceFile)));
  // Only a running MySQL can read its source. But without one, it has at most one relay log.
  const indexes = [
    ...(relayIndex === '' ? [] : [relayIndex]),
    `${relayLog}.index`,
    `${relayLog.replace(/\.[^./]*$/, '')}.index`,
    'koi-relay.index',
  ];
  return new Set(indexes.flatMap((index) => filesInIndex(instance, index))).size > 1;
}
