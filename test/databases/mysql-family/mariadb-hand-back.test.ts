// Tests how MariaDB leaves koi.
import { testHandBack } from './hand-back-stories.ts';
import { MARIADB } from './server-kind.ts';

testHandBack(MARIADB);
