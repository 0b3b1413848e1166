// Waits for masters after a majority was given up. The leader decides whether data must be given up, and which host
// continues (D11).
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { staysDown } from '@koi/lib/protocol/service-outage';
import { EXIT, refused } from '@koi/lib/terminal/command-failure';
import { groupsIn, isHeard } from './cluster-survey.ts';
import type { Executor, Wait } from './host-work.ts';
import { outcomeWithOutages } from './service-outages.ts';
import { type Outcome, waitOutcome } from './setup-steps.ts';
import type { ShellResult } from './shell-host.ts';

type Group = ReturnType<typeof groupsIn>[number];

/**
 * Makes one attempt to get masters after hosts were lost for good. If a group lacks one, it tells the leader to accept
 * the loss of data, or confirms that the old master is down. The outcome is `done` when each group that can have a
 * master has one.
 */
export async function attemptMasters(
  executor: Executor,
  { host, lost, runners }: Wait & { kind: 'await-masters' },
): Promise<Outcome> {
  const cluster = await executor.cluster(host);
  if (cluster === undefined || cluster.leader === '') return waitOutcome('nobody leads');
  requireElections(cluster);
  const silent = runners.find((name) => !isHeard(cluster, name, 'runner'));
  if (silent !== undefined) return waitOutcome(`koi-runner on ${silent} is not responding`);
  const unserved = groupsIn(cluster).find(lacksMaster);
  if (unserved === undefined) return outcomeWithOutages(cluster);
  const { group, master } = unserved;
  const said = await executor.order(host, { kind: 'accept-loss', group });
  if (said.code !== EXIT.REFUSED || !lost.includes(master)) return outcomeOf(said);
  // A master that died in maintenance is never counted out by the clock.
  return outcomeOf(await executor.order(host, { kind: 'confirm-down', name: master, group }));
}

function requireElections({ maintenance }: Cluster): void {
  if (!maintenance) return;
  throw refused(
    'no master can be elected, because maintenance was already on',
    'run `koi-admin maintenance off`, and then run this command again',
  );
}

function lacksMaster({ runners, master, manual }: Group): boolean {
  const heard = runners.filter(({ state }) => state !== RunnerState.DISCONNECTED);
  const isServed = heard
    .find(({ name, state }) => name === master && state === RunnerState.MASTER)
    ?.services.every(
      (one) => one.state === ServiceState.PROMOTED || one.onProbation || staysDown(one),
    );
  return !manual && heard.length > 0 && !isServed;
}

/**
 * Converts the result of an order to an outcome. Even after an accepted order the wait continues, until the new
 * master's services are promoted.
 */
function outcomeOf(said: ShellResult): Outcome {
  if (said.code === EXIT.REFUSED || said.code === EXIT.USAGE) return { kind: 'failed', said };
  const line = said.succeeded ? said.out.trim().split('\n').at(-1) : said.errors.split('\n')[0];
  return waitOutcome(line || 'nobody is master yet');
}
