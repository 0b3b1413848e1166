// Translates between the runner's core and the agent's decisions, as a script's environment and reports do.
import type { Action } from '@koi/lib/base/service-action';
import type { CommitPolicy } from '@koi/lib/protocol/in-sync-set';
import type { Invocation, Needed } from '../../../services/agent/src/core/facts/invocation.ts';
import type { End } from '../../../services/agent/src/core/facts/move.ts';
import type { ScriptEnvironment } from '../../../services/runner/src/core/facts/effect.ts';
import type { ScriptReport } from '../../../services/runner/src/core/facts/input.ts';

/** The part of a script's run that the agent learns. */
export interface AgentCall {
  readonly action: Action;
  readonly timeout: number;
  readonly environment: ScriptEnvironment;
}

/** The service's settings on one host. */
export interface AgentSettings {
  readonly host: string;
  readonly firstHost: string;
  readonly commits: CommitPolicy;
  /** An administrator may change these two. */
  readReplicas: readonly string[];
  delay: number;
  acceptedLoss?: number;
}

/** `scale`: how many simulated milliseconds one of the agent's takes. */
export function invocationOf(
  { action, timeout, environment }: AgentCall,
  settings: AgentSettings,
  scale: number,
): Invocation {
  const { master, masterEpoch, inSync, members = [], time = timeout } = environment;
  return {
    ...settings,
    action,
    members,
    state: environment.state,
    isPromoted: environment.promoted,
    epoch: environment.epoch,
    master:
      master === undefined || masterEpoch === undefined
        ? undefined
        : {
            name: master,
            address: master,
            epoch: masterEpoch,
            promotedIn: environment.masterPromotedIn,
          },
    reason: environment.reason ?? '',
    timeLimit: time / scale,
    isTimeFixed: environment.isTimeSet === true,
    isSealing: environment.seal === true,
    ...(environment.beginsMaintenance && { beginsMaintenance: true }),
    lastPromotion: environment.lastPromotion,
    inSync: inSync && { commits: inSync.commits, members: inSync.members, next: inSync.next },
    needed: inSync?.needed && neededOf(inSync.needed.data, inSync.needed.host),
    value: environment.value ?? '',
    isKept: environment.kept === true,
    electors: [],
    clientAddresses: [],
    acceptedLoss: settings.acceptedLoss,
  };
}

/** After an accepted loss the position is 0, so nothing is needed. */
function neededOf(data: string, host: string): Needed | undefined {
  const [history, offset, last] = data.split('.');
  if (offset === undefined) return undefined;
  const position = { history: Number(history), offset: BigInt(offset) };
  return { host, position, isLast: last === '1' };
}

export function reportOf(
  { ending, say, reports = {} }: End,
  { environment }: AgentCall,
  { now, scale }: { readonly now: number; readonly scale: number },
): ScriptReport {
  const { position, durable, replicas, isSetInForce, checks, rest, readReplica } = reports;
  const replication = {
    ...(position !== undefined && { position }),
    ...(durable !== undefined && { durable }),
    ...(reports.incarnation && { incarnation: reports.incarnation }),
    ...(readReplica && { readReplica }),
    ...(reports.acceptsLoss && { acceptsLoss: true }),
    ...(replicas && { commits: replicas.commits, replicas: replicas.hosts }),
    ...(isSetInForce && environment.inSync && { inForce: environment.inSync.number }),
  };
  const tried = checks?.map(({ triedAt, ...check }) => ({
    ...check,
    age: (now - triedAt) * scale,
  }));
  return {
    data: reports.data,
    declined: ending === 'declined' ? say : undefined,
    value: reports.keep,
    replication: Object.keys(replication).length > 0 ? replication : undefined,
    health: tried && { checks: tried, lags: [], progress: undefined },
    rest: rest && rest * scale,
  };
}
