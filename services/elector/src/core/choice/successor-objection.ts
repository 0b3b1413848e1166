// M15: why a master that serves its clients should not hand them over to a runner. A failover asks none of this.
import { CLIENT_CHECKS, type Report, UNTRIED_CHECK_TEXT } from '@koi/lib/protocol/report';
import { describeFailedChecks, type FailedCheck, failedChecks } from './failed-checks.ts';
import type { RuleInput } from './rule-input.ts';
import { slownessOf } from './successor-time.ts';

export interface Objection {
  /** The runner's fault, as the words after its name. */
  readonly flaw: string;
  readonly text: string;
}

/** Undefined if the runner would take over quickly, and serve the same clients. */
export function objectionTo(runner: string, input: RuleInput): Objection | undefined {
  const { roster, charter } = input;
  const report = roster.get(runner)?.report;
  const master = roster.get(charter.master)?.report;
  const failed = report === undefined ? [] : failedChecks(report);
  const failure = describeFailedChecks(failed.filter((check) => turnsAway(check, master)));
  if (failure !== undefined) return { flaw: 'would not serve the clients', text: failure };
  const slowness = slownessOf(runner, input);
  return slowness === undefined ? undefined : { flaw: 'is too slow', text: slowness };
}

function turnsAway({ name, text, service }: FailedCheck, master: Report | undefined): boolean {
  if (text.startsWith(UNTRIED_CHECK_TEXT)) return false;
  if (name === CLIENT_CHECKS.disk) return true;
  // Standbys get a new setting first. Only the switchover ends that difference.
  return name === CLIENT_CHECKS.sameClients && !awaitsRestart(service, master);
}

function awaitsRestart(service: string, report: Report | undefined): boolean {
  return (
    report?.services.some(({ name, pendingRestart }) => name === service && pendingRestart) === true
  );
}
