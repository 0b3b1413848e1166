// Tests that copies of PostgreSQL and MariaDB survive a power cut.

import { MARIADB } from '../mysql-family/server-kind.ts';
import { testProductionCode } from './cut-story.ts';
import { mysqlCopyStory, postgresCopyStories } from './primary-copies.ts';

postgresCopyStories();
mysqlCopyStory(MARIADB);
testProductionCode();
