// Tests that MariaDB keeps its sessions through an outage of the network.
import { mysqlFamily } from '../databases/mysql-family.ts';
import { testSuspensions } from '../databases/suspension-stories.ts';
import { MARIADB } from './server-kind.ts';

testSuspensions(mysqlFamily(MARIADB));
