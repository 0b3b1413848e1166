// Tests that MySQL under koi keeps its data through failures.
import { MYSQL } from '../mysql-family/server-kind.ts';
import { testFailovers, testForeignData, testRebuild } from './failover-stories.ts';
import { FOREIGN_DATA, mysqlFamily } from './mysql-family.ts';

const cluster = testFailovers(mysqlFamily(MYSQL));
testRebuild(cluster, 'data/ibdata1');
testForeignData(cluster, FOREIGN_DATA);
