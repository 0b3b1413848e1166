// Keeps `koi-admin try` from running a service whose settings name a host that does not exist.
import { join } from 'node:path';
import { escapeControlCharacters } from '@koi/lib/base/escape-control-characters';
import { type ConfigProblem, describeProblem } from '@koi/lib/config/config-error';
import { type ClusterHosts, checkHostNames } from '@koi/lib/settings/host-settings';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { dialRunner, fetchRunnerStanding, TrialRefusal } from './trial-permission.ts';
import type { TrialSetting } from './trial-scripts.ts';

/**
 * Checks that the hosts named in the service's settings exist in the cluster. Throws a `TrialRefusal` for errors, and
 * returns the warnings as lines to print.
 */
export async function refuseWrongHosts(setting: TrialSetting): Promise<readonly string[]> {
  const { place } = setting.entry;
  if (place.kind !== 'directory' || place.settings === undefined) return [];
  const file = join(place.directory, SERVICE_FILE);
  const { errors, warnings } = await checkHostNames(file, place.settings, setting.config, () =>
    hostsOf(setting),
  );
  if (errors.length > 0) throw new TrialRefusal(errors.map(lineOf).join('\n'));
  return warnings.map(lineOf);
}

function lineOf(problem: ConfigProblem): string {
  return escapeControlCharacters(describeProblem(problem));
}

/**
 * Returns the cluster's hosts as this host's koi-runner last received them from a leader, or undefined if they are
 * unknown.
 */
async function hostsOf({ config, entry, group }: TrialSetting): Promise<ClusterHosts | undefined> {
  const connection = await dialRunner(config);
  const { bulletin } = (connection && (await fetchRunnerStanding(connection, group))) ?? {};
  if (bulletin === undefined || bulletin.members.length === 0) return undefined;
  const hasRun = [...bulletin.values, ...bulletin.inSync].some(
    ({ service }) => service === entry.name,
  );
  return { names: bulletin.members.map(({ name }) => name), hasRun };
}
