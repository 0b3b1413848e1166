// Tests that Redis under koi keeps its data through failures, as far as docs/guides/redis.md promises that.
import { testFailovers } from './failover-stories.ts';
import { redis } from './redis.ts';

testFailovers(redis());
