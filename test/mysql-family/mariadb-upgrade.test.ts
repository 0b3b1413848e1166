// Tests the upgrade of a cluster with MariaDB.
import { MARIADB } from './server-kind.ts';
import { testUpgrade } from './release-stories.ts';

testUpgrade(MARIADB);
