// Upgrades all hosts of a cluster of the last release, in the manual's order.
import { LAST_RELEASE } from '../../booted/released-programs.ts';
import { testUpgradeFrom } from './upgrade-stories.ts';

testUpgradeFrom(LAST_RELEASE);
