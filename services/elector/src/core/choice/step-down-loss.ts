// M15: planned work must not destroy data that a service of the master has named. A failover does not ask.
import { describeStepDownLoss } from '@koi/lib/protocol/service-health';
import { checksAgainst } from './failed-checks.ts';
import type { RuleInput } from './rule-input.ts';

/** Returns what `host` would destroy by giving up its role. Undefined if nothing is known, or it is not the master. */
export function lossOfStepDown(
  host: string | undefined,
  { charter, roster, now }: RuleInput,
): string | undefined {
  const entry = roster.get(host);
  if (host !== charter.master || !roster.heard(entry, now) || entry.report.state !== 'master')
    return undefined;
  const [check] = checksAgainst('step-down', entry.report);
  return check && describeStepDownLoss(entry.name, check.service, check);
}
