// Tests the agent `mysql` with a binary log that meets a full disk, or is damaged.
import { testLogs } from './log-stories.ts';
import { MYSQL } from './server-kind.ts';

testLogs(MYSQL);
