// Tests that MySQL under koi loses no confirmed row when the host of its primary is paused.
import { DatabaseCluster } from '../common/database-cluster.ts';
import { mysqlFamily } from '../common/mysql-family.ts';
import { testPauses } from '../common/pause-stories.ts';
import { testsUnderWriter } from '../common/shared-cluster.ts';
import { MYSQL } from './server-kind.ts';

const cluster = new DatabaseCluster(mysqlFamily(MYSQL), { store: false });
testsUnderWriter(cluster);
testPauses(cluster);
