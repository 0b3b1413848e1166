// If the configuration has `log_bin` without a name, the server names its binary log after the host. Under a new host
// name it would not find its log, and so could neither recover from a crash nor serve its standbys. So koi keeps the
// name that the log has in the data directory.
import { basename, resolve } from 'node:path';
import { namesIn, textOf } from '../../io/owned-files.ts';
import { logsInIndex } from '../core/old-data.ts';

/**
 * Returns the base names of the binary logs in the data directory, or none if one of them is the name that the server
 * would choose now. There can be several only if the host was renamed without koi keeping the name.
 */
export function earlierLogNames({
  data,
  binaryLog,
  binaryIndex,
}: Readonly<Record<'data' | 'binaryLog' | 'binaryIndex', string>>): readonly string[] {
  if (data === '') return [];
  const indexes =
    binaryIndex === ''
      ? namesIn(data).filter((name) => /(?<!-relay)-bin\.index$/.test(name))
      : [binaryIndex];
  const names = indexes.flatMap((index) => {
    const last = logsInIndex(textOf(resolve(data, index)) ?? '')?.at(-1);
    return last === undefined ? [] : basename(last).replace(/\.\d+$/, '');
  });
  return names.includes(basename(binaryLog)) ? [] : names.toSorted();
}
