// Tests that koi keeps track of MariaDB if its files in /run are removed. MySQL has the same code for that.
import { testCleanups } from '../common/cleanup-stories.ts';
import { mysqlFamily } from '../common/mysql-family.ts';
import { MARIADB } from './server-kind.ts';

testCleanups(mysqlFamily(MARIADB));
