// M15: why a master that serves its clients should not hand them over to a runner. A failover asks none of this.
import type { Report } from '@koi/lib/protocol/report';
import { isOfComparison } from '@koi/lib/protocol/service-health';
import { checksAgainst, describeFailedChecks, failedChecks } from './failed-checks.ts';
import { listenerFailureOf } from './listener-failure.ts';
import type { RuleInput } from './rule-input.ts';
import { missedServices } from './service-differences.ts';
import { slownessOf } from './successor-time.ts';

export interface Objection {
  /** The runner's fault, as the words after its name. */
  readonly flaw: string;
  readonly text: string;
}

/**
 * M15: returns the reason against a planned switchover to this runner, or undefined if it would take over quickly, and
 * serve the same clients.
 */
export function objectionTo(runner: string, input: RuleInput): Objection | undefined {
  const { roster, charter } = input;
  const report = roster.get(runner)?.report;
  const master = roster.get(charter.master)?.report;
  // K6: if the master's application does not answer, the standby that differs from it may be the right one.
  const isMasterInDoubt = failedChecks(master ?? { services: [] }).some(
    ({ prevents }) => prevents === 'serving',
  );
  const failure = describeFailedChecks(runner, [
    ...checksAgainst('serving', report).filter(
      (check) => !(isMasterInDoubt && isOfComparison(check)),
    ),
    // Standbys get a new setting first. Only the switchover ends that difference.
    ...checksAgainst('some-clients', report).filter(
      ({ service }) => !awaitsRestart(service, master),
    ),
  ]);
  if (failure !== undefined) return { flaw: 'would not serve the clients', text: failure };
  const missed = report === undefined ? [] : missedServices(report, master);
  // A part of the services is better than a master that cannot serve.
  if (missed.length > 0 && checksAgainst('serving', master).length === 0)
    return { flaw: 'would not serve the clients', text: `${runner} lacks ${missed.join(', ')}` };
  const stay =
    describeFailedChecks(charter.master ?? '', checksAgainst('move', master)) ??
    listenerFailureOf(runner, input);
  if (stay !== undefined) return { flaw: 'would not be reached by the clients', text: stay };
  const slowness = slownessOf(runner, input);
  return slowness === undefined ? undefined : { flaw: 'is too slow', text: slowness };
}

function awaitsRestart(service: string, report: Report | undefined): boolean {
  return (
    report?.services.some(({ name, pendingRestart }) => name === service && pendingRestart) === true
  );
}
