// Plans and takes the steps that hand data to koi which an administrator has converted.
import type { Upgrade } from '@koi/lib/services/major-upgrade';
import { notesOf, onAll, type UpgradeHosts } from './upgrade-hosts.ts';
import { type Database, moveOf } from './upgrade-plan.ts';
import { type AdoptionWork, type Step, untilReady } from './upgrade-steps.ts';

/**
 * Returns the plan of `--adopt`, for data that an administrator has converted on `primary`: stop the services, switch
 * all hosts to the new version, and promote that host, accepting the loss of any data that it lacks. `identity` is the
 * cluster's identifier for the database.
 */
export function adoptionSteps(
  { service, names, group: { group, ungrouped } }: Database,
  { primary, moves, version }: Pick<Upgrade, 'primary' | 'moves' | 'version'>,
  identity: string,
): readonly Step[] {
  return [
    {
      kind: 'stop-services',
      title: `stops the services on ${names.join(', ')}`,
      names,
      group,
      ungrouped,
    },
    { kind: 'await-stopped', title: 'waits until the services are down', service, names },
    {
      kind: 'adopt',
      title: `switches these hosts to PostgreSQL ${version}`,
      service,
      names,
      group,
      ungrouped,
      primary,
      moves,
      identity,
    },
    {
      kind: 'serve',
      title: `promotes ${primary}`,
      service,
      candidates: [primary],
      acceptsLoss: true,
    },
    ...afterAdoption(service, names),
  ];
}

/**
 * Returns the steps after adopted data have been promoted: list the administrator's remaining tasks, and wait until
 * these hosts are ready.
 */
export function afterAdoption(service: string, names: readonly string[]): readonly Step[] {
  return [
    {
      kind: 'list-tasks',
      title: 'left to do:',
      tasks: [
        // Without a port, vacuumdb might reach another server of that host.
        'update the statistics on the primary if you have not already, ' +
          `using the port of the service ${service}: vacuumdb --port PORT --all --analyze-in-stages`,
        'take a new base backup. Remove the old data and configuration on all hosts',
      ],
    },
    untilReady(names),
  ];
}

/**
 * Takes one step of an adoption. `stop-services` stops the hosts' services, turns maintenance off and suspends
 * elections. `adopt` switches the hosts to the new version and starts them again. Resolves with notes for the user.
 */
export async function adoptData(
  hosts: UpgradeHosts,
  work: AdoptionWork,
): Promise<readonly string[]> {
  const { names, group, ungrouped } = work;
  if (work.kind === 'stop-services') {
    // In this order no standby with the old data is promoted.
    for (const name of names)
      await hosts.order({
        kind: 'stop-services',
        name,
        group,
        ungrouped,
        force: true,
        returnsAtOnce: true,
      });
    await hosts.order({ kind: 'maintenance', isOn: false, returnsAtOnce: true });
    await hosts.order({ kind: 'demote', returnsAtOnce: true, group });
    return [];
  }
  const { service, primary, moves, identity } = work;
  const answers = await onAll(names, (name) => {
    const move = moveOf(moves, name);
    return hosts.request(name, {
      step: 'adopt',
      service,
      move,
      ...(name === primary && { identity }),
    });
  });
  await hosts.order({ kind: 'reconfigure-all' });
  await hosts.order({ kind: 'recover-all', group });
  for (const name of names) await hosts.order({ kind: 'start-services', name, group, ungrouped });
  return notesOf(answers);
}
