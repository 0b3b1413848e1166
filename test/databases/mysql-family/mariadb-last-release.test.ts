// Upgrades a MariaDB cluster of the last release.
import { testUpgrade } from './release-stories.ts';
import { MARIADB } from './server-kind.ts';

testUpgrade(MARIADB);
