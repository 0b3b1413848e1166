// Upgrades a MariaDB cluster whose agents are scripts.
import { SCRIPT_RELEASE } from '../../booted/released-programs.ts';
import { testUpgrade } from './release-stories.ts';
import { MARIADB } from './server-kind.ts';

testUpgrade(MARIADB, SCRIPT_RELEASE);
