// Puts what explains most failures into a few lines. The summary of a run shows only the start of a message.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { type Runner, RunnerStateSchema } from '@koi/gen/koi/cluster/v1/runner_pb';

export function digestOf({ leader, master, waiting, runners }: Cluster): string {
  const lines = [`leader: ${leader}, master: ${master || 'nobody'}`, waiting];
  return [...lines, ...runners.map(describeRunner)].filter((line) => line !== '').join('\n');
}

function describeRunner({ name, state, failures, services }: Runner): string {
  const problems = services.flatMap((service) => [
    service.action === '' ? '' : `${service.name} runs ${service.action}`,
    service.failure === '' ? '' : `${service.name}: ${service.failure}`,
  ]);
  const texts = [
    RunnerStateSchema.value[state]?.localName,
    `${failures.length} failures`,
    ...problems,
  ];
  return `${name}: ${texts.filter((text) => text !== '').join(', ')}`;
}
