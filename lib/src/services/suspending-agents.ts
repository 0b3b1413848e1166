// S1: which services can be suspended after a lost lease, and which may be demoted below a suspended one. koi knows
// that only of its own agents. It is not in their traits.yaml, because releases up to commit a00140ec would refuse an
// unknown key there during an upgrade.
import { basename } from 'node:path';
import type { Action } from '../base/service-action.ts';
import { databaseOf } from '../settings/databases.ts';
import type { ScriptSettings, ServiceDefinition } from './service-description.ts';

type Part = ServiceDefinition['inSuspension'];

/** A suspended primary does not need the services of these agents. */
const NEEDLESS: readonly string[] = ['virtual-ip', 'files', 'dns', 'pgbouncer', 'systemd-timer'];

/** A user's script in the place of one of these may do anything, and expects a server that is down or runs. */
const CHANGES_OF_ROLE: readonly Action[] = ['promote', 'demote', 'stop'];

/**
 * S1: returns how a service behaves when a primary is suspended after a lost lease. `frozen`: it can be suspended.
 * `replaced`: it could, but a user's script replaces the agent's. `needless`, `demoted`: it may be demoted meanwhile.
 * Undefined: unknown, as for a local agent. `own` has the file names in the service's directory.
 */
export function partInSuspension(
  { agent, isLocalAgent }: Pick<ScriptSettings, 'agent' | 'isLocalAgent'>,
  own: ReadonlySet<string>,
): Part {
  const name = isLocalAgent ? '' : basename(agent);
  const ofData = name === 'drbd' ? 'demoted' : databaseOf(name)?.inSuspension;
  const part = NEEDLESS.includes(name) ? 'needless' : ofData;
  if (!CHANGES_OF_ROLE.some((action) => own.has(action))) return part;
  return part === 'frozen' ? 'replaced' : undefined;
}
