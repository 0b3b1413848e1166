// The remedy for a replica that cannot load its files. koi never removes them, and only the server's log tells whether
// they are the cause.
import { rebuildCommand } from '../../core/rules/copy-advice.ts';
import { masterToFollow, type RedisSituation } from './situation.ts';

/** Appends the command for a new copy to `cause`, if the server has ended before it could follow the master. */
export function withRemedyForFiles(failure: string, situation: RedisSituation): string {
  const { loaded, invocation, diskError } = situation;
  const cause = diskError === undefined ? failure : `${failure} after an I/O error: ${diskError}`;
  if (masterToFollow(situation) === undefined || loaded === undefined) return cause;
  return `${cause}. If it cannot load its files, run ${rebuildCommand(invocation.host)}`;
}
