// Tests that MariaDB keeps its sessions through an outage of the network.
import { mysqlFamily } from '../databases/mysql-family.ts';
import { testOutages } from '../databases/outage-stories.ts';
import { MARIADB } from './server-kind.ts';

testOutages(mysqlFamily(MARIADB));
