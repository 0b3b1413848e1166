// Tests that MySQL under koi keeps its data through failures.
import { MYSQL } from '../mysql-family/server-kind.ts';
import { testFailovers, testForeignData } from './failover-stories.ts';
import { FOREIGN_DATA, mysqlFamily } from './mysql-family.ts';

testForeignData(testFailovers(mysqlFamily(MYSQL)), FOREIGN_DATA);
