// Tests that a copy of MySQL survives a power cut, and only because of its sync.

import { MYSQL } from '../mysql-family/server-kind.ts';
import { testMutants, testProductionCode } from './cut-story.ts';
import { mysqlCopyStory } from './primary-copies.ts';

mysqlCopyStory(MYSQL);
testProductionCode();
testMutants();
