// Checks that nothing changes while no fault is active: the leader, the master and its epoch stay, no script promotes
// or demotes a service, and the daemons send no more messages than their heartbeats need.
import { DOWN_CHECK } from '@koi/lib/protocol/leftover';
import type { Message } from '../../../services/elector/src/core/facts/message.ts';
import type { Action } from '../../../services/runner/src/core/facts/service-definition.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { Observer } from '../cluster/observer.ts';
import type { SimElector } from '../hosts/sim-elector.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';
import { slowestWrite } from '../plan/slow-plan.ts';
import type { Simulation } from '../simulation/simulation.ts';
import { type Calm, judge } from './liveness.ts';

/** How many more messages than its rules need a daemon may send. */
const SPARE = 1.3;

/** Messages allowed in addition: a changed status that a runner reports, or a late order. */
const OTHERS = 20;

/**
 * P11: how many messages one daemon needs to send to another in a heartbeat. The leader gets each report of a master,
 * and all electors do if clients ask for the master, or if there is none. A leader sends each heartbeat to a follower,
 * which grants it. All other reports, heartbeats and replies are sent every fifth time. The calm pace of long
 * leases needs fewer still.
 */
function rateOf(way: string, calm: Calm | string, isAsked: boolean): number {
  if (typeof calm === 'string') return 2;
  const ends = way.split(' to ');
  const isLed = ends.includes(calm.leader);
  if (!way.startsWith('r-')) return isLed ? 1.2 : 0.4;
  const masters = [calm, calm.second ?? calm].map(({ master }) => master);
  if (masters.includes(undefined)) return 1;
  return masters.some((master) => ends.includes(master ?? '')) && (isAsked || isLed) ? 1 : 0.2;
}

/** Checks one calm period at a time. */
export class CalmChecker implements Observer {
  readonly #sim: Simulation;
  /** Messages of the present calm period, by sender and receiver; undefined outside such a period. */
  #said: Map<string, number> | undefined;
  /** Total length of all calm periods, in milliseconds. */
  passed = 0;

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  /** Runs the simulation for `duration` without faults. The cluster must be healthy at the start. */
  pass(
    cluster: Cluster,
    duration: number,
    runTo = (moment: number) => this.#sim.run(moment),
  ): void {
    const sim = this.#sim;
    if (sim.violation !== undefined) return;
    const said = new Map<string, number>();
    const calm = judge(cluster);
    const before = JSON.stringify(calm);
    this.#said = said;
    sim.say('calm', `for ${Math.round(duration)} ms`);
    runTo(sim.now + duration);
    this.#said = undefined;
    this.passed += duration;
    if (sim.violation !== undefined) return;
    const after = JSON.stringify(judge(cluster));
    if (after !== before) sim.violate('in calm nothing changes', `${before} became ${after}`);
    const isAsked = cluster.plan.unasked !== true;
    if (typeof calm === 'object' && isAsked) this.#checkNames(cluster, calm);
    const beats = duration / cluster.times.heartbeat;
    // C1: a late entry of the timeline is repeated with each heartbeat, for up to two writes.
    const others = OTHERS + (2 * slowestWrite(cluster.plan)) / cluster.times.heartbeat;
    const hasSlowAnswers = cluster.plan.slowHosts?.some(({ message }) => message > 0);
    for (const [way, count] of said) {
      // P11: after a late answer all electors get the next reports.
      const least = hasSlowAnswers && way.startsWith('r-') ? 1 : 0;
      const rate = Math.max(least, rateOf(way, calm, isAsked));
      if (count <= SPARE * rate * beats + others) continue;
      const text = `${way}: ${count} messages in ${Math.round(beats)} heartbeats`;
      sim.violate('in calm messages keep their rate', text);
    }
  }

  /** M12: clients may ask any elector who is master. */
  #checkNames({ electors }: Cluster, { master }: Calm): void {
    for (const { name, core, host } of electors) {
      const named = core?.publicRolesOf('').master(host.clock.now());
      if (named === master) continue;
      const text = `${name} calls ${named ?? 'nobody'} master, not ${master ?? 'nobody'}`;
      this.#sim.violate('in calm nothing changes', text);
    }
  }

  #count(from: string, to: string): void {
    const way = `${from} to ${to}`;
    this.#said?.set(way, (this.#said.get(way) ?? 0) + 1);
  }

  electorSends({ name }: SimElector, to: string, { body }: Message): void {
    if (this.#said === undefined) return;
    this.#count(name, to);
    if (body.kind !== 'coordinator' && body.kind !== 'resign') return;
    this.#sim.violate('in calm the leader stays', `${name} sends ${body.kind} to ${to}`);
  }

  electorReads({ name }: SimElector, runner: string): void {
    if (this.#said !== undefined) this.#count(runner, name);
  }

  scriptBegins({ name, core }: SimRunner, service: string, action: Action): void {
    if (this.#said === undefined || (action !== 'promote' && action !== 'demote')) return;
    // L2: a standby repeats a failed demotion with its next round of statuses, which may be long after the storm.
    const { checks = [] } = core?.services.find((one) => one.name === service) ?? {};
    if (action === 'demote' && checks.some((check) => check.name === DOWN_CHECK)) return;
    this.#sim.violate('in calm the master stays', `${name} runs ${action} of ${service}`);
  }
}
