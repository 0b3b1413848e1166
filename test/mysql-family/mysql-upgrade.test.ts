// Tests the upgrade of a cluster with MySQL.
import { MYSQL } from './server-kind.ts';
import { testUpgrade } from './release-stories.ts';

testUpgrade(MYSQL);
