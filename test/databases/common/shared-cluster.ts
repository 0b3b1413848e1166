// Lets the tests of a file share one cluster.
import { type Missing, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import type { DatabaseCluster } from './database-cluster.ts';

/** Returns the function that declares those tests. */
export function testsOn(cluster: DatabaseCluster, ...needs: readonly Missing[]) {
  test.serial.before('start', async () => {
    await cluster.start();
  });
  test.serial.after.always('remove', () => cluster.close());
  return skipIfMissing(test.serial, cluster.database.missing, ...needs);
}

/** The same, and the writer writes all the time. */
export function testsUnderWriter(cluster: DatabaseCluster, ...needs: readonly Missing[]) {
  const declare = testsOn(cluster, ...needs);
  test.serial.before('write', () => cluster.startWriter());
  return declare;
}
