// Simulates one host of the cluster: a machine with an elector, a runner or both.

import type { HostPlan } from '../plan/plan.ts';
import { Machine } from './machine.ts';
import { SimElector } from './sim-elector.ts';
import type { ElectorKit, RunnerKit } from './sim-kit.ts';
import { SimRunner } from './sim-runner.ts';

/** The name of the second service group. */
export const GROUP = 'web';

export type HostKit = ElectorKit<SimElector> & RunnerKit<SimRunner>;

export class SimHost extends Machine {
  readonly elector: SimElector | undefined;
  readonly runner: SimRunner | undefined;
  /** The runner of the second service group. */
  readonly second: SimRunner | undefined;

  /** `runnerName` is the simulation's name for the runner, if it differs from the runner's own name. */
  constructor(kit: HostKit, plan: HostPlan, runnerName?: string) {
    super(kit, plan);
    const { elector, runner } = plan;
    this.elector = elector && new SimElector(this, kit, elector.name);
    this.runner = runner && new SimRunner(this, kit, runner, runnerName);
    const grouped = kit.plan.grouped === true && runnerName === undefined;
    this.second =
      runner && grouped ? new SimRunner(this, kit, runner, undefined, GROUP) : undefined;
    this.startAtBoot([this.elector ?? [], this.runners].flat());
    if (this.runner !== undefined) this.runner.onFolder = () => this.second?.review();
  }

  /** Removes the directory of the second group. Returns false if it is not empty. */
  removeGroup(): boolean {
    if (this.second?.services.length !== 0) return false;
    this.second.hasDirectory = false;
    return true;
  }

  /**
   * Moves a service's directory into the second group, or with `undefined` out of it. Each group notices that when it
   * next reads its own directory. Returns false if the service is not in the other place.
   */
  move(service: string, group: string | undefined): boolean {
    const [from, to] = group === undefined ? this.runners.toReversed() : this.runners;
    const moved = from?.services.find(({ name }) => name === service);
    if (from === undefined || to === undefined || moved === undefined) return false;
    from.services = from.services.filter((one) => one !== moved);
    to.hasDirectory = true;
    to.services = [...to.services, moved];
    from.scripts.share(service, to.scripts);
    return true;
  }

  get runners(): readonly SimRunner[] {
    return [this.runner ?? [], this.second ?? []].flat();
  }
}
