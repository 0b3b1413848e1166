// Tests that koi keeps track of PostgreSQL if its files in /run are removed.
import { testCleanups } from '../common/cleanup-stories.ts';
import { POSTGRESQL } from '../common/postgresql.ts';

testCleanups(POSTGRESQL);
