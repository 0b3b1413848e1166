// The plan that hands data to koi which an administrator has converted on one host. It is an accepted loss: only these
// data count.
import type { Upgrade } from '@koi/lib/services/major-upgrade';
import type { Database } from './upgrade-plan.ts';
import { type Step, untilReady } from './upgrade-steps.ts';

export function adoptionSteps(
  { service, names, group: { group } }: Database,
  { primary, moves, version }: Pick<Upgrade, 'primary' | 'moves' | 'version'>,
  identity: string,
): readonly Step[] {
  return [
    { kind: 'stop-services', title: `stops the services of ${names.join(', ')}`, names, group },
    { kind: 'await-stopped', title: 'waits until they are down', service, names },
    {
      kind: 'adopt',
      title: `gives them PostgreSQL ${version}`,
      names,
      group,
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
    ...afterAdoption(names),
  ];
}

/** What is left when the converted data have been promoted. */
export function afterAdoption(names: readonly string[]): readonly Step[] {
  return [
    {
      kind: 'list-tasks',
      title: 'left to do:',
      tasks: [
        'make statistics, if you have not yet: vacuumdb --all --analyze-in-stages',
        'take a new base backup. Remove the old data and configuration on all hosts',
      ],
    },
    untilReady(names),
  ];
}
