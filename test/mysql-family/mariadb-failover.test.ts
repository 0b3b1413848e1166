// Tests that MariaDB under koi loses no confirmed row when its primary fails.
import { testFailover } from './failover-stories.ts';
import { testPauses } from './pause-stories.ts';
import { MARIADB } from './server-kind.ts';

testPauses(MARIADB, testFailover(MARIADB));
