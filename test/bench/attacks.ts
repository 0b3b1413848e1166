// Measures how five attacks on the leading elector affect a cluster: how late it answers an honest runner's reports,
// whether any are lost, and how much memory it uses. The attacked host has one core, and the attacker the other. The
// first round has no attack and is for comparison, since any other load on the machine affects all rounds.
import { loadavg } from 'node:os';
import type { Duration } from '@koi/lib/base/time';
import {
  ATTACKS,
  type AttackName,
  admitStrangers,
  type Cost,
  runAttack,
} from '../daemons/attacks/attack-trial.ts';
import { TestCluster } from '../daemons/cluster/test-cluster.ts';
import { type Figure, type Result, worst } from './figure.ts';

/** The length of one attack. */
const LASTS: Duration = 10_000;

/** The delay of an answer that is due at once: a quarter of a heartbeat at default times. */
const LATE_MAX: Duration = 50;

/** Memory of an elector under attack, in MiB: twice its normal use, plus what its heap may not have collected yet. */
const MEMORY_MAX = 320;

export const attacksFigure: Figure = {
  name: 'attacks',
  rounds: 1,
  async measure(rounds, note) {
    const cluster = await TestCluster.start({ times: { preset: 'default', status: 1_000 } });
    try {
      const { pki } = cluster;
      if (pki === undefined) throw new Error('the cluster has no certificates');
      await cluster.untilSettled();
      await admitStrangers(pki);
      const costs = new Map<AttackName | undefined, Cost[]>();
      for (let round = 0; round < rounds; round += 1) {
        for (const name of [undefined, ...ATTACKS]) {
          const cost = await runAttack(cluster, name, LASTS);
          costs.set(name, [...(costs.get(name) ?? []), cost]);
          console.log(`  attacks: ${describeCost(name, cost)}`);
        }
        note('each of them once');
      }
      return [...costs].flatMap(([name, found]) => resultsOf(name, found));
    } finally {
      await cluster.close();
    }
  },
};

function describeCost(name: AttackName | undefined, { lateness, counts }: Cost): string {
  const did = Object.entries(counts).map(([what, count]) => `${count} ${what}`);
  const load = loadavg()[0]?.toFixed(1);
  return (
    `${name ?? 'no attack'}: answers late by ${lateness.p50.toFixed(1)} ms (median), ` +
    `${lateness.worst.toFixed(0)} ms (worst of ${lateness.answers}); load ${load}; ${did.join(', ')}`
  );
}

function resultsOf(name: AttackName | undefined, costs: readonly Cost[]): readonly Result[] {
  const what = name ?? 'no attack';
  const rounds = `${costs.length} rounds of ${LASTS / 1_000} s`;
  const sum = (count: (cost: Cost) => number) => costs.reduce((all, cost) => all + count(cost), 0);
  const late = worst(costs.map(({ lateness }) => lateness.worst)).toFixed(0);
  const before = Math.min(...costs.map(({ memory }) => memory.before)).toFixed(0);
  return [
    {
      what: `${what}, lateness of answers, p99`,
      value: worst(costs.map(({ lateness }) => lateness.p99)),
      bound: LATE_MAX,
      remark: `worst ${late} ms, ${rounds}`,
    },
    {
      what: `${what}, leader changes, leases lost, streams lost, scripts run`,
      value:
        sum(({ leaderChanges }) => leaderChanges) +
        sum(({ leasesLost }) => leasesLost) +
        sum(({ lateness }) => lateness.lost) +
        sum(({ scripts }) => scripts.length),
      unit: '',
      bound: 0,
      remark: costs.flatMap(({ scripts }) => scripts).join(', '),
    },
    {
      what: `${what}, memory of the elector`,
      value: worst(costs.map(({ memory }) => memory.most)),
      unit: 'MiB',
      bound: MEMORY_MAX,
      remark: `${before} MiB before`,
    },
  ];
}
