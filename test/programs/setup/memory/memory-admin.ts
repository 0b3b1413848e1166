// koi-admin on hosts in memory: what it shows of the cluster, and how the leader judges its orders.
import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { durationFromMs } from '@bufbuild/protobuf/wkt';
import {
  type Cluster,
  ClusterSchema,
  VerdictImpact,
  type VerdictSchema,
  VerdictState,
} from '@koi/gen/koi/cluster/v1/cluster_pb';
import {
  type Runner,
  RunnerMode,
  RunnerSchema,
  RunnerState,
  type Watchdog,
  WatchdogSchema,
  WatchdogState,
} from '@koi/gen/koi/cluster/v1/runner_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { isExcluded } from '@koi/lib/protocol/exclusion';
import { EXIT, Failure, refused, unreachable } from '@koi/lib/terminal/command-failure';
import { agree, listOf, type MemoryCluster } from './memory-cluster.ts';
import { type MemoryHost, SERVICES } from './memory-host.ts';
import { remembering } from './remembering.ts';
import { crashingOn, DATABASE, DOUBTFUL, servicesIn } from './service-files.ts';

/** The leader, if the elector of this host follows it. */
export function leaderOf({ leader }: MemoryCluster, host: MemoryHost): MemoryHost | undefined {
  return leader && agree(host, leader) ? leader : undefined;
}

export function requireLeader(world: MemoryCluster, host: MemoryHost): MemoryHost {
  const leader = leaderOf(world, host);
  if (leader === undefined) throw unreachable('nobody leads');
  return leader;
}

/** The answer to `koi-admin get-cluster`. */
export function viewFrom(world: MemoryCluster, host: MemoryHost): Cluster | undefined {
  if (!host.running.has('elector')) return undefined;
  const leader = leaderOf(world, host);
  const viewer = leader ?? host;
  const { charter } = viewer.record;
  const electors = listOf(viewer).map((entry) => {
    const other = world.host(entry.name);
    const heard = other === viewer || world.hears(viewer, other, 'elector');
    const differs = heard && !agree(other, viewer);
    const problem = differs ? 'its elector list or protocol times differ' : '';
    return { ...entry, heard, problem, charter: other.record.charter !== undefined };
  });
  return create(ClusterSchema, {
    leader: leader?.name ?? '',
    master: charter?.master ?? '',
    target: charter?.target ?? '',
    maintenance: charter?.maintenance ?? false,
    electors,
    exclusions: [...(charter?.exclusions ?? [])],
    verdict: verdictOf(world),
    runners: (charter?.runners ?? []).map((name) => runnerView(world, viewer, world.host(name))),
    replicated: [{ service: DATABASE, inSync: [...world.inSync], number: 1n }],
  });
}

function verdictOf({
  hosts,
  master,
  inSync,
}: MemoryCluster): MessageInitShape<typeof VerdictSchema> {
  const blocked = (impact: VerdictImpact, cause: string) => ({
    state: VerdictState.BLOCKED,
    impact,
    reason: cause,
    reasons: [cause],
    findings: [{ cause }],
  });
  if (master === undefined) return blocked(VerdictImpact.NOT_SERVING, 'nobody is master');
  if (inSync.length < 2) return blocked(VerdictImpact.NO_FAILOVER, 'no standby is in sync');
  const findings = hosts.flatMap((host) =>
    servicesIn(host)
      .filter((service) => host.disk.read(`${SERVICES}/${service}/start`) === DOUBTFUL)
      .map((service) => ({
        host: host.name,
        service,
        cause: `${service} on ${host.name} is in doubt`,
      })),
  );
  if (findings[0] === undefined) return { state: VerdictState.READY };
  return { ...blocked(VerdictImpact.RISKY_FAILOVER, findings[0].cause), findings };
}

function runnerView(world: MemoryCluster, viewer: MemoryHost, host: MemoryHost): Runner {
  const { name } = host;
  const state = world.hears(viewer, host, 'runner')
    ? stateOf(world, host)
    : RunnerState.DISCONNECTED;
  const stopped = viewer.record.charter?.stopped.includes(name) === true;
  const { maintenance } = world.charter;
  const runner = runnerOf(name, state, stopped, maintenance, servicesIn(host), crashingOn(host));
  if (state === RunnerState.DISCONNECTED) return runner;
  return { ...runner, fenceHook: false, watchdog: watchdogOf(host) };
}

function watchdogOf({
  running,
  watchdogs,
  watchdogFault,
  isPromoted,
}: MemoryHost): Watchdog | undefined {
  const device = running.get('runner')?.config.runner.watchdog;
  if (device === undefined) return undefined;
  const found = watchdogFault
    ? { problem: watchdogFault }
    : (watchdogs[device] ?? { problem: 'it is missing' });
  if ('problem' in found)
    return create(WatchdogSchema, { device, state: WatchdogState.FAILED, ...found });
  const state = isPromoted ? WatchdogState.ARMED : WatchdogState.IDLE;
  return create(WatchdogSchema, {
    device,
    state,
    shortest: durationFromMs(found.shortest),
    lastingName: found.lastingName ?? '',
  });
}

function stateOf(world: MemoryCluster, host: MemoryHost): RunnerState {
  if (host.servesSince === undefined) return RunnerState.STOPPED;
  if (host.isPromoted) return RunnerState.MASTER;
  return world.isStandby(host) ? RunnerState.STANDBY : RunnerState.LIVE;
}

const runnerOf = remembering(
  (
    name: string,
    state: RunnerState,
    stopped: boolean,
    maintenance: boolean,
    services: readonly string[],
    crashing: readonly string[],
  ) =>
    create(RunnerSchema, {
      name,
      address: name,
      mode: RunnerMode.ACTIVE,
      state,
      stopped,
      maintenance,
      rejected: state >= RunnerState.STANDBY ? '' : 'it is no standby',
      services: services.map((service) => ({
        name: service,
        state: state === RunnerState.MASTER ? ServiceState.PROMOTED : ServiceState.STARTED,
        failure: crashing.includes(service) ? 'start has failed' : '',
        replication: { inForce: 1n },
      })),
    }),
);

export function turnMaintenance(world: MemoryCluster, isOn: boolean): void {
  const { maintenance, maintenanceChange } = world.charter;
  if (maintenance !== isOn)
    world.commit({ maintenance: isOn, maintenanceChange: maintenanceChange + 1 });
}

export function setStopped(world: MemoryCluster, name: string, isStopped: boolean): void {
  requireRunner(world, name);
  const others = world.charter.stopped.filter((one) => one !== name);
  world.commit({ stopped: isStopped ? [...others, name] : others });
}

export function requireRunner({ charter }: MemoryCluster, name: string): void {
  if (!charter.runners.includes(name)) throw refused(`there is no runner ${name}`);
}

export function forget(world: MemoryCluster, leader: MemoryHost, name: string): void {
  const { runners, stopped, master, target } = world.charter;
  if (!runners.includes(name)) return;
  if (world.hears(leader, world.host(name), 'runner')) throw refused(`${name} is heard`);
  if (name === master || name === target) throw refused(`${name} is master`);
  const without = (names: readonly string[]) => names.filter((one) => one !== name);
  world.commit({ runners: without(runners), stopped: without(stopped) });
}

export function exclude(world: MemoryCluster, leader: MemoryHost, host: string, key: string): void {
  const { exclusions = [], master } = world.charter;
  if (isExcluded(exclusions, host, key)) return;
  if (world.hears(leader, world.host(host), 'runner')) throw refused(`${host} is heard`);
  if (key === '' && host === master) throw refused(`${host} is master`);
  world.commit({ exclusions: [...exclusions, { host, key }] });
}

export function admit(world: MemoryCluster, name: string): void {
  const { exclusions = [] } = world.charter;
  world.commit({ exclusions: exclusions.filter(({ host, key }) => host !== name || key !== '') });
}

export function promote(world: MemoryCluster, name: string): void {
  if (world.charter.master === name) return;
  const isAble = world.isStandby(world.host(name)) && world.inSync.includes(name);
  if (!isAble || world.charter.maintenance) throw refused(`${name} cannot be master`);
  world.commit({ target: name });
}

export function confirmDown(world: MemoryCluster, name: string): void {
  if (world.charter.master !== name) throw refused(`${name} is not master`);
  world.commit({ master: undefined });
}

/** D11: the host that continues with the data that it has. Undefined: no loss is needed. */
export function survivorOf(world: MemoryCluster, leader: MemoryHost): MemoryHost | undefined {
  const { master, maintenanceAcknowledged, maintenanceChange } = world.charter;
  const notYet = (text: string) => new Failure(EXIT.NOT_YET, text);
  const heard = world.hosts.filter((host) => world.hears(leader, host, 'runner'));
  if (heard.some(({ name }) => name === master)) return undefined;
  if (master !== undefined && maintenanceAcknowledged < maintenanceChange)
    throw refused(`${master} has not confirmed the end of maintenance`);
  if (master !== undefined) throw notYet(`the lease of ${master} must be over first`);
  if (heard.some(({ name }) => world.inSync.includes(name))) return undefined;
  if (!heard.every((host) => world.isStandby(host))) throw notYet('not all data are reported');
  const [best] = heard.toSorted((one, other) => other.commits - one.commits);
  if (best === undefined) throw refused('no host that is heard reports any data');
  return best;
}

export function acceptLoss(world: MemoryCluster, { name, commits }: MemoryHost): void {
  world.inSync = [name];
  world.confirmed = commits;
  world.commit({ target: name });
}
