// Who can write to a server. `read_only` alone does not tell its role: backups set it on a primary, and clear it later.
import type { Assignment } from '../facts/agent-assignment.ts';
import { isMaster } from '../facts/agent-situation.ts';

/**
 * Whether a read-only server is still koi's primary. If it counted as a standby, another host could take over, and the
 * backup would then make this server a second writable one. `writableIn`: the epoch in which koi has made it writable.
 */
export function staysPrimary(writableIn: string, assignment: Assignment): boolean {
  return isMaster({ assignment }) && writableIn === `${assignment.epoch}`;
}
