// Tests that MySQL under koi loses no confirmed row when the host of its primary is paused.
import test from 'ava';
import { MysqlCluster } from './mysql-cluster.ts';
import { testPauses } from './pause-stories.ts';
import { MYSQL } from './server-kind.ts';

let servers: MysqlCluster;
test.before('start', async () => {
  servers = await MysqlCluster.open(MYSQL);
});
test.after.always('remove', () => servers?.close());
testPauses(MYSQL, () => servers);
