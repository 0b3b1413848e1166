// Recognises the services of the agent `files` in the leader's view, and describes their files.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { CheckResult, type Service } from '@koi/gen/koi/cluster/v1/service_pb';
import { ASIDE_CHECK } from '@koi/lib/protocol/service-health';
import { hasAgent } from '@koi/lib/settings/setting-digests';
import { groupsIn } from './cluster-survey.ts';

export function countOfFiles(count: number): string {
  return `${count.toLocaleString('en')} ${count === 1 ? 'file' : 'files'}`;
}

function runnersIn(cluster: Cluster | undefined) {
  return (cluster === undefined ? [] : groupsIn(cluster)).flatMap(({ runners }) => runners);
}

function asideChecks(cluster: Cluster | undefined) {
  return runnersIn(cluster).flatMap(({ name: host, services }) =>
    services.flatMap(({ name: service, checks }) =>
      checks
        .filter(({ name }) => name === ASIDE_CHECK)
        .map((check) => ({ ...check, host, service })),
    ),
  );
}

/** Returns the names of the `files` services that some host has, whether they run or not. */
export function filesServicesIn(cluster: Cluster | undefined): readonly string[] {
  const found = runnersIn(cluster)
    .flatMap(({ services }) => services)
    .filter(({ digests = '' }) => hasAgent(digests, 'files'));
  return [...new Set(found.map(({ name }) => name))];
}

/** Returns a warning for each service with files that are set aside on a host that leaves, by its last report. */
export function asideWarnings(cluster: Cluster | undefined, leaving: string): readonly string[] {
  return asideChecks(cluster)
    .filter(({ host, result }) => host === leaving && result === CheckResult.WARNING)
    .map(
      ({ service }) =>
        `warning: files of ${service} are set aside on ${leaving}, and will stay in /var/lib/koi-files there. ` +
        '`koi-setup restore-files` can restore them only while that host is in the cluster',
    );
}

/** Returns a risk for each host that has set aside files of a service that leaves koi. */
export function asideRisks(cluster: Cluster | undefined, leaving: string): readonly string[] {
  const remedy =
    'run `koi-setup restore-files` first, because it works only while koi manages the service';
  return asideChecks(cluster)
    .filter(({ service, result }) => service === leaving && result === CheckResult.WARNING)
    .map(({ host }) => `risk: ${leaving} on ${host} has set files aside: ${remedy}`);
}

/** R2: returns why a host's files are not known to be complete, or undefined if they are. */
export function whyIncomplete(service: Service | undefined): string | undefined {
  const check = service?.checks.find(({ name }) => name === 'has-all-files');
  return check?.result === CheckResult.PASSED
    ? undefined
    : check?.text || 'it has not checked them yet';
}
