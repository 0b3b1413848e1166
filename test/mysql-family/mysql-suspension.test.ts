// Tests that MySQL keeps its sessions through an outage of the network.
import { mysqlFamily } from '../databases/mysql-family.ts';
import { testSuspensions } from '../databases/suspension-stories.ts';
import { MYSQL } from './server-kind.ts';

testSuspensions(mysqlFamily(MYSQL));
