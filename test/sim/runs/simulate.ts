// Runs one seed: a storm of faults on a cluster of production cores, with every promise checked all the time.
// Afterwards the cluster must recover and then stay unchanged.

import { PRESETS } from '@koi/lib/config/timing-rules';
import { AdoptionChecker } from '../checkers/adoption-checker.ts';
import { CalmChecker } from '../checkers/calm.ts';
import { CharterChecker } from '../checkers/charter-checker.ts';
import { ContainmentChecker } from '../checkers/containment-checker.ts';
import { DurabilityChecker } from '../checkers/durability-checker.ts';
import { FailoverDelayChecker } from '../checkers/failover-delay-checker.ts';
import { checkersOfGroup } from '../checkers/group-checkers.ts';
import { LeaderChecker } from '../checkers/leader-checker.ts';
import { LeaseEndChecker } from '../checkers/lease-end-checker.ts';
import { judge, patience, watch } from '../checkers/liveness.ts';
import { MasterChecker } from '../checkers/master-checker.ts';
import { ProxyRecovery } from '../checkers/proxy-recovery.ts';
import { PublicRoleChecker } from '../checkers/public-role-checker.ts';
import { checkRedisRecovery, checkTwoDatabases } from '../checkers/redis-recovery.ts';
import { ScriptChecker } from '../checkers/script-checker.ts';
import { SwitchbackChecker } from '../checkers/switchback-checker.ts';
import { Cluster } from '../cluster/cluster.ts';
import { type Observer, onlyOf } from '../cluster/observer.ts';
import { Administrator } from '../faults/administrator.ts';
import { Faults } from '../faults/faults.ts';
import { type LoneFailover, LoneFailovers } from '../faults/lone-failovers.ts';
import { ReadyTrials } from '../faults/ready-trials.ts';
import type { Plan } from '../plan/plan.ts';
import { type Excerpt, planOf, Selection } from '../plan/run-excerpt.ts';
import { Simulation } from '../simulation/simulation.ts';

/** The result of a run. */
export interface Result {
  readonly seed: number;
  /** The first broken promise; undefined if all were kept. */
  readonly violation: string | undefined;
  /** Simulated time, in milliseconds. */
  readonly simulated: number;
  readonly shape: Shape;
  /** The faults and orders that took place, oldest first: `3`, `o4`. */
  readonly taken: readonly string[];
  readonly strikes: number;
  /** Number of faults that had an effect, and of those among them that hit the present leader or master on purpose. */
  readonly effective: number;
  readonly aimed: number;
  /** Number of messages that losses, cuts and stalls delayed. */
  readonly disturbed: number;
  readonly failovers: number;
  readonly loneFailovers: readonly LoneFailover[];
  readonly terms: number;
  readonly orders: number;
  readonly rarities: Rarities;
  /** The readable trace; empty if the run was not traced. */
  readonly trace: readonly string[];
}

/** How often the run had something that only some seeds draw. */
export interface Rarities {
  readonly frozen: number;
  readonly halted: number;
  readonly resumed: number;
  readonly distant: number;
  readonly timesChanged: number;
  /** The length of the calm period after the storm, in which nothing might change. */
  readonly calm: number;
  /** How often all hosts lost their power at once. */
  readonly powerCuts: number;
  /** How many commits a replicating service has confirmed. */
  readonly commits: number;
  /** How often an administrator has done something to a database, and how often READY has proved true. */
  readonly acts: number;
  readonly trials: number;
}

/** The properties by which results are grouped. */
export interface Shape {
  readonly electors: number;
  readonly runners: number;
  /** The preset of the protocol times; undefined if they are others. */
  readonly preset: 'default' | 'fast' | undefined;
  /** Whether faults came as in a storm and not one at a time. */
  readonly stormy: boolean;
  /** The length of the storm. */
  readonly stormLasts: number;
}

export interface SimulateOptions {
  readonly traced: boolean;
  /** The part of the run to simulate; absent for all of it. */
  readonly excerpt?: Excerpt;
  /** Adds checkers to the usual ones. */
  readonly alsoWatch?: (sim: Simulation) => Observer;
}

/** Runs one seed. */
export function simulate(seed: number, options: SimulateOptions): Result {
  const { traced, excerpt = {}, alsoWatch } = options;
  const plan = planOf(seed, excerpt);
  const sim = new Simulation(traced);
  const shape = shapeOf(plan);
  const leaders = new LeaderChecker(sim);
  const masters = new MasterChecker(sim, plan.gentle);
  const leases = new LeaseEndChecker(sim);
  const lone = new LoneFailovers(sim);
  const calm = new CalmChecker(sim);
  const adoptions = new AdoptionChecker(sim, leases);
  const proxies = new ProxyRecovery(sim);
  const observers: Observer[] = [
    leaders,
    new CharterChecker(sim),
    new DurabilityChecker(sim),
    new ContainmentChecker(sim),
    new SwitchbackChecker(sim),
    onlyOf(undefined, [masters, new ScriptChecker(sim), leases, adoptions, lone, proxies]),
    new PublicRoleChecker(sim),
    calm,
  ];
  const others = new MasterChecker(sim, plan.gentle);
  if (plan.grouped === true) observers.push(...checkersOfGroup(sim, others));
  if (plan.stack === 'database-crashes') observers.push(new FailoverDelayChecker(sim));
  if (alsoWatch !== undefined) observers.push(alsoWatch(sim));
  const cluster = new Cluster(plan, sim, observers);
  const selection = new Selection(excerpt);
  const administrator = new Administrator(cluster, selection);
  const faults = new Faults({ cluster, selection, lone });
  const trials = new ReadyTrials(cluster, faults.openFaults);
  sayPlan(plan, sim);
  cluster.start();
  faults.begin();
  trials.begin();
  administrator.begin();
  sim.run(plan.stormLasts);
  if (sim.violation === undefined) {
    sim.say('storm', 'is over');
    faults.end();
    administrator.putToWork();
    if (plan.stack === 'two-databases') checkTwoDatabases(cluster);
    if (cluster.redis !== undefined) checkRedisRecovery(cluster, cluster.redis);
    checkRecovery(cluster);
    proxies.check(cluster);
    if (plan.isMysql === true) checkReadiness(cluster);
    if (plan.calmLasts !== undefined) calm.pass(cluster, plan.calmLasts);
  }
  const { strikes, effective, aimed } = faults.openFaults;
  return {
    seed,
    violation: sim.violation,
    simulated: sim.now,
    shape,
    taken: selection.taken,
    strikes,
    effective,
    aimed,
    disturbed: sim.disturbed,
    failovers: masters.failovers + others.failovers,
    loneFailovers: lone.measured,
    terms: leaders.terms,
    orders: administrator.answered,
    rarities: {
      frozen: cluster.frozen,
      halted: cluster.halted,
      resumed: cluster.servers?.resumptions ?? 0,
      distant: cluster.distant,
      timesChanged: cluster.timesChanged,
      calm: calm.passed,
      powerCuts: cluster.powerCuts,
      commits: cluster.servers?.commits ?? 0,
      acts: faults.openFaults.acts,
      trials: trials.passed,
    },
    trace: sim.lines,
  };
}

function shapeOf({ hosts, times, gentle, lone, stormLasts }: Plan): Shape {
  return {
    electors: hosts.filter(({ elector }) => elector !== undefined).length,
    runners: hosts.filter(({ runner }) => runner !== undefined).length,
    preset: presetOf(times),
    stormy: !gentle && lone !== true,
    stormLasts,
  };
}

function presetOf(times: Plan['times']): Shape['preset'] {
  if (times === PRESETS.default) return 'default';
  return times === PRESETS.fast ? 'fast' : undefined;
}

function sayPlan(plan: Plan, sim: Simulation): void {
  const { hosts, weather, manners, times, initialPromotion, overWire } = plan;
  const names = hosts.map(({ elector, runner, rate }) => {
    const voter = elector === undefined ? '' : `${elector.name}(${elector.priority}) `;
    return `${voter}${runner?.name ?? ''} x${rate.toFixed(4)}`;
  });
  sim.say('plan', `${presetOf(times) ?? JSON.stringify(times)} times, ${names.join('; ')}`);
  sim.say('plan', JSON.stringify({ weather, manners, initialPromotion, overWire }));
  if (plan.slowHosts) sim.say('plan', `slow hosts: ${JSON.stringify(plan.slowHosts)}`);
  const { stack, commits, isMysql, redis, suspendFor } = plan;
  if (stack) sim.say('plan', JSON.stringify({ stack, commits, isMysql, redis, suspendFor }));
  for (const { runner } of plan.hasApplications || plan.stack ? hosts : [])
    if (runner) sim.say('plan', `${runner.name} has ${JSON.stringify(runner.services)}`);
  sim.say('plan', `${describeFaults(plan)}; for ${Math.round(plan.stormLasts)} ms`);
}

function describeFaults({ lone, gentle, faultEvery, faultKinds }: Plan): string {
  if (lone) return `nothing breaks but the master's host, when all is well`;
  if (gentle) return `one fault at a time of: ${faultKinds.join(', ')}`;
  return `a fault every ${faultEvery} ms of: ${faultKinds.join(', ')}`;
}

/** Checks that the standbys become useful again. They may need copies first. */
function checkReadiness(cluster: Cluster): void {
  const { sim, times } = cluster;
  const until = sim.now + 2 * patience(cluster);
  while (sim.violation === undefined) {
    const blocked = cluster.leaders[0]?.view()?.blocked;
    if (blocked?.length === 0) return;
    if (sim.now > until)
      sim.violate('a cluster comes back', `it is not READY: ${JSON.stringify(blocked)}`);
    sim.run(sim.now + times.heartbeat);
  }
}

/** Checks that the cluster recovers within a limited time, and stays healthy. */
function checkRecovery(cluster: Cluster): void {
  const { sim } = cluster;
  const until = sim.now + patience(cluster);
  let since = sim.now;
  let calm = judge(cluster);
  while (sim.violation === undefined) {
    if (typeof calm !== 'string' && sim.now >= since + watch(cluster)) return;
    sim.run(sim.now + cluster.times.heartbeat);
    const present = judge(cluster);
    if (sim.now > until + watch(cluster)) {
      const late = Math.round(sim.now - until + patience(cluster));
      const text = typeof present === 'string' ? present : 'it goes on changing';
      sim.violate('a cluster comes back', `${late} ms after the last fault: ${text}`);
    }
    if (JSON.stringify(present) === JSON.stringify(calm)) continue;
    calm = present;
    since = sim.now;
  }
}
