// Tests the upgrade of a cluster with MariaDB.

import { testUpgrade } from './release-stories.ts';
import { MARIADB } from './server-kind.ts';

testUpgrade(MARIADB);
