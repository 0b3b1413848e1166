// Tests that Redis under koi keeps its data through failures, as far as docs/guides/redis.md promises that.
import { testFailovers, testRebuild } from './failover-stories.ts';
import { redis } from './redis.ts';

testRebuild(testFailovers(redis()), '{dump.rdb,appendonlydir/*.rdb}');
