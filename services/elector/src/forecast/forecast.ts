// Forecasts what each single failure would lead to, for `koi-admin why`. Each forecast simulates one failure on
// a copy of the current cluster.
import { type Duration, describeDuration } from '@koi/lib/base/time';
import { hasFailedCheck } from '../core/choice/failed-checks.ts';
import type { ClusterSnapshot } from '../core/views/view-source.ts';
import { FailureSimulation, type SingleFault } from './failure-simulation.ts';

export interface Forecast extends SingleFault {
  /** The leader afterwards. Undefined if nobody can lead. */
  readonly leader: string | undefined;
  /** The master afterwards. Undefined if nobody can be master. */
  readonly master: string | undefined;
  /**
   * The time until the promote scripts of the next master start. Undefined if the master stays, or nobody takes
   * over.
   */
  readonly failover: Duration | undefined;
  /** Why no automatic failover would be left after that. */
  readonly blocked: readonly string[];
  readonly text: string;
}

/** The real time for all forecasts together. Those that are not ready by then are left out. */
const FORECASTS_MAX: Duration = 4_000;

/** The copy must reach the current state within this many leader leases, or the simulation is given up. */
const SETTLED_WITHIN_LEASES = 8;

/** The copy runs for this many heartbeats before the failure, so that pending work is finished. */
const STEADY_HEARTBEATS = 5;

/** The failure comes this long after a report. That is the worst case, because the lease has just been renewed. */
const AFTER_REPORT = 4;

/**
 * A failure of the master is simulated for this many times its lease and grace, which leaves time for an
 * election. Others take one: by then a master whose lease is no longer renewed has lost it.
 */
const OVER_AFTER = 2;

/**
 * Simulates each single failure that could happen now, and returns who would lead and be master afterwards. Failures
 * that cannot be simulated, or not within `FORECASTS_MAX`, are left out.
 */
export async function forecasts(present: ClusterSnapshot): Promise<readonly Forecast[]> {
  const end = performance.now() + FORECASTS_MAX;
  const made: Forecast[] = [];
  for (const fault of singleFaults(present)) {
    const found = performance.now() < end ? await forecast(present, fault) : undefined;
    if (found !== undefined) made.push(found);
  }
  return made;
}

/**
 * Lists the failures to simulate: the death of each host, and a failed service on the master. An elector and a runner
 * with the same name are one host.
 */
export function singleFaults({ electors, runners, charter }: ClusterSnapshot): SingleFault[] {
  const { master = '' } = charter;
  const running = runners.map(({ name }) => name);
  const faults = [...new Set([...electors, ...running])].sort().map((subject): SingleFault => {
    if (!running.includes(subject)) return { fault: 'elector-dies', subject };
    return { fault: electors.includes(subject) ? 'host-dies' : 'runner-dies', subject };
  });
  const isMasterHeard = running.includes(master);
  return isMasterHeard ? [...faults, { fault: 'service-fails', subject: master }] : faults;
}

/**
 * Simulates a failure on a copy of the current cluster. Returns the leader and master afterwards and the failover's
 * time, or undefined if the copy has no majority.
 */
export async function forecast(
  present: ClusterSnapshot,
  { fault, subject }: SingleFault,
): Promise<Forecast | undefined> {
  const { name, times } = present.options;
  const { heartbeat, leaderLease, masterLease, demoteGrace } = times;
  const simulation = new FailureSimulation(present);
  const leads = () => simulation.leader === name;
  await simulation.runUntil(leads, SETTLED_WITHIN_LEASES * leaderLease);
  const steadyAt = Math.ceil(simulation.now / heartbeat + STEADY_HEARTBEATS) * heartbeat;
  await simulation.runUntil(() => false, steadyAt + AFTER_REPORT);
  if (!leads()) return undefined;

  const before = simulation.promoted;
  const struckAt = simulation.now;
  simulation.strike({ fault, subject });
  const hit = before?.name === subject && fault !== 'elector-dies';
  const next = () => {
    const { promoted } = simulation;
    return (promoted?.report.epoch ?? 0) > (before?.report.epoch ?? 0) ? promoted : undefined;
  };
  // If the failure does not affect the master, it runs to the end, so that a consequence has time to show.
  const end = struckAt + (hit ? OVER_AFTER : 1) * (masterLease + demoteGrace);
  await simulation.runUntil(() => hit && next() !== undefined, end);
  const promotedAt = next()?.promotedAt;
  // Time for a new master or a new leader to report.
  await simulation.runUntil(() => false, simulation.now + 2 * heartbeat);

  const outcome = {
    fault,
    subject,
    leader: simulation.leader,
    master: simulation.promoted?.name,
    failover: promotedAt === undefined ? undefined : promotedAt - struckAt,
    blocked: simulation.view?.blocked ?? ['nobody can lead'],
  };
  return { ...outcome, text: describe(outcome, present) };
}

function describe(outcome: Omit<Forecast, 'text'>, present: ClusterSnapshot): string {
  const { options, charter, runners, needsBadLink } = present;
  const { fault, subject, leader, master, failover, blocked } = outcome;
  const found: string[] = [];
  if (failover !== undefined) {
    // Rounded up, because scripts, disks and the network take time too.
    const rounded = Math.ceil(failover / 100) * 100;
    const when = rounded <= 100 ? 'at once' : `in about ${describeDuration(rounded)}`;
    // The simulated scripts always succeed.
    const isInDoubt = runners.some(({ name, report }) => name === master && hasFailedCheck(report));
    const doubts = [
      ...(isInDoubt ? ['its failed check'] : []),
      ...(needsBadLink && fault !== 'service-fails' ? ['a bad link'] : []),
    ].join(' or ');
    found.push(`${master} is promoted ${when}${doubts && ` unless ${doubts} prevents it`}`);
  } else if (master !== undefined) {
    found.push(`${master} stays master`);
  } else {
    found.push(charter.master === undefined ? 'nobody is master' : 'nobody can be master');
  }
  if (leader === undefined) found.push('nobody can lead');
  else if (leader !== options.name) found.push(`${leader} leads`);
  if (blocked.length > 0) found.push('no further failover is possible');
  // F2: these are restarted in place.
  const services = runners.find(({ name }) => name === subject)?.report.services ?? [];
  const contained = services.filter((one) => one.contained).map(({ name }) => name);
  const exceptions = contained.length === 0 ? '' : ` other than ${contained.join(', ')}`;
  const [victim] = fault.split('-');
  const event =
    victim === 'service'
      ? `a service of ${subject}${exceptions} fails`
      : `${victim} ${subject} dies`;
  return `${event}: ${found.join(', ')}`;
}
