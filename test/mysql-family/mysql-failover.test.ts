// Tests that MySQL under koi loses no confirmed row when its primary fails.
import { testFailover } from './failover-stories.ts';
import { MYSQL } from './server-kind.ts';

testFailover(MYSQL);
