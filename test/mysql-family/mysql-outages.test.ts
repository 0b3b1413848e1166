// Tests that MySQL keeps its sessions through an outage of the network.
import { mysqlFamily } from '../databases/mysql-family.ts';
import { testOutages } from '../databases/outage-stories.ts';
import { MYSQL } from './server-kind.ts';

testOutages(mysqlFamily(MYSQL));
