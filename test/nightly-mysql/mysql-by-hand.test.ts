// Tests what administrators do to MySQL.
import { testActs } from '../mysql-family/administrator-stories.ts';
import { MYSQL } from '../mysql-family/server-kind.ts';

testActs(MYSQL);
