// Tests what administrators do to MariaDB.
import { testActs } from './administrator-stories.ts';
import { MARIADB } from './server-kind.ts';

testActs(MARIADB);
