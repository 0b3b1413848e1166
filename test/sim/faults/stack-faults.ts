// Faults that need several services: one is slow while another must go down, two databases have their newest data on
// different hosts, or an administrator deploys a service or moves it to another group.
import { keepsFailing } from '../checkers/order-excuses.ts';
import type { Slowness } from '../hosts/service-truth.ts';
import { GROUP } from '../hosts/sim-host.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';
import { MOUNT } from '../plan/plan.ts';
import { applicationsOf } from './application-faults.ts';
import { cutFor } from './network-faults.ts';
import { killRunner, pauseRunner, restartRunner } from './process-faults.ts';
import { blockFor } from './redis-faults.ts';
import type { Storm } from './storm.ts';

/** The longest time of a slow script, and of a start by hand, in multiples of demoteGrace. */
const SLOW_MAX = 6;
const START_MAX = 25;

/** Long enough for a standby to leave the in-sync set (D2). */
const LAG_MAX = 12_000;

/** Slows down the scripts that take the applications of a host down. */
function slowDown(storm: Storm, runner: SimRunner, waitsForProcesses: boolean): void {
  const { random, cluster } = storm;
  const { masterLease, demoteGrace } = cluster.times;
  for (const { name } of applicationsOf(runner).filter(() => random.chance(0.8))) {
    const actions = ['demote', 'failed', 'stop'].filter(() => random.chance(0.7));
    const slowness: Slowness = Object.fromEntries(
      actions.map((action) => [action, Math.round(random.between(0.2, SLOW_MAX) * demoteGrace)]),
    );
    storm.say(`${name} of ${runner.name} is slow: ${JSON.stringify(slowness)}`);
    runner.scripts.slowness.set(name, { ...slowness, waitsForProcesses });
    storm.until(masterLease + SLOW_MAX * demoteGrace, () => runner.scripts.slowness.delete(name));
  }
}

function cutOffMaster(storm: Storm): void {
  const { hosts, master, times } = storm.cluster;
  if (master === undefined) return;
  const { host } = master;
  const others = hosts.filter((other) => other !== host);
  const ways = others.flatMap((other) => [[host, other] as const, [other, host] as const]);
  const lasts = storm.random.between(0.8, 1.5) * (times.masterLease + times.demoteGrace);
  cutFor(storm, ways, `the master's ${host.name} is cut off`, lasts);
}

function switchOver({ cluster, random, felt }: Storm): void {
  const runner = random.pick(cluster.runners.filter((one) => one !== cluster.master))?.name;
  if (runner !== undefined) cluster.leaders[0]?.order({ kind: 'promote', runner }, felt);
}

/** The master loses its role, or may, in one of the ways that take its services down differently. */
function unseatMaster(storm: Storm): void {
  storm.random.oneOf(
    cutOffMaster,
    cutOffMaster,
    switchOver,
    killRunner,
    pauseRunner,
    restartRunner,
  )(storm);
}

export function slowApplication(storm: Storm): void {
  const runner = storm.runner();
  if (runner === undefined) return;
  slowDown(storm, runner, false);
  unseatMaster(storm);
}

/**
 * L1: something keeps the master's mount busy, so that its `demote` and `stop` fail and leave it mounted. Then the
 * master loses its role, or the mount fails.
 */
export function busyMount(storm: Storm): void {
  const { random, cluster } = storm;
  const { master, times } = cluster;
  if (master === undefined) return;
  const { scripts, host } = master;
  const { life } = host;
  storm.say(`the mount of ${master.name} is busy`);
  storm.felt();
  scripts.busy.add(MOUNT);
  storm.until(random.between(0.2, 3) * (times.masterLease + times.demoteGrace), () => {
    if (host.life === life) scripts.busy.delete(MOUNT);
  });
  if (random.chance(0.8)) unseatMaster(storm);
  else if (scripts.break(MOUNT)) scripts.askStatus(MOUNT);
}

/** F3: an application fails until koi pauses. An administrator then starts a repaired version on the master. */
export function deployInPause(storm: Storm): void {
  const { random, cluster } = storm;
  const { master, times } = cluster;
  if (master === undefined) return;
  const optional = applicationsOf(master).filter(({ onFailure }) => onFailure?.failover === false);
  const service = random.pick(optional)?.name;
  if (service === undefined) return;
  const { scripts } = master;
  const lasts = random.between(0.2, 2) * times.masterLease;
  storm.say(`${service} of ${master.name} crashes, and cannot be promoted`);
  scripts.defects.set(service, { promote: 'fails' });
  if (scripts.break(service)) storm.felt();
  scripts.askStatus(service);
  storm.later(lasts, () => {
    scripts.defects.delete(service);
    if (!isPausedOnMaster(master, service)) return;
    storm.say(`an administrator starts ${service} of ${master.name}`);
    scripts.startByHand(service, random.between(0, START_MAX) * times.demoteGrace);
    unseatMaster(storm);
  });
}

/** The administrator deploys only on a host that is master, and is not about to step down. */
function isPausedOnMaster({ core, process, scripts }: SimRunner, service: string): boolean {
  if (core?.state !== 'master' || process?.paused || core.maintenance) return false;
  if (core.leaseLeft === undefined || core.ownLease.told?.target !== 'master') return false;
  const report = core.services.find(({ name }) => name === service);
  const { up, dying } = scripts.standing(service);
  return report?.state === 'stopped' && keepsFailing(report) && !up && !dying;
}

/** The database servers of the master, each with a way to kill it, and to make its standbys lag behind. */
function databasesOf(storm: Storm) {
  const { sqlClusters, redis } = storm.cluster;
  const sql = sqlClusters.map((servers) => ({
    kill: () => servers.primary?.kill(),
    holdBack: (name: string, lasts: number) => servers.hang(name, lasts),
  }));
  if (redis === undefined) return sql;
  const stall = (name: string, lasts: number) => {
    const server = redis.services.get(name)?.host.server;
    if (server !== undefined) blockFor(storm, server, 'stall', lasts);
  };
  return [...sql, { kill: () => redis.master?.kill(), holdBack: stall }];
}

/** F8: the master's database crashes, and its applications are slow to end, since they wait for it. */
export function crashBelowApplication(storm: Storm): void {
  const { master } = storm.cluster;
  if (master === undefined) return;
  // koi waits for the stop after a kill, since that may release something that no kill ends.
  slowDown(storm, master, true);
  storm.say(`the database of ${master.name} is killed`);
  storm.felt();
  for (const { kill } of databasesOf(storm)) kill();
}

/** Standbys of one database fall behind, and then the master loses the server of the other one. */
export function splitData(storm: Storm): void {
  const { random, cluster } = storm;
  // Otherwise the faults of a burst would mostly put the same standbys out of sync for both databases.
  if (cluster.servers?.isAnyHanging) return;
  const databases = databasesOf(storm);
  const [lagging, killed] = random.chance(0.8) ? [0, 1] : [1, 0];
  const lasts = random.between(0.6, 1) * LAG_MAX;
  for (const { name } of cluster.runners.filter(
    (one) => one !== cluster.master && random.chance(0.8),
  )) {
    storm.say(`s${lagging + 1} of ${name} gets no data for ${Math.round(lasts)} ms`);
    databases[lagging]?.holdBack(name, lasts);
  }
  storm.later(random.between(0.7, 1) * lasts, () => {
    storm.say(`the master's server of s${killed + 1} is killed`);
    storm.felt();
    databases[killed]?.kill();
  });
}

/** An administrator moves a service to the other group, host by host, in any order. A later move overtakes this one. */
export function moveService(storm: Storm): void {
  const { random, cluster } = storm;
  const { hosts, movedIntoGroup } = cluster;
  const service = random.oneOf('s1', 's2', 's3', ...movedIntoGroup);
  const removesGroup = random.chance(0.7);
  if (!movedIntoGroup.delete(service)) movedIntoGroup.add(service);
  for (const host of hosts) {
    storm.until(storm.lasts() * random.oneOf(0, 1, 3), () => {
      const group = movedIntoGroup.has(service) ? GROUP : undefined;
      if (!host.move(service, group)) return;
      storm.say(`${service} moves ${group ? 'into' : 'out of'} ${GROUP} on ${host.name}`);
      storm.felt();
      if (removesGroup && host.removeGroup()) storm.say(`${GROUP} is removed on ${host.name}`);
      for (const runner of host.runners) if (random.chance(0.7)) runner.readFolder();
    });
  }
}
