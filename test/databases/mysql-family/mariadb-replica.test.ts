// Tests a read replica of MariaDB, with and without a delay.
import { testReplica } from './replica-stories.ts';
import { MARIADB } from './server-kind.ts';

testReplica(MARIADB);
