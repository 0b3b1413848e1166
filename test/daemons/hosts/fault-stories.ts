// Plays the faults of networks and hosts on three hosts with their own network, one after the other: there must
// never be two masters, a lost master must be replaced, and no other one. The seed chooses the host of
// each fault. `npm run bench -- hosts` repeats each fault on every host, and checks the promised times.

import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { SEED } from '../../suite/seed.ts';
import type { ClusterOptions } from '../cluster/cluster-options.ts';
import { missingNetwork } from '../cluster/test-network.ts';
import { describeRound, objectionsTo, playFault } from './fault-round.ts';
import { hostFaults, victims } from './host-fault.ts';
import { type HostStage, openHostStage } from './host-stage.ts';

const test = skipIfMissing(
  anyTest.serial,
  missingNetwork(),
  missingProgram('/usr/sbin/nft', 'nftables'),
);

/** Declares one test for each fault, all on one cluster with these options. */
export function testHostFaults(options: ClusterOptions): void {
  let stage: HostStage | undefined;

  anyTest.before('start', async () => {
    stage = await openHostStage(options);
  });

  anyTest.after.always('remove', () => stage?.close());

  for (const [index, fault] of hostFaults.entries()) {
    const victim = victims[(SEED + index) % victims.length] ?? 'both';
    const where = victim === 'both' ? 'the host of leader and master' : `the ${victim}'s host`;
    test(`${fault.name}, ${where}: ${fault.outcome[victim]}`, async (t) => {
      if (stage === undefined) throw new Error('nothing has started');
      const round = await playFault(stage, fault, victim);
      const wanted = fault.outcome[victim];
      t.log(describeRound(round));
      t.deepEqual(stage.cluster.faults(), []);
      t.deepEqual(objectionsTo(round, wanted, Number.POSITIVE_INFINITY), [], stage.cluster.tell());
    });
  }
}
