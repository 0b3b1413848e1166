// Upgrades a MySQL cluster of the last release.
import { LAST_RELEASE } from '../../booted/released-programs.ts';
import { testUpgrade } from './release-stories.ts';
import { MYSQL } from './server-kind.ts';

testUpgrade(MYSQL, LAST_RELEASE);
