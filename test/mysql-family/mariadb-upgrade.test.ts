// Tests the upgrade of a cluster with MariaDB.
import { MARIADB } from './server-kind.ts';
import { testUpgrade } from './upgrade-stories.ts';

testUpgrade(MARIADB);
