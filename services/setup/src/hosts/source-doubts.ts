// Decides from the leader's view whether a master's configuration files may be copied to another host. That host may
// have the only correct ones, so the master has to prove that its own work.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import {
  type Check,
  CheckResult,
  Prevents,
  type Service,
  ServiceState,
} from '@koi/gen/koi/cluster/v1/service_pb';
import { APPLICATION_CHECKS } from '@koi/lib/protocol/report';
import { SAME_CHECKS } from '@koi/lib/protocol/service-health';
import { outageOf } from '@koi/lib/protocol/service-outage';
import { groupsIn } from './cluster-survey.ts';

/** The files of one service on its master. `kind`: those in the key `same`, or those of a database or a pooler. */
export interface Source {
  readonly master: string;
  readonly service: string;
  readonly kind: 'application' | 'server';
}

export interface Doubt {
  /** `pending`: a result is missing. `inherited`: the master differed from its predecessor. */
  readonly kind: 'pending' | 'failed' | 'inherited';
  readonly cause: string;
  readonly remedy: string;
}

const SWITCH = 'make the host with the right files the master';

const hasFailed = ({ result }: Check) => result === CheckResult.FAILED;

function pending(cause: string): Doubt {
  const remedy =
    'wait until the master works, and run the command again. `koi-admin why` shows its state';
  return { kind: 'pending', cause, remedy };
}

/** Returns why a service is not known to work on the master, or undefined if it is. */
function doubtOfWork(service: Service, master: string): Doubt | undefined {
  const { name, state, checks, restarting } = service;
  const check = checks.find((one) => one.name === APPLICATION_CHECKS.master && hasFailed(one));
  const fault = outageOf(service) ?? (check?.text || undefined);
  if (fault !== undefined)
    return {
      kind: 'failed',
      cause: `${name} is not working on the master ${master}, so its files may not be safe to copy: ${fault}`,
      remedy: `fix it on the master, or ${SWITCH}. Then run the command again`,
    };
  if (state === ServiceState.PROMOTED && check === undefined && !restarting) return undefined;
  return pending(`${name} has not passed its checks on the master ${master} yet`);
}

/** K6: returns the doubt that the comparison of an application's packages and paths casts on the master. */
function doubtOfFiles({ name, checks, unlikeHost }: Service, master: string): Doubt | undefined {
  const names: readonly string[] = Object.values(SAME_CHECKS);
  const warning = checks.find(
    (one) => names.includes(one.name) && one.result !== CheckResult.PASSED,
  );
  if (unlikeHost !== undefined)
    return {
      kind: 'inherited',
      cause:
        `${name} on ${master} differed from ${unlikeHost} when ${master} took over, ` +
        'so its files may be the wrong ones',
      remedy:
        `correct them on ${master}, or ${SWITCH}. If those on ${master} are right, ` +
        `run \`koi-admin recover ${master}\`. Then run the command again`,
    };
  return (
    warning && {
      kind: 'inherited',
      cause: `${name} has a warning on the master ${master}, so its files may not be safe to copy: ${warning.text}`,
      remedy: `resolve that, or ${SWITCH}. Then run the command again`,
    }
  );
}

/** T5: returns the doubt about a primary that rejects clients which its predecessor accepted. */
function doubtOfClients({ name, checks }: Service, master: string): Doubt | undefined {
  const check = checks.find((one) => hasFailed(one) && one.prevents === Prevents.SOME_CLIENTS);
  return (
    check && {
      kind: 'failed',
      cause: `the configuration of ${name} on the master ${master} is not safe to copy: ${check.text}`,
      remedy:
        'if you have corrected it there, reload that server first. ' +
        "If the difference is intended, list it under `differs` in the service's koi-service.yaml",
    }
  );
}

/**
 * Returns why these files must not be copied now, or undefined if they may. An application's files can break any
 * service of its group. For a server only its own state counts: a change of its settings, such as a higher limit, may
 * be the cure for its neighbours, and has to reach the standbys before a restart.
 */
export function doubtAbout(source: Source, cluster: Cluster | undefined): Doubt | undefined {
  if (!cluster?.leader) return pending('nobody leads, so koi cannot tell whether the master works');
  const { master, service, kind } = source;
  const isOwn = ({ name }: Service) => name === service;
  const group = groupsIn(cluster).find(({ runners }) =>
    runners.some((one) => one.services.some(isOwn)),
  );
  const runner = group?.runners.find(({ name }) => name === master);
  const own = runner?.services.find(isOwn);
  if (group?.master !== master || runner === undefined || own === undefined)
    return {
      kind: 'failed',
      cause: `${master} is no longer the ${kind === 'server' ? 'primary' : 'master'}`,
      remedy: 'run the command again',
    };
  if (group.target !== '' && group.target !== master)
    return pending(`a switchover from ${master} to ${group.target} is in progress`);
  const neighbours = runner.services.filter(
    (one) => !isOwn(one) && !one.onProbation && !one.removed,
  );
  const doubts = [
    ...[own, ...(kind === 'server' ? [] : neighbours)].map((one) => doubtOfWork(one, master)),
    kind === 'server' ? doubtOfClients(own, master) : doubtOfFiles(own, master),
    runner.state === RunnerState.DISCONNECTED ? pending(`${master} is not responding`) : undefined,
  ].filter((one) => one !== undefined);
  return doubts.find((one) => one.kind === 'failed') ?? doubts[0];
}
