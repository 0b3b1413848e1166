// The note on a host whose new services are on trial. It records what was wrong there before the first attempt, so
// that a repeated command can tell those faults from the ones that the change has caused.
import type { Cluster, Reason } from '@koi/gen/koi/cluster/v1/cluster_pb';

export interface ServiceTrial {
  /** The digest of the services and agents that were copied. */
  readonly digest: string;
  /** Whether a service had failed on the host before the trial. */
  readonly hadFailed: boolean;
  /** The verdict's findings about the host before the trial, as `faultOf` names them. */
  readonly olderFaults: readonly string[];
}

const HAD_FAILED = 'had-failed';

/** Names a finding by one word, which stays the same while its sentence and the result of its check vary. */
export function faultOf({ host, service, check, code }: Reason): string {
  return [host, service, check || code].map(encodeURIComponent).join('/');
}

/** Returns the faults that the verdict finds on a host. */
export function faultsOn({ verdict }: Cluster, name: string): readonly string[] {
  return (verdict?.findings ?? []).filter(({ host }) => host === name).map(faultOf);
}

export function formatTrial({ digest, hadFailed, olderFaults }: ServiceTrial): string {
  return [digest, ...(hadFailed ? [HAD_FAILED] : []), ...olderFaults].join(' ');
}

/** Returns undefined if there is no note. One with only a digest excuses no fault. */
export function parseTrial(text: string): ServiceTrial | undefined {
  const [digest = '', ...words] = text.trim().split(' ');
  if (digest === '') return undefined;
  const olderFaults = words.filter((word) => word !== HAD_FAILED);
  return { digest, hadFailed: words.includes(HAD_FAILED), olderFaults };
}
