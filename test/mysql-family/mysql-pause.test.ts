// Tests that MySQL under koi loses no confirmed row when the host of its primary is paused.
import { DatabaseCluster } from '../databases/database-cluster.ts';
import { mysqlFamily } from '../databases/mysql-family.ts';
import { testPauses } from '../databases/pause-stories.ts';
import { testsUnderWriter } from '../databases/shared-cluster.ts';
import { MYSQL } from './server-kind.ts';

const cluster = new DatabaseCluster(mysqlFamily(MYSQL), { store: false });
testsUnderWriter(cluster);
testPauses(cluster);
