// Several faults at once, chosen to make two masters likely: the master is cut off and does not demote in time, while
// the leader, which has to count it out, changes.
import type { Command } from '../../../services/elector/src/core/facts/input.ts';
import type { Machine } from '../hosts/machine.ts';
import type { SimElector } from '../hosts/sim-elector.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';
import { cutFor } from './network-faults.ts';
import {
  crashFor,
  crashHost,
  killRunner,
  pauseRunner,
  restartFor,
  restartRunner,
} from './process-faults.ts';
import { hangFor } from './service-faults.ts';
import type { Storm } from './storm.ts';

/** Cuts the master off and makes its scripts hang for longer than its lease, while the leader changes. */
export function loseMaster(storm: Storm): void {
  const { cluster, random } = storm;
  const { electors, master } = cluster;
  const { leaderLease, masterLease, demoteGrace } = cluster.plan.times;
  if (master === undefined) return;
  storm.aim();
  const lasts = random.between(0.8, 1.5) * (masterLease + demoteGrace);
  const others = electors.map(({ host }) => host).filter((host) => host !== master.host);
  const way = random.oneOf('both', 'both', 'out', 'in');
  const out = others.map((other) => [master.host, other] as const);
  const into = others.map((other) => [other, master.host] as const);
  const directions = way === 'both' ? [...out, ...into] : way === 'out' ? out : into;
  if (random.chance(0.8)) hangFor(storm, master, lasts + demoteGrace);
  const delay = random.between(-0.5, 1) * leaderLease;
  storm.later(-delay, () =>
    cutFor(storm, directions, `the master's ${master.host.name} is out of reach (${way})`, lasts),
  );
  storm.later(delay, () => replaceLeader(storm, master.host, 2));
  if (random.chance(0.4)) storm.later(random.between(0, 2) * delay, () => moveRole(storm, master));
}

/** Makes the leader lose its leadership in one of several ways, and sometimes the next leader too. */
function replaceLeader(storm: Storm, spared: Machine, times: number): void {
  const { cluster, random } = storm;
  const { leaderLease } = cluster.plan.times;
  const leader = random.pick(cluster.leaders);
  if (leader === undefined || times === 0) return;
  strike(storm, leader, spared);
  if (!random.chance(0.5)) return;
  const next = random.between(0.05, 2) * leaderLease;
  storm.later(next, () => replaceLeader(storm, spared, times - 1));
}

/**
 * An administrator moves the role at that moment. Such orders only set a target; none of them may release the holder.
 */
function moveRole({ cluster, random }: Storm, master: SimRunner): void {
  const [leader] = cluster.leaders;
  const other = random.pick(cluster.runners.filter((runner) => runner !== master))?.name;
  const { name } = master;
  const kinds = ['demote', 'stop', 'promote'] as const;
  const kind = random.pick(kinds) ?? 'demote';
  const give = (command: Command) => leader?.order(command, () => {});
  if (kind === 'demote') give({ kind });
  else if (kind === 'stop') give({ kind, runner: name });
  else if (other !== undefined) give({ kind, runner: other });
  give({ kind: 'elect' });
}

function strike(storm: Storm, leader: SimElector, spared: Machine): void {
  const { random, cluster } = storm;
  const soon = random.between(1, 100);
  const way = random.oneOf('stop', 'stop', 'stop', 'crash', 'crash', 'all', 'cut', 'nothing');
  const others = cluster.electors.map(({ host }) => host);
  switch (way) {
    case 'stop':
      restartFor(storm, leader, soon);
      break;
    case 'crash':
      // If the leader is on the master's host, only its process dies. The master must survive for this test.
      crashFor(storm, leader, ' in a bad moment', soon);
      break;
    case 'all':
      for (const elector of cluster.electors) crashFor(storm, elector, ' with all others', soon);
      break;
    case 'cut':
      cutFor(
        storm,
        others
          .filter((other) => other !== leader.host && other !== spared)
          .flatMap((other) => [[leader.host, other] as const, [other, leader.host] as const]),
        `the leader's ${leader.host.name} is cut from the electors`,
        storm.lasts(),
      );
      break;
  }
}

/** Lets a standby lag behind when the master is lost: the last commits are on other hosts. */
export function outpaceStandby(storm: Storm): void {
  const { random } = storm;
  const lasts = storm.lasts();
  if (!hangStandby(storm, lasts)) return;
  const lose = random.oneOf(crashHost, killRunner, pauseRunner, restartRunner);
  storm.later(random.between(0, lasts), () => lose(storm));
}

/**
 * The master's runner falls silent, but its database continues. A standby lags behind only from then on, perhaps after
 * it has sealed (D3).
 */
export function outpaceAfterLoss(storm: Storm): void {
  const { cluster, random } = storm;
  const lose = random.oneOf(killRunner, pauseRunner);
  lose(storm);
  const delay = random.between(0, cluster.plan.times.masterLease);
  storm.later(delay, () => hangStandby(storm, storm.lasts()));
}

/** Returns false if there is no standby. */
function hangStandby(storm: Storm, lasts: number): boolean {
  const { servers } = storm.cluster;
  const name = storm.random.pick(servers?.standbys ?? [])?.name;
  if (name === undefined) return false;
  servers?.hang(name, lasts);
  storm.say(`the database of ${name} gets no records for ${Math.round(lasts)} ms`);
  return true;
}
