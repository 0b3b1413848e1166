// Says why a master has not promoted all of its services: it may be taking the role, or giving it up. For its clients,
// both are the same as having no master.
import { DOWN_CHECK } from '@koi/lib/protocol/leftover';
import { awaitedServices, isEstablished, type ServiceReport } from '@koi/lib/protocol/report';
import { awaitedAnswer } from '../choice/failed-checks.ts';
import type { ClusterView, RunnerView } from '../facts/view.ts';

/** Returns the cause in a few words, or undefined if the master has promoted all services that people depend on. */
export function unpromotedCause(master: RunnerView, view: ClusterView): string | undefined {
  const { name, report } = master;
  const open = awaitedServices(report?.services ?? []).filter(
    (one) => isEstablished(one) && one.state !== 'promoted' && !one.restarting,
  );
  if (report === undefined || open.length === 0) return undefined;
  const stuck = namesOf(report.services.filter(isLeftover));
  if (stuck !== '') return `${name} could not stop ${stuck}`;
  const [demoting, failing, stopping] = (['demoting', 'failing', 'stopping'] as const).map(
    (state) => namesOf(open.filter((one) => one.state === state)),
  );
  if (failing !== '') return `${name} is still stopping ${failing} after a failure`;
  if (demoting !== '') return `${name} is demoting ${demoting}`;
  if (stopping !== '') return `${name} is still stopping ${stopping}`;
  if (isSteppingDown(master, view)) return `${name} is giving up the master role`;
  return `${name} has not promoted ${namesOf(open)} yet${awaitedAnswer(report)}`;
}

function namesOf(services: readonly Pick<ServiceReport, 'name'>[]): string {
  return services.map(({ name }) => name).join(', ');
}

function isLeftover({ checks = [] }: Pick<ServiceReport, 'checks'>): boolean {
  return checks.some(({ name, result }) => name === DOWN_CHECK && result === 'failed');
}

function isSteppingDown({ name, stopped, report }: RunnerView, view: ClusterView): boolean {
  const { manual, target = name, epoch } = view;
  if (stopped || manual || target !== name) return true;
  if (report?.epoch === epoch && report.leaseEnded) return true;
  return report?.state === 'failed' || report?.state === 'stopped' || report?.mode === 'passive';
}
