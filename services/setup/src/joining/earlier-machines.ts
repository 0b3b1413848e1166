// What `add-host` does about a name's past: it shuts out the machine that is replaced, and lets a refused one return.
import { refused } from '@koi/lib/terminal/command-failure';
import { groupsIn, isHeard, type Survey } from '../hosts/cluster-survey.ts';
import { excludedKey, isRemoved } from '../hosts/excluded-machines.ts';
import { certifiedKeys, excludeSteps, obstacleToExclusion } from '../hosts/host-exclusions.ts';
import type { Executor, Step } from '../hosts/host-work.ts';
import type { Newcomer, ReachedHost } from '../hosts/new-host.ts';
import { remark } from '../hosts/setup-steps.ts';

/** The steps of `add-host` before the host gets its certificate, and those after that. */
export interface Admission {
  readonly before: readonly Step[];
  readonly after: readonly Step[];
}

/** Whether a machine has a configuration from before it was removed or replaced. */
function isReturning(host: ReachedHost, { cluster }: Survey): boolean {
  const isRefused = isRemoved(cluster, host.name) || excludedKey(cluster, host) !== undefined;
  return isRefused && host.facts.config !== undefined;
}

/** Returns a host as it is once the daemons of a returning machine have been stopped. */
export function withoutOldDaemons(host: ReachedHost, seen: Survey): ReachedHost {
  if (!isReturning(host, seen)) return host;
  return { ...host, facts: { ...host.facts, units: '', enabled: '' } };
}

/** Plans the exclusions and the admission for a host that is added. Throws if a replaced machine cannot return yet. */
export async function planAdmission(
  executor: Executor,
  host: Newcomer,
  seen: Survey,
): Promise<Admission> {
  const { via, cluster } = seen;
  const { name } = host;
  const ownKey = excludedKey(cluster, host);
  if (ownKey !== undefined) requireNoSuccessor(name, ownKey, seen);
  const isNewMachine = host.isBlank || ownKey !== undefined;
  const keys = isNewMachine ? await certifiedKeys(executor, seen, name) : [];
  const title = `admits ${name}, which had been removed`;
  return {
    before: [...(isReturning(host, seen) ? stopDaemons(host) : []), ...shutOut(name, keys, seen)],
    after: isRemoved(cluster, name) ? [{ kind: 'admit', host: via, name, title }] : [],
  };
}

/** koi knows hosts by their names, so it would trust this machine for what a later one has confirmed. */
function requireNoSuccessor(name: string, key: string, { cluster }: Survey): void {
  if (cluster === undefined || isRemoved(cluster, name)) return;
  const what = `this is an earlier machine named ${name}, which was replaced`;
  if (isHeard(cluster, name))
    throw refused(`${what}, and its successor is running`, 'switch one of the two machines off');
  const set = groupsIn(cluster)
    .flatMap(({ replicated }) => replicated)
    .find(({ inSync }) => inSync.includes(name));
  if (set === undefined) return;
  throw refused(
    `${what}. It may lack data of ${set.service}, for which ${name} still counts as in sync`,
    `if its successor has never had that data, run \`koi-admin admit ${name} --key ${key}\`, ` +
      'and then this command again',
    `otherwise delete its data, /etc/koi/koi.yaml, /etc/koi/tls and /var/lib/koi, and add it as a new machine`,
  );
}

/** The elector's record goes too, because it lacks the votes that were given under this name since (C4). */
function stopDaemons(host: Newcomer): readonly Step[] {
  const record = `${host.facts.config?.elector.stateDirectory}/elector-record`;
  return [
    { kind: 'disable', host, daemon: 'runner', title: `stops koi-runner on ${host.name}` },
    {
      kind: 'remove-vote',
      host,
      record,
      title: `stops koi-elector on ${host.name}, and deletes its outdated state`,
    },
  ];
}

function shutOut(name: string, keys: readonly string[], seen: Survey): readonly Step[] {
  const obstacle = obstacleToExclusion(seen, name);
  if (obstacle === undefined || keys.length === 0) return excludeSteps(seen, name, keys);
  return [
    remark(
      `warning: ${obstacle}, so keep any earlier machine named ${name} switched off. ` +
        'After the upgrade, run `koi-setup replace-ca` to lock it out',
    ),
  ];
}
