// Faults of processes and hosts: they are paused, die at any point, are restarted, or lose their disk.

import type { CrashPoint } from '../hosts/crash-points.ts';
import type { SimElector } from '../hosts/sim-elector.ts';
import type { SimHost } from '../hosts/sim-host.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';
import type { SimProcess } from '../simulation/sim-process.ts';
import type { Storm } from './storm.ts';

/**
 * If koi-runner and its deadman are both paused, as on a suspended host, nothing demotes. M4 kills at 0.7
 * demoteGrace, so such a pause may take up only part of the remaining 0.3.
 */
const PROMOTED_PAUSE_SHARE = 0.2;

/** The points in a step just before which a runner may be killed. */
const WANTED_POINTS = ['record', 'lease', 'promote', 'demote', 'start', 'claim', 'report'] as const;

/** The interval between checks whether a runner may be killed, in milliseconds. */
const AGAIN = 20;

/** How long after the start of its next write an elector is killed at most, in milliseconds. */
const TRAP_DELAY_MAX = 6;

function pause(storm: Storm, process: SimProcess | undefined, what: string, delay: number): void {
  if (process === undefined || process.paused) return;
  storm.say(`${what} is paused for ${Math.round(delay)} ms`);
  process.pause(storm.felt);
  storm.until(delay, () => process.resume());
}

export function pauseElector(storm: Storm): void {
  const elector = storm.elector();
  if (elector !== undefined) pause(storm, elector.process, elector.name, storm.lasts());
}

/** How long a host may be paused. If something is promoted there, nothing would demote it meanwhile. */
export function pauseOf(storm: Storm, { runners }: SimHost): number {
  const { demoteGrace } = runners[0]?.times ?? storm.cluster.plan.times;
  const promoted = runners.some(({ scripts }) => scripts.promoted);
  return promoted ? storm.random.between(0, PROMOTED_PAUSE_SHARE * demoteGrace) : storm.lasts();
}

/**
 * A runner may fail only while its deadman works. Otherwise two faults would come at once, and nothing would demote.
 */
function mayFail(runner: SimRunner | undefined): runner is SimRunner {
  return runner?.alive === true && !runner.deadman.stuck;
}

export function pauseRunner(storm: Storm): void {
  const runner = storm.runner();
  if (mayFail(runner)) pause(storm, runner.process, runner.name, storm.lasts());
}

/** Pauses both daemons of a host. Its services and its deadman continue. */
export function pauseHost(storm: Storm): void {
  const host = storm.host();
  if (host === undefined) return;
  const delay = storm.lasts();
  if (host.elector) pause(storm, host.elector.process, host.elector.name, delay);
  for (const runner of host.runners) {
    if (mayFail(runner)) pause(storm, runner.process, runner.name, delay);
  }
}

/** Kills an elector's process and restarts it after `lasts` milliseconds. */
export function crashFor(storm: Storm, elector: SimElector, text: string, lasts: number): void {
  if (!elector.alive) return;
  storm.say(`${elector.name} crashes${text}`);
  elector.crash();
  storm.felt();
  storm.until(lasts, () => {
    if (!elector.alive && elector.host.up) elector.start();
  });
}

export function crashElector(storm: Storm): void {
  const elector = storm.elector();
  if (elector !== undefined) crashFor(storm, elector, '', storm.lasts());
}

/** Kills an elector around its next write: before, during or just after the moment at which the record is durable. */
export function crashInWrite(storm: Storm): void {
  const elector = storm.elector();
  if (elector === undefined) return;
  const delay = storm.random.between(0, TRAP_DELAY_MAX);
  const lasts = storm.random.chance(0.5) ? storm.random.between(1, 50) : storm.lasts();
  elector.disk.onNextWrite = () => {
    storm.later(delay, () => crashFor(storm, elector, ' in a write', lasts));
  };
  storm.until(storm.lasts(), () => {
    elector.disk.onNextWrite = undefined;
  });
}

/** Kills all electors at once; each returns at its own time. */
export function crashAllElectors(storm: Storm): void {
  for (const elector of storm.cluster.electors) {
    crashFor(storm, elector, ' with all others', storm.random.between(1, 500));
  }
}

/**
 * Replaces an elector's disk by an empty one. That is safe only while every other elector holds a charter and the
 * list does not change (C4, P1).
 */
export function wipeElector(storm: Storm): void {
  const elector = storm.elector();
  const { membership } = storm.cluster;
  const others = membership.members.filter((other) => other !== elector);
  const whole = others.length > 0 && others.every(({ disk }) => disk.durable.charter);
  const safe = whole && !membership.changing && membership.named(others);
  if (!safe || elector === undefined || !elector.alive) return;
  if (elector.disk.durable.charter === undefined) return;
  crashFor(storm, elector, ' and its disk is replaced', storm.lasts());
  elector.replaceDisk();
}

export function restartElector(storm: Storm): void {
  const elector = storm.elector();
  if (elector === undefined) return;
  restartFor(
    storm,
    elector,
    storm.random.chance(0.5) ? storm.random.between(1, 100) : storm.lasts(),
  );
}

/** Stops an elector cleanly and restarts it after `delay` milliseconds. */
export function restartFor(storm: Storm, elector: SimElector, delay: number): void {
  if (!elector.alive || elector.process?.paused === true) return;
  storm.say(`${elector.name} is told to stop`);
  storm.felt();
  elector.stop(() =>
    storm.until(delay, () => {
      if (!elector.alive && elector.host.up) elector.start();
    }),
  );
}

export function powerCut(storm: Storm, host: SimHost | undefined, lasts?: number): void {
  if (host === undefined || !host.up) return;
  storm.say(`${host.name} crashes`);
  if (host.elector?.alive || host.runner?.alive) storm.felt();
  host.crash();
  storm.until(lasts ?? storm.lasts() * storm.random.between(0.1, 2), () => host.boot());
}

export function crashHost(storm: Storm): void {
  powerCut(storm, storm.host());
}

/** Cuts the power of all hosts; each returns at its own time. */
export function crashAllHosts(storm: Storm): void {
  storm.cluster.powerCuts += 1;
  for (const host of storm.cluster.hosts) powerCut(storm, host);
}

/** The same, but the master's host stays away until the others could have replaced it. */
export function crashAllAndLoseMaster(storm: Storm): void {
  const { cluster, random } = storm;
  const { masterLease, demoteGrace } = cluster.times;
  const away = random.between(2, 4) * (masterLease + demoteGrace);
  powerCut(storm, cluster.master && cluster.hostOf(cluster.master), away);
  crashAllHosts(storm);
}

/** Crashes the leader's host and the master's host together, the worst pair to lose. */
export function crashLeaderAndMaster(storm: Storm): void {
  const { cluster } = storm;
  const { leaders, master } = cluster;
  storm.aim();
  for (const leader of leaders) powerCut(storm, cluster.hostOf(leader));
  powerCut(storm, master && cluster.hostOf(master));
}

/** Stops a runner cleanly and restarts it. In maintenance its services stay as they are. */
export function restartRunner(storm: Storm): void {
  const runner = storm.runner();
  if (runner === undefined || !runner.alive) return;
  storm.say(`${runner.name} is told to stop`);
  storm.felt();
  runner.stop();
  startAgain(storm, runner, storm.lasts() + 500);
}

/** Kills only koi-runner: its services continue, and its deadman watches the lease. */
export function killRunner(storm: Storm): void {
  const runner = storm.runner();
  if (!mayFail(runner)) return;
  storm.say(`${runner.name} is killed`);
  storm.felt();
  runner.crash();
  startAgain(storm, runner, away(storm));
}

function away(storm: Storm): number {
  const { gentle, fast } = storm.cluster.plan;
  // An init system restarts it within this time, long before any lease ends.
  const soon = storm.random.between(1, 100) * (fast ? 0.5 : 1);
  return gentle || storm.random.chance(0.5) ? soon : storm.lasts();
}

/** Kills a runner in the middle of a step, so that only a part of the step is done. */
export function killInStep(storm: Storm): void {
  const runner = storm.runner();
  if (!mayFail(runner)) return;
  const wanted = storm.random.oneOf<CrashPoint | undefined>(...WANTED_POINTS, undefined);
  let left = storm.random.whole(0, 3);
  runner.diesBefore = (point) => {
    if ((wanted !== undefined && point !== wanted) || !mayFail(runner)) return false;
    left -= 1;
    if (left >= 0) return false;
    storm.say(`${runner.name} is killed before its next ${point}`);
    storm.felt();
    const lasts = away(storm);
    // By a timer, so that the runner also returns if this happens at the end of the storm.
    storm.cluster.sim.after(0, () => startAgain(storm, runner, lasts));
    return true;
  };
  storm.until(storm.lasts(), () => {
    runner.diesBefore = undefined;
  });
}

/** As in an upgrade: koi-runner leaves everything running, and the next process takes it over. */
export function detachRunner(storm: Storm): void {
  const runner = storm.runner();
  if (runner === undefined || !runner.alive) return;
  storm.say(`${runner.name} is told to detach`);
  storm.felt();
  runner.detach();
  const soon = storm.random.between(20, 300) * (storm.cluster.plan.fast ? 0.3 : 1);
  startAgain(storm, runner, soon);
}

function startAgain(storm: Storm, runner: SimRunner, lasts: number): void {
  const again = () => {
    // The runner has not exited yet. Without its deadman it must not be killed now.
    if (runner.alive && !mayFail(runner)) {
      storm.cluster.sim.after(AGAIN, again);
      return;
    }
    runner.crash();
    if (runner.host.up) runner.start();
  };
  storm.until(lasts, again);
}
