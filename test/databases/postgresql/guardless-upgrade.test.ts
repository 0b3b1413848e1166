// Upgrades a cluster of the last release that did not guard the units of databases.
import { GUARDLESS_RELEASE } from '../../booted/released-programs.ts';
import { testUpgradeFrom } from './upgrade-stories.ts';

testUpgradeFrom(GUARDLESS_RELEASE);
