// Upgrades a cluster whose agent was a set of scripts.
import { SCRIPT_RELEASE } from '../../booted/released-programs.ts';
import { testUpgradeFrom } from './upgrade-stories.ts';

testUpgradeFrom(SCRIPT_RELEASE);
