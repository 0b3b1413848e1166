// M15: planned work must not destroy data that a service of the master has named. A failover does not ask.
import { describeStepDownLoss } from '@koi/lib/protocol/service-health';
import { reportsData } from './data-question.ts';
import { checksAgainst } from './failed-checks.ts';
import type { RuleInput } from './rule-input.ts';

/** Returns what `host` would destroy by giving up its role. Undefined if nothing is known, or it is not the master. */
export function lossOfStepDown(host: string | undefined, input: RuleInput): string | undefined {
  const entry = servingMaster(host, input);
  const [check] = checksAgainst('step-down', entry?.report);
  return entry && check && describeStepDownLoss(entry.name, check.service, check);
}

/** Whether `host` is a master with data, so that a step-down could destroy some that are newer than its last status. */
export function mayHaveUnseenData(host: string | undefined, input: RuleInput): boolean {
  const entry = servingMaster(host, input);
  return entry !== undefined && reportsData(entry);
}

/** Whether `host` is such a master, and can be asked for a new status. None runs in maintenance. */
export function mayAskMaster(host: string | undefined, input: RuleInput): boolean {
  return !input.charter.maintenance && mayHaveUnseenData(host, input);
}

function servingMaster(host: string | undefined, { charter, roster, now }: RuleInput) {
  const entry = roster.get(host);
  const serves = roster.heard(entry, now) && entry.report.state === 'master';
  return serves && host === charter.master ? entry : undefined;
}
