// `add-service` refuses storage that lacks a fence, and warns of DRBD. The agent `ocf` reports the same facts to the
// verdict once the service runs, and a test keeps the two alike.
import type { Runner } from '@koi/gen/koi/cluster/v1/runner_pb';
import { DRBD_CHECK, describeDrbd, describeMissingFence } from '@koi/lib/protocol/shared-storage';
import { listIn, textIn } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import { workingWatchdog } from '../hosts/host-watchdogs.ts';
import { type AddingSurvey, canBeMaster } from './adding-survey.ts';
import type { Draft } from './service-draft.ts';

/** The OCF agents whose storage the kernel keeps in use, whatever koi kills. */
export const STORAGE_AGENTS: readonly string[] = [
  ...['Filesystem', 'LVM', 'LVM-activate', 'ZFS', 'Raid1', 'mdraid', 'crypt', 'vdo-vol', 'drbd'],
  ...['iscsi', 'iSCSILogicalUnit', 'iSCSITarget', 'nvmet-namespace', 'exportfs', 'nfsserver'],
];

/** Throws if the new service has such storage, and a possible master has neither a watchdog nor a fence hook. */
export function requireFence({ draft, targets, cluster }: AddingSurvey): void {
  const unfenced = targets
    .filter((host) => canBeMaster(host, draft) && host.config.runner.fence === undefined)
    .map(({ name }) => name)
    .filter((name) => workingWatchdog(cluster, name) === undefined);
  if (STORAGE_AGENTS.includes(resourceType(draft)) && unfenced.length > 0)
    throw refused(describeMissingFence(draft.name, unfenced), 'then run the same command again');
}

/** Returns the warning of DRBD that follows from the new service's settings. */
export function storageRemarks({ draft }: AddingSurvey): readonly string[] {
  return namesDrbd(draft) ? [`warning: ${describeDrbd(draft.name)}`] : [];
}

/** Returns the warning of DRBD if only the running service reveals it, as with a device in `parameters-file`. */
export function lateStorageRemarks(draft: Draft, runners: readonly Runner[]): readonly string[] {
  const isReported = runners
    .flatMap(({ services }) => services.filter(({ name }) => name === draft.name))
    .some(({ checks }) => checks.some(({ name }) => name === DRBD_CHECK));
  return isReported && !namesDrbd(draft) ? [`warning: ${describeDrbd(draft.name)}`] : [];
}

/** The name of the OCF agent, without its provider. Empty for a service of another agent. */
function resourceType({ agent, settings }: Draft): string {
  return agent.name === 'ocf' ? textIn(settings, 'resource-agent').replace(/^.*\//, '') : '';
}

function namesDrbd(draft: Draft): boolean {
  const type = resourceType(draft);
  const isDevice = (parameter: string) => parameter.startsWith('device=/dev/drbd');
  return (
    type === 'drbd' ||
    (type === 'Filesystem' && listIn(draft.settings, 'parameters').some(isDevice))
  );
}
