// Carries out the steps of a major upgrade. It is the same code for real hosts and for hosts in memory.
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import type { WallTime } from '@koi/lib/base/time';
import { refused } from '@koi/lib/terminal/command-failure';
import { whyNotReady } from '../hosts/host-readiness.ts';
import { outcomeWithOutages } from '../hosts/service-outages.ts';
import { type Clock, type Interpreter, type Outcome, waitOutcome } from '../hosts/setup-steps.ts';
import type { Order } from '../own-host/admin-orders.ts';
import { adoptData } from './adoption-steps.ts';
import { Conversion } from './conversion-work.ts';
import { groupWith, whyNotStopped } from './database-group.ts';
import { switchData } from './switch-work.ts';
import type { UpgradeHosts } from './upgrade-hosts.ts';
import type { Serve, UpgradeWork, Watching } from './upgrade-steps.ts';

export class UpgradeInterpreter implements Interpreter<UpgradeWork> {
  readonly clock: Clock;
  readonly conversion: Conversion;
  readonly #hosts: UpgradeHosts;
  /** The steps that have cleared failures. Each does so only once. */
  readonly #recovered = new Set<Serve>();
  #foundTasks: readonly string[] = [];

  constructor(hosts: UpgradeHosts, clock: Clock, wall: () => WallTime) {
    this.clock = clock;
    this.conversion = new Conversion(hosts, wall);
    this.#hosts = hosts;
  }

  /** Returns no command line to print for a step, since its commands depend on the answers of the hosts. */
  commandOf(): undefined {
    return undefined;
  }

  async attempt(work: UpgradeWork): Promise<Outcome> {
    const hosts = this.#hosts;
    switch (work.kind) {
      case 'prepare':
      case 'demote':
      case 'compare':
      case 'convert':
      case 'link':
      case 'note-open':
        return { kind: 'done', notes: await this.conversion.take(work) };
      case 'stop-services':
      case 'adopt':
        return { kind: 'done', notes: await adoptData(hosts, work) };
      case 'tend':
        this.#foundTasks = await switchData(hosts, work);
        return { kind: 'done' };
      case 'list-tasks':
        return { kind: 'done', notes: [...this.#foundTasks, ...work.tasks] };
      case 'watch':
        return await this.#watch(work);
      case 'serve':
        return waitOutcome(await this.#serve(work));
      case 'await-stopped':
        return waitOutcome(whyNotStopped(await hosts.group(work.service), work.names));
      case 'await-ready': {
        const cluster = await hosts.cluster();
        if (cluster === undefined) return waitOutcome('nobody leads');
        const missing = work.names.map((name) => whyNotReady(cluster, name)).find(Boolean);
        return outcomeWithOutages(cluster, missing);
      }
      default:
        return { kind: 'done', notes: await switchData(hosts, work) };
    }
  }

  async #watch({ upgrade, acceptsLoss, needed }: Watching): Promise<Outcome> {
    const cluster = await this.#hosts.cluster();
    if (cluster === undefined) return waitOutcome('nobody leads');
    const { number, service, primary, wayBack } = upgrade;
    const { group, epoch } = groupWith(service, cluster);
    const candidate = acceptsLoss ? wayBack : primary;
    const failures = await this.#hosts.watch({
      number,
      group,
      epoch: `${epoch}`,
      candidate,
      acceptsLoss,
    });
    const fatal = needed.flatMap((name) => failures.get(name) ?? []);
    if (fatal.length > 0) throw refused(fatal.join('\n'));
    return {
      kind: 'done',
      notes: [...failures].map(([name, why]) => `${name} has no watcher: ${why}`),
    };
  }

  /**
   * Tries once to get a primary. Resolves with what is still missing, or undefined if there is one. The order ends
   * manual mode in the same commit as it accepts a loss. So a command that is typed again never accepts a second one.
   */
  async #serve(work: Serve): Promise<string | undefined> {
    const { service, candidates, acceptsLoss } = work;
    const cluster = await this.#hosts.cluster();
    if (cluster === undefined) return 'nobody leads';
    if (cluster.maintenance)
      return 'maintenance is on: run `koi-admin maintenance off` to continue';
    const { manual, isServed, runners, group, waiting, waitingFor } = groupWith(service, cluster);
    if (isServed && !manual) return undefined;
    // A service fails if its settings have changed much later than its data.
    if (!this.#recovered.has(work) && runners.some(({ state }) => state === RunnerState.FAILED)) {
      this.#recovered.add(work);
      await this.#hosts.admin({ kind: 'recover-all', group });
    }
    // The leader may take a held host for a lost one, and advise a loss. But that host still has all commits.
    if (!manual && waiting !== '' && waitingFor === undefined)
      return (
        'there is no primary yet: run `koi-admin why` to see the cause. ' +
        'Do not accept data loss because of a host that the upgrade is holding back'
      );
    if (!manual) return waiting || 'there is no primary yet';
    const name = candidates.find((candidate) =>
      runners.some((one) => one.name === candidate && one.state !== RunnerState.DISCONNECTED),
    );
    if (name === undefined && candidates.length > 0) return `${candidates[0]} is not responding`;
    const order: Order =
      name === undefined
        ? { kind: 'elect', group }
        : { kind: 'force-promote', name, acceptsLoss, group };
    const { errors } = await this.#hosts.admin(order);
    return errors.split('\n')[0] || 'there is no primary yet';
  }
}
