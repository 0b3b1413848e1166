// `koi-admin restart-service`: orders the restart of one service on one host, and follows it (F7).
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { type Runner, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { type Service, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { fullName } from '@koi/lib/base/host-names';
import type { Duration } from '@koi/lib/base/time';
import { RESTART_ORDER_LASTS } from '@koi/lib/protocol/report';
import { outageOf } from '@koi/lib/protocol/service-outage';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import type { Run } from '@koi/lib/terminal/terminal';
import { type ClusterChange, failureOf, runnerOf } from '../changes/change-goal.ts';
import { requestChange } from '../changes/request-change.ts';
import { askCluster } from '../electors/ask-elector.ts';
import { hostNamesOf } from '../electors/cluster-hosts.ts';

/**
 * How long to wait for the runner to confirm the order. The leader has dropped the order by then, so the service does
 * not restart after the error.
 */
const CONFIRMED_WITHIN: Duration = RESTART_ORDER_LASTS + 2_000;

/** Restarts one service in place, on --host or else on the master, and by default waits for the result. */
export const run: Run<{ host?: string; wait?: boolean }> = async (
  session,
  [service = ''],
  { host, wait = true },
) => {
  // An unset shell variable must not restart the master's service.
  if (host === '')
    throw misused(
      '--host is empty: name a host, or leave out the option to restart the service on the master',
    );
  if (host === undefined)
    return await requestChange(session, restartServiceChange(service, ''), { wait });
  const { cluster } = await askCluster(session);
  const runner = fullName(host, cluster === undefined ? [] : hostNamesOf(cluster));
  return await requestChange(session, restartServiceChange(service, runner), { wait });
};

/** Describes the change that restarts the service `name` on the host `named`, or on the master if that is empty. */
function restartServiceChange(name: string, named: string): ClusterChange {
  let order = { runner: named, restartOrder: 0n };
  let isConfirmed = false;
  // Each failure raises this count, so koi-admin notices even one that is already over when it looks.
  let restarts: bigint | undefined;
  const goal = (now: Cluster, before: Cluster) => {
    const host = runnerOf(now, order.runner);
    const service = host?.services.find((one) => one.name === name);
    if (host?.state === RunnerState.FAILED)
      throw failed(
        service?.failure ? `${name} on ${host.name}` : host.name,
        service?.failure || failureOf(host),
        host,
      );
    if (host?.stopped) throw refused(`another command has stopped ${host.name}`);
    if (host === undefined || service === undefined) return undefined;
    isConfirmed ||= service.restartOrder >= order.restartOrder;
    if (!isConfirmed) {
      restarts = service.restarts;
      return undefined;
    }
    restarts ??= runnerOf(before, host.name)?.services.find((one) => one.name === name)?.restarts;
    if (before.master !== host.name || now.master === host.name)
      return resultOf(service, host, service.restarts > (restarts ?? service.restarts));
    throw refused(`${host.name} is no longer master`, 'run `koi-admin events` to see why');
  };
  return {
    call: 'restartService',
    request: { service: name, runner: named },
    title: `restarting ${name} on ${named || 'the master'}`,
    goal,
    onAnswer(answer) {
      if ('restartOrder' in answer) order = answer;
    },
    arrival: {
      within: CONFIRMED_WITHIN,
      failure: () => (isConfirmed ? undefined : unconfirmed(name, order.runner)),
    },
  };
}

/**
 * Returns a sentence on the result of the restart, or undefined if it has not ended. Throws if it has ended with a
 * failure.
 */
function resultOf(service: Service, host: Runner, hasFailed: boolean): string | undefined {
  if (service.restarting) return undefined;
  const subject = `${service.name} on ${host.name}`;
  const outage = outageOf(service);
  const isMaster = host.state === RunnerState.MASTER;
  if (!isMaster && service.state === ServiceState.STARTED)
    return `${subject} is standing by again${outage ? `, but ${outage}` : ''}`;
  if (isMaster && service.state === ServiceState.PROMOTED) {
    if (hasFailed)
      throw refused(
        `${subject} is running, but a script failed during its restart`,
        'run `koi-admin events` to see why',
      );
    return `${subject} is running again${outage ? ', but counts as down until it has stayed up for a while' : ''}`;
  }
  const cause = service.failure || outage;
  if (cause) throw failed(subject, cause, host);
  return undefined;
}

function failed(subject: string, cause: string, { name }: Runner) {
  return refused(
    `${subject} has failed: ${cause}`,
    `run \`journalctl -u koi-runner\` on ${name} to see the output of the scripts`,
  );
}

function unconfirmed(service: string, runner: string) {
  return refused(
    `${runner} has not confirmed the restart of ${service}`,
    'the request was lost, for example because the leader changed: run the command again',
  );
}
