// Tests that MariaDB under koi keeps its data through failures.
import { MARIADB } from '../mysql-family/server-kind.ts';
import { testFailovers, testForeignData } from './failover-stories.ts';
import { FOREIGN_DATA, mysqlFamily } from './mysql-family.ts';

testForeignData(testFailovers(mysqlFamily(MARIADB)), FOREIGN_DATA);
