// Tests a read replica of MySQL, with and without a delay.
import { testReplica } from './replica-stories.ts';
import { MYSQL } from './server-kind.ts';

testReplica(MYSQL);
