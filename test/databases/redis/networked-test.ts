// Tests on two hosts with a network, which exists while the tests of a file run.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { missing } from './redis-files.ts';

export const hosts = ['a', 'b'] as const;

/** Opened before the first test. */
export let network: TestNetwork;

export const test = skipIfMissing(anyTest.serial, missing);

anyTest.before('plug in', async () => {
  network = await TestNetwork.open(hosts);
});
anyTest.after.always('unplug', () => network?.close());
