// Tests that MySQL keeps its sessions through an outage of the network.
import { mysqlFamily } from '../common/mysql-family.ts';
import { testSuspensions } from '../common/suspension-stories.ts';
import { MYSQL } from './server-kind.ts';

testSuspensions(mysqlFamily(MYSQL));
