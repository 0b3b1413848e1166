// The remedy for a replica that cannot load its files. koi never removes them, and only the server's log tells whether
// they are the cause.
import { quotePath } from '@koi/lib/base/quote-path';
import { FILE_NAMES } from './disk-data.ts';
import { masterToFollow, type RedisSituation } from './situation.ts';

/** Appends the commands for a new copy to `cause`, if the server has ended before it could follow the master. */
export function withRemedyForFiles(cause: string, situation: RedisSituation): string {
  const { nextFiles, loaded, invocation } = situation;
  const master = masterToFollow(situation);
  if (master === undefined || loaded === undefined || !nextFiles.has('dir')) return cause;
  const names = Object.keys(FILE_NAMES).map((name) => quotePath(nextFiles.get(name) ?? ''));
  const move = `for f in ${names.join(' ')}; do [ ! -e "$f" ] || mv "$f" damaged; done`;
  return (
    `${cause}. If it cannot load its files, run this to make it copy the data from ${master.name}: cd ` +
    `${quotePath(nextFiles.get('dir') ?? '')} && mkdir damaged && ${move}; koi-admin recover ${invocation.host}`
  );
}
