// Defines the measurements on a healthy cluster: the events, and the times measured after each of them, in
// milliseconds of true time.
import { type Places, SteadyCluster } from './figures-cluster.ts';
import { LEASE_LOOK_EVERY, LeaseWatch } from './figures-lease.ts';
import type { Preset } from './figures-plan.ts';

/** How long a crashed leader's process stays away before it restarts. The measured time includes this. */
export const RESTART_TAKES = 150;

/** How long to wait for a result, in master leases. */
const PATIENCE_LEASES = 4;

/** One measured number. */
export interface Row {
  readonly name: string;
  /** The start and the end of the measurement, and what it leaves out. */
  readonly what: string;
  /** Whether the largest or the smallest value is the worst. */
  readonly worst: 'most' | 'least';
}

/** One value for each row; undefined if nothing was measured. */
export type Values = readonly (number | undefined)[];

/** One event with its measurements. */
export interface Case {
  readonly places: Places;
  readonly rows: readonly Row[];
  readonly measure: (steady: SteadyCluster) => Values;
}

/** All events whose effects are measured on a healthy cluster. */
export const CASES: readonly Case[] = [
  {
    places: 'apart',
    rows: [
      most('master-dies', "power cut of the master's host, another leads: to the next promote"),
    ],
    measure: masterDies,
  },
  {
    places: 'together',
    rows: [most('leader-and-master-die', 'power cut of the host of both: to the next promote')],
    measure: masterDies,
  },
  {
    places: 'apart',
    rows: [
      most('leader-dies', "power cut of the leader's host: to the next leader's majority"),
      {
        name: 'lease-left',
        what: "the same: what is left of the master's lease when the next leader renews it",
        worst: 'least',
      },
    ],
    measure: leaderDies,
  },
  {
    places: 'apart',
    rows: [
      most(
        'leader-restarts',
        `crash of the leader, which starts again after ${RESTART_TAKES} ms (assumed): to the next majority`,
      ),
      most('leader-restarts-net', 'the same, from its start'),
    ],
    measure: leaderRestarts,
  },
  {
    places: 'apart',
    rows: [most('leader-resigns', "clean stop of the leader: to the next leader's majority")],
    measure: leaderResigns,
  },
  {
    places: 'apart',
    rows: [
      most('switchover', 'order to promote another runner: to the begin of its promote'),
      most('switchover-net', "the same, less the run of the old master's demote"),
    ],
    measure: switchover,
  },
  {
    places: 'apart',
    rows: [
      most('status-fails', "end of the master's failing status: to the next promote"),
      most('status-fails-net', "the same, less the runs of the old master's failed and stop"),
    ],
    measure: statusFails,
  },
];

function most(name: string, what: string): Row {
  return { name, what, worst: 'most' };
}

function masterDies(steady: SteadyCluster): Values {
  const at = steady.sim.now;
  steady.master.host.crash();
  return [untilPromotion(steady, at)];
}

function leaderDies(steady: SteadyCluster): Values {
  const { sim, witness, leader, master, cluster } = steady;
  const { heartbeat, masterLease } = cluster.plan.times;
  const watch = new LeaseWatch(master);
  const watchUntil = (leases: number, condition: () => boolean) => {
    const look = () => {
      watch.look();
      return condition();
    };
    steady.until(leases, look, LEASE_LOOK_EVERY);
  };
  // Watch for two heartbeats first, so that the end of the lease is known when the leader dies.
  watchUntil((2 * heartbeat) / masterLease, () => false);
  const at = sim.now;
  leader.host.crash();
  watchUntil(PATIENCE_LEASES, () => witness.nextLead(at) !== undefined);
  const { renewals } = watch;
  watchUntil(PATIENCE_LEASES, () => watch.renewals > renewals);
  const undisturbed = watch.renewals > renewals && !witness.disturbed(master.name, at);
  return [since(at, witness.nextLead(at)), undisturbed ? watch.least : undefined];
}

function leaderRestarts(steady: SteadyCluster): Values {
  const { sim, leader } = steady;
  const at = sim.now;
  leader.crash();
  sim.after(RESTART_TAKES, () => leader.start());
  const whole = untilLead(steady, at);
  return whole === undefined ? [] : [whole, whole - RESTART_TAKES];
}

function leaderResigns(steady: SteadyCluster): Values {
  const at = steady.sim.now;
  steady.leader.stop(() => {});
  return [untilLead(steady, at)];
}

function switchover(steady: SteadyCluster): Values {
  const { sim, leader, master, cluster, random } = steady;
  const target = random.pick(cluster.runners.filter((runner) => runner !== master));
  if (target === undefined) return [];
  const at = sim.now;
  leader.order({ kind: 'promote', runner: target.name }, () => {});
  return changeover(steady, at);
}

function statusFails(steady: SteadyCluster): Values {
  const { witness, master, cluster } = steady;
  const { statusInterval, times } = cluster.plan;
  const earlier = witness.scripts.length;
  for (const { name } of master.services) master.scripts.break(name);
  const failed = () =>
    witness.scripts
      .slice(earlier)
      .find((run) => run.runner === master.name && run.succeeded === false);
  steady.until((2 * statusInterval) / times.masterLease, () => failed() !== undefined);
  const at = failed()?.end;
  return at === undefined ? [] : changeover(steady, at);
}

/** The time to the next promotion, with and without the run time of the old master's scripts. */
function changeover(steady: SteadyCluster, at: number): Values {
  const whole = untilPromotion(steady, at);
  if (whole === undefined) return [];
  return [whole, whole - steady.witness.busy(steady.master.name, at, at + whole)];
}

function untilLead(steady: SteadyCluster, at: number): number | undefined {
  steady.until(PATIENCE_LEASES, () => steady.witness.nextLead(at) !== undefined);
  return since(at, steady.witness.nextLead(at));
}

function untilPromotion(steady: SteadyCluster, at: number): number | undefined {
  steady.until(PATIENCE_LEASES, () => steady.witness.nextPromotion(at) !== undefined);
  return since(at, steady.witness.nextPromotion(at));
}

function since(at: number, then: number | undefined): number | undefined {
  return then === undefined ? undefined : then - at;
}

/** Runs one event once, on a new cluster. */
export function measureOnce(
  { places, measure }: Case,
  options: { readonly seed: number; readonly preset: Preset; readonly traced: boolean },
): { readonly values: Values; readonly trace: readonly string[] } {
  const steady = new SteadyCluster({ ...options, places });
  const values = measure(steady);
  const { violation, lines } = steady.sim;
  if (violation !== undefined) throw new Error(`seed ${options.seed}: ${violation}`);
  return { values, trace: lines };
}
