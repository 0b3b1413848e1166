// Tests what administrators do to MySQL.
import { testActs } from './administrator-stories.ts';
import { MYSQL } from './server-kind.ts';

testActs(MYSQL);
