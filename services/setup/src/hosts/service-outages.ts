// Finds the services that are down although their hosts continue (F4). Such a service may stay down for ever, so
// commands name it instead of waiting for it.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { type Runner, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { outageOf } from '@koi/lib/protocol/service-outage';
import { groupsIn } from './cluster-survey.ts';
import { type Outcome, waitOutcome } from './setup-steps.ts';

function outagesOn({ name, state, services }: Runner): readonly string[] {
  if (state === RunnerState.DISCONNECTED) return [];
  return services.filter(outageOf).map((one) => `${one.name} on ${name}: ${outageOf(one)}`);
}

/** Returns a sentence for each service that is down on a group's master although that host continues (F4). */
export function outagesOfMaster({ runners, master }: Pick<Cluster, 'runners' | 'master'>) {
  return runners.filter(({ name }) => name === master).flatMap(outagesOn);
}

/**
 * Returns the outcome of a wait: `waiting` if something is `missing`, otherwise `done`, with a warning for each service
 * that is down although its host continues.
 */
export function outcomeWithOutages(cluster: Cluster | undefined, missing?: string): Outcome {
  if (cluster === undefined || missing !== undefined) return waitOutcome(missing);
  const outages = groupsIn(cluster).flatMap(({ runners }) => runners.flatMap(outagesOn));
  return { kind: 'done', notes: outages.map((text) => `warning: ${text}`) };
}
