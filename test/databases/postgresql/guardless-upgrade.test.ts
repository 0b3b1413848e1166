// Upgrades a cluster of the release before the last one.
import { GUARDLESS_RELEASE } from '../../booted/released-programs.ts';
import { testUpgradeFrom } from './upgrade-stories.ts';

testUpgradeFrom(GUARDLESS_RELEASE);
