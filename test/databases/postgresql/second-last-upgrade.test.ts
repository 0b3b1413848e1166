// Upgrades a cluster of the release before the last one.
import { SECOND_LAST_RELEASE } from '../../booted/released-programs.ts';
import { testUpgradeFrom } from './upgrade-stories.ts';

testUpgradeFrom(SECOND_LAST_RELEASE);
