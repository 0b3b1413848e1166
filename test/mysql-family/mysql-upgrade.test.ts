// Tests the upgrade of a cluster with MySQL.

import { testUpgrade } from './release-stories.ts';
import { MYSQL } from './server-kind.ts';

testUpgrade(MYSQL);
