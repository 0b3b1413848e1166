// Tests that the stories of records, marks and copies notice a missing sync.

import './daemon-records.ts';
import './data-marks.ts';
import './setup-files.ts';
import { MARIADB } from '../mysql-family/server-kind.ts';
import { testMutants } from './cut-story.ts';
import { mysqlCopyStory, postgresCopyStories } from './primary-copies.ts';

postgresCopyStories();
mysqlCopyStory(MARIADB);
testMutants();
