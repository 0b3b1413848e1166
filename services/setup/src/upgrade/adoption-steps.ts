// Hands data to koi that an administrator has converted on one host. It is an accepted loss: only these data count.
import { fromJsonString } from '@bufbuild/protobuf';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { GetLocalResponseSchema } from '@koi/gen/koi/local/v1/local_service_pb';
import type { Upgrade } from '@koi/lib/services/major-upgrade';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Step } from '../hosts/shell-steps.ts';
import { askGroup, serveAgain, untilReady } from './database-group.ts';
import { notesOf, onAll, type UpgradeHosts } from './upgrade-hosts.ts';
import type { Database } from './upgrade-plan.ts';

/** What the cluster calls its database: the first word of the text that the last primary has stored. */
export async function askIdentity(
  hosts: UpgradeHosts,
  name: string,
  service: string,
): Promise<string> {
  const { out } = await hosts.ask(name, 'koi-admin local -o json');
  const values = out
    .split('\n')
    .filter((line) => line.startsWith('{'))
    .map((line) => fromJsonString(GetLocalResponseSchema, line, { ignoreUnknownFields: true }))
    .flatMap(({ runner, groups }) =>
      [runner, ...groups].flatMap((one) => one?.bulletin?.values ?? []),
    );
  const [identity] = /^\d+/.exec(values.find((one) => one.service === service)?.text ?? '') ?? [];
  if (identity !== undefined) return identity;
  throw refused(
    `koi-runner on ${name} knows of no earlier primary`,
    'start it. A cluster that has never had a primary takes these data with first-host',
  );
}

export function adoptionSteps(
  hosts: UpgradeHosts,
  { service, names, group: { option } }: Database,
  { primary, moves, version }: Pick<Upgrade, 'primary' | 'moves' | 'version'>,
  identity: string,
): readonly Step[] {
  const forEach = async (order: string) => {
    for (const name of names) await hosts.order(order, name, ...option);
    return [];
  };
  const areStopped = async () => {
    const { runners, master } = await askGroup(hosts, service);
    const isDown = (name: string) => {
      const state = runners.find((one) => one.name === name)?.state;
      return name !== master && (state === RunnerState.STOPPED || state === RunnerState.FAILED);
    };
    const [running] = names.filter((name) => !isDown(name));
    return running && `${running} has not stopped yet`;
  };
  return [
    {
      title: `stops the services of ${names.join(', ')}`,
      work: async () => {
        // In this order no standby with the old data is promoted.
        await forEach('stop');
        await hosts.order('maintenance', 'off');
        return await hosts.order('demote', ...option);
      },
    },
    { title: 'waits until they are down', awaited: areStopped },
    {
      title: `gives them PostgreSQL ${version}`,
      work: async () => {
        const answers = await onAll(names, (name) => {
          const move = moves[name];
          if (move === undefined) throw refused(`${name} has not told where its data are`);
          return hosts.request(name, {
            step: 'adopt',
            move,
            ...(name === primary && { identity }),
          });
        });
        await hosts.order('reconfigure', '--all');
        await hosts.order('recover', ...option);
        await forEach('start');
        return notesOf(answers);
      },
    },
    serveAgain(hosts, service, `promotes ${primary}`, { candidates: [primary], acceptsLoss: true }),
    {
      title: 'left to do:',
      work: async () => [
        'make statistics, if you have not yet: vacuumdb --all --analyze-in-stages',
        'take a new base backup. Remove the old data and configuration on all hosts',
      ],
    },
    untilReady(hosts, names),
  ];
}
