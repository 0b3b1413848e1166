// Measures whether a restart of koi-elector disturbs the master on the same host, which has only one processor. The
// start takes half a second of CPU time, more than a lease with `timing: fast` can spare.
import type { HostNetwork } from '../daemons/cluster/cluster-options.ts';
import { TestCluster } from '../daemons/cluster/test-cluster.ts';
import type { Figure } from './figure.ts';

const host = 'a';

/** The master's host has one processor, and the other hosts share another one. */
const processors: HostNetwork = {
  addressOf: () => '127.0.0.1',
  enter: (name) => ['taskset', '--cpu-list', name === host ? '0' : '1'],
};

export const electorRestartFigure: Figure = {
  name: 'elector-restart',
  async measure(rounds, note) {
    const times = { preset: 'fast', status: 5_000 } as const;
    const cluster = await TestCluster.start({ network: processors, web: false, times });
    try {
      let lost = 0;
      for (let round = 0; round < rounds; round += 1) {
        const { leader, master } = await cluster.untilSettled();
        if (master !== host) await cluster.admin.of(leader).promoteRunner({ runner: host });
        const before = await cluster.untilSettled(host);
        await cluster.host(host).stop('elector');
        cluster.host(host).startDaemon('elector');
        const after = await cluster.untilSettled();
        if (after.epoch !== before.epoch) lost += 1;
        note(after.epoch === before.epoch ? 'the lease was kept' : 'the lease was lost');
      }
      return [
        {
          what: 'koi-elector restarted on one processor, fast times, leases lost',
          value: lost,
          unit: '',
          bound: 0,
          remark: `${rounds} restarts`,
        },
      ];
    } finally {
      await cluster.close();
    }
  },
};
