// Upgrades a MySQL cluster of the last release.
import { testUpgrade } from './release-stories.ts';
import { MYSQL } from './server-kind.ts';

testUpgrade(MYSQL);
