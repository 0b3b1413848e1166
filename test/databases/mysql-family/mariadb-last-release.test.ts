// Upgrades a MariaDB cluster of the last release.
import { LAST_RELEASE } from '../../booted/released-programs.ts';
import { testUpgrade } from './release-stories.ts';
import { MARIADB } from './server-kind.ts';

testUpgrade(MARIADB, LAST_RELEASE);
