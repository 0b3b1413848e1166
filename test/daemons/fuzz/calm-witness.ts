// Watches a simulated cluster in which nothing may change: the leader, the master, the scripts and the leases.
import type { Assignment } from '@koi/lib/protocol/report';
import type { Action } from '../../../services/runner/src/core/facts/service-definition.ts';
import { type Calm, judge } from '../../sim/checkers/liveness.ts';
import type { Cluster } from '../../sim/cluster/cluster.ts';
import type { Observer } from '../../sim/cluster/observer.ts';
import type { SimElector } from '../../sim/hosts/sim-elector.ts';
import type { SimRunner } from '../../sim/hosts/sim-runner.ts';

/** A daemon that is silent for more heartbeats has lost its stream. P11: standbys send every fifth report. */
const HEARD_HEARTBEATS = 7;

/**
 * The state that must not change. The term may change: a runner may report a higher one now and then (P7), and
 * the leader then claims a new one.
 */
function calmness(calm: Calm | string | undefined): string {
  if (typeof calm !== 'object') return String(calm);
  return JSON.stringify({ ...calm, term: 0 });
}

export class CalmWitness implements Observer {
  /** The first forbidden event. Undefined if there was none. */
  offence: string | undefined;
  #before: Calm | undefined;

  /** From now on nothing may change. */
  begin(calm: Calm): void {
    this.#before = calm;
  }

  note(text: string): void {
    this.offence ??= text;
  }

  electorStepped(elector: SimElector): void {
    const before = this.#before;
    if (before === undefined || this.offence !== undefined || !elector.leading) return;
    if (elector.name !== before.leader)
      this.note(`${elector.name} leads instead of ${before.leader}`);
  }

  assigned(elector: SimElector, runner: string, { lease }: Assignment): void {
    const before = this.#before;
    if (before === undefined || lease === undefined || runner === before.master) return;
    this.note(`${elector.name} leases epoch ${lease.epoch} to ${runner}`);
  }

  scriptBegins(runner: SimRunner, service: string, action: Action, epoch: number): void {
    if (this.#before === undefined || action === 'status') return;
    this.note(`${runner.name} runs ${action} of ${service} under epoch ${epoch}`);
  }

  /** Checks that the state has not changed, and that all honest daemons are still heard. */
  compare(cluster: Cluster): void {
    const now = judge(cluster);
    if (calmness(now) !== calmness(this.#before)) {
      const told = typeof now === 'string' ? now : JSON.stringify(now);
      this.note(`it was ${JSON.stringify(this.#before)}, and now: ${told}`);
    }
    const view = cluster.leaders[0]?.view();
    if (view === undefined) return;
    for (const { name, heard, problem } of view.electors) {
      if (!heard || problem !== '') this.note(`elector ${name} is ${problem || 'not heard'}`);
    }
    const most = HEARD_HEARTBEATS * cluster.plan.times.heartbeat;
    for (const { name } of cluster.runners) {
      const age = view.runners.find((one) => one.name === name)?.reportAge ?? most;
      if (age >= most) this.note(`the last report of ${name} is ${age} ms old`);
    }
  }
}
