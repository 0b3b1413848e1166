// Tests that MariaDB keeps its sessions through an outage of the network.
import { mysqlFamily } from '../common/mysql-family.ts';
import { testSuspensions } from '../common/suspension-stories.ts';
import { MARIADB } from './server-kind.ts';

testSuspensions(mysqlFamily(MARIADB));
