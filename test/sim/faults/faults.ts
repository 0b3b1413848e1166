// Draws the faults of a storm from the seed and applies each at its time. When the storm ends, everything broken is
// repaired.

import type { Cluster } from '../cluster/cluster.ts';
import type { FaultKind, Plan } from '../plan/plan.ts';
import type { Selection } from '../plan/run-excerpt.ts';
import { Random } from '../simulation/random.ts';
import { spoilApplication } from './application-faults.ts';
import * as clocks from './clock-faults.ts';
import { loseMaster, outpaceAfterLoss, outpaceStandby } from './compound-faults.ts';
import * as deadmen from './deadman-faults.ts';
import * as disks from './disk-faults.ts';
import { changeList } from './elector-list-change.ts';
import type { LoneFailovers } from './lone-failovers.ts';
import * as network from './network-faults.ts';
import { OpenFaults } from './open-faults.ts';
import { outage } from './outage-faults.ts';
import { haltHost, haltInChange } from './pause-faults.ts';
import * as processes from './process-faults.ts';
import { changeTimes } from './protocol-times-change.ts';
import { disturbRedis } from './redis-faults.ts';
import { twinRunner } from './second-runner-faults.ts';
import * as databases from './server-faults.ts';
import * as services from './service-faults.ts';
import * as stacks from './stack-faults.ts';
import { Storm } from './storm.ts';

/** The most additional faults in a burst, and their average distance in heartbeats. */
const BURST_MAX = 4;
const BURST_HEARTBEATS = 0.7;

/** How long everything must have worked before a single fault, in master leases. */
const QUIET_LEASES = 3;

/** Share of faults that start a burst. */
const BURST_SHARE = 0.3;

/** Share of faults that hit the present leader's or master's host, among the kinds that can. */
const AIMED = 0.6;

/** How long such a fault waits for a leader or master, in master leases, before it hits any host. */
const WAIT_LEASES = 8;

const STRIKES: Readonly<Record<FaultKind, (storm: Storm) => void>> = {
  'pause-elector': processes.pauseElector,
  'pause-runner': processes.pauseRunner,
  'pause-host': processes.pauseHost,
  'suspend-host': clocks.suspendHost,
  'halt-host': haltHost,
  'halt-in-change': haltInChange,
  'crash-elector': processes.crashElector,
  'crash-in-write': processes.crashInWrite,
  'crash-all-electors': processes.crashAllElectors,
  'crash-host': processes.crashHost,
  'crash-all-hosts': processes.crashAllHosts,
  'crash-all-and-lose-master': processes.crashAllAndLoseMaster,
  'replace-database': databases.replaceDatabase,
  'set-back-disk': databases.setBackDisk,
  'reload-with-mistake': databases.reloadWithMistake,
  'reset-settings': databases.resetSettings,
  'change-password': databases.changePassword,
  'promote-by-hand': databases.promoteByHand,
  'connect-impostor': databases.connectImpostor,
  'stop-execution': databases.stopExecution,
  'block-execution': databases.blockExecution,
  'write-to-standby': databases.writeToStandby,
  'kill-server': databases.killServer,
  'kill-agent': databases.killAgent,
  'fill-database-disk': databases.fillDisk,
  'turn-clients-away': databases.turnClientsAway,
  'disturb-redis': disturbRedis,
  'outpace-standby': outpaceStandby,
  'outpace-after-loss': outpaceAfterLoss,
  'crash-leader-and-master': processes.crashLeaderAndMaster,
  'restart-elector': processes.restartElector,
  'restart-runner': processes.restartRunner,
  'kill-runner': processes.killRunner,
  'detach-runner': processes.detachRunner,
  'kill-in-step': processes.killInStep,
  'kill-deadman': deadmen.killDeadman,
  'pause-deadman': deadmen.pauseDeadman,
  'twin-runner': twinRunner,
  'wipe-elector': processes.wipeElector,
  'change-list': changeList,
  'cut-pair': network.cutPair,
  'cut-one-way': network.cutOneWay,
  'cut-host': network.cutHost,
  partition: network.partition,
  outage,
  'isolate-leader': network.isolateLeader,
  'isolate-master': network.isolateMaster,
  'break-stream': network.breakStream,
  'stall-stream': network.stallStream,
  'slow-disk': services.slowDisk,
  'failing-disk': services.failingDisk,
  'full-disk': disks.fillDisk,
  'damaged-disk': disks.damageDisk,
  'change-rate': clocks.changeRate,
  'break-service': services.breakService,
  'hang-scripts': services.hangScripts,
  'spoil-application': spoilApplication,
  'slow-application': stacks.slowApplication,
  'deploy-in-pause': stacks.deployInPause,
  'busy-mount': stacks.busyMount,
  'crash-below-application': stacks.crashBelowApplication,
  'split-data': stacks.splitData,
  'move-service': stacks.moveService,
  'lose-master': loseMaster,
  'freeze-host': clocks.freezeHost,
  'distant-host': network.moveAway,
  'change-times': changeTimes,
};

/** One fault and its time. */
interface Strike {
  readonly at: number;
  readonly number: number;
}

export interface FaultsOptions {
  readonly cluster: Cluster;
  readonly selection: Selection;
  /** Applies the faults of a plan with lone failures. */
  readonly lone: LoneFailovers;
}

type Target = 'leader' | 'master' | 'either' | 'both';

/** The role for which an aimed fault waits. Kinds that are not listed do not wait. */
const TARGETS: Readonly<Partial<Record<FaultKind, Target>>> = {
  'pause-elector': 'leader',
  'pause-runner': 'master',
  'pause-host': 'either',
  'suspend-host': 'either',
  'halt-host': 'either',
  'halt-in-change': 'master',
  'crash-elector': 'leader',
  'crash-in-write': 'leader',
  'crash-host': 'either',
  'crash-leader-and-master': 'both',
  'restart-elector': 'leader',
  'restart-runner': 'master',
  'kill-runner': 'master',
  'detach-runner': 'master',
  'kill-in-step': 'master',
  'kill-deadman': 'master',
  'pause-deadman': 'master',
  'twin-runner': 'master',
  'wipe-elector': 'leader',
  'cut-pair': 'either',
  'cut-one-way': 'either',
  'cut-host': 'either',
  'isolate-leader': 'leader',
  'isolate-master': 'master',
  outage: 'master',
  'break-stream': 'either',
  'stall-stream': 'either',
  'slow-disk': 'leader',
  'failing-disk': 'leader',
  'full-disk': 'leader',
  'damaged-disk': 'leader',
  'change-rate': 'either',
  'distant-host': 'either',
  'break-service': 'master',
  'hang-scripts': 'master',
  'spoil-application': 'master',
  'slow-application': 'master',
  'deploy-in-pause': 'master',
  'busy-mount': 'master',
  'crash-below-application': 'master',
  'split-data': 'master',
  'move-service': 'master',
  'lose-master': 'master',
  'set-back-disk': 'master',
  'promote-by-hand': 'master',
  'connect-impostor': 'master',
  'outpace-standby': 'master',
  'outpace-after-loss': 'master',
};

/** These kinds always hit the leader or master. */
const ALWAYS_AIMED: ReadonlySet<FaultKind> = new Set([
  'crash-leader-and-master',
  'isolate-leader',
  'isolate-master',
  'outage',
  'slow-application',
  'deploy-in-pause',
  'busy-mount',
  'crash-below-application',
  'split-data',
  'lose-master',
  'outpace-standby',
  'outpace-after-loss',
]);

export class Faults {
  readonly #cluster: Cluster;
  readonly #selection: Selection;
  readonly #lone: LoneFailovers;
  readonly openFaults: OpenFaults;

  constructor({ cluster, selection, lone }: FaultsOptions) {
    this.#cluster = cluster;
    this.#selection = selection;
    this.#lone = lone;
    this.openFaults = new OpenFaults(cluster.sim);
  }

  begin(): void {
    const { sim } = this.#cluster;
    for (const { at, number } of schedule(this.#cluster.plan)) {
      sim.at(at, () => this.#strike(number));
    }
  }

  #strike(number: number): void {
    if (this.openFaults.over || this.openFaults.isHeld) return;
    const { plan } = this.#cluster;
    const random = new Random(plan.seed, `strike ${number}`);
    const { lone, gentle } = plan;
    if ((lone || gentle) && !this.#quiet()) return;
    if (lone && !this.#lone.mayStrike(this.#cluster)) return;
    if (!this.#selection.admits(String(number))) return;
    const kind = random.pick(plan.faultKinds);
    const aimed = (kind !== undefined && ALWAYS_AIMED.has(kind)) || random.chance(AIMED);
    const storm = new Storm({
      cluster: this.#cluster,
      openFaults: this.openFaults,
      random,
      number,
      aimed,
    });
    const run = () => {
      this.openFaults.strikes += 1;
      if (lone) this.#lone.strike(storm);
      else if (kind !== undefined) STRIKES[kind](storm);
    };
    if (aimed && !gentle && !lone) this.#whenPresent(storm, kind && TARGETS[kind], run);
    else run();
  }

  /**
   * Waits until the target exists, and then for a random time. Otherwise the fault would always hit a leader or
   * master that has just been elected.
   */
  #whenPresent(storm: Storm, target: Target | undefined, run: () => void): void {
    const { plan, sim } = this.#cluster;
    const { heartbeat, masterLease } = plan.times;
    const until = sim.now + WAIT_LEASES * masterLease;
    const look = () => {
      if (this.#present(target)) storm.later(storm.random.exponential(masterLease), run);
      else if (sim.now < until) storm.later(storm.random.between(0.1, 1) * heartbeat, look);
      else run();
    };
    if (this.#present(target)) run();
    else look();
  }

  #present(target: Target | undefined): boolean {
    const { leaders, master } = this.#cluster;
    const leads = leaders.length > 0;
    const serves = master !== undefined;
    switch (target) {
      case 'leader':
        return leads;
      case 'master':
        return serves;
      case 'either':
        return leads || serves;
      case 'both':
        return leads && serves;
      default:
        return true;
    }
  }

  /** Whether everything has worked for so long that no earlier fault has an effect any more. */
  #quiet(): boolean {
    const { plan, sim } = this.#cluster;
    return sim.now - this.openFaults.quietSince > QUIET_LEASES * plan.times.masterLease;
  }

  /** Ends the storm and repairs everything. */
  end(): void {
    this.openFaults.end();
    this.#cluster.network.calm = true;
    for (const servers of this.#cluster.sqlClusters) servers.behave();
    const { runners, seconds } = this.#cluster;
    for (const { scripts } of [...runners, ...seconds]) scripts.behave();
  }
}

/** Draws the times of all faults in advance, so that leaving one out does not move the others. */
function schedule(plan: Plan): readonly Strike[] {
  const random = new Random(plan.seed, 'storm');
  const moments = plan.gentle || plan.lone ? occasions(plan, random) : bursts(plan, random);
  const sorted = moments.filter((at) => at < plan.stormLasts).sort((one, other) => one - other);
  return sorted.map((at, index) => ({ at, number: index + 1 }));
}

function bursts(plan: Plan, random: Random): number[] {
  const moments: number[] = [];
  const apart = BURST_HEARTBEATS * plan.times.heartbeat;
  let at = random.exponential(plan.faultEvery);
  while (at < plan.stormLasts) {
    let more = random.chance(BURST_SHARE) ? random.whole(1, BURST_MAX) : 0;
    for (let next = at; more >= 0; more -= 1) {
      moments.push(next);
      next += random.exponential(apart);
    }
    at += random.exponential(plan.faultEvery);
  }
  return moments;
}

/** For plans that allow faults only in a healthy cluster: the times at which to check for that. */
function occasions(plan: Plan, random: Random): number[] {
  const moments: number[] = [];
  for (let at = 0; at < plan.stormLasts;) {
    at += random.between(0.5, 1) * plan.times.masterLease;
    moments.push(at);
  }
  return moments;
}
