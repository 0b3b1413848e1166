// Tests that koi keeps track of Redis if its files in /run are removed.
import { testCleanups } from '../common/cleanup-stories.ts';
import { redis } from '../common/redis.ts';

testCleanups(redis());
