// Upgrades a cluster whose resident agents still listen on pipes. Each has to make way for the new one.
import { PIPE_RELEASE } from '../../booted/released-programs.ts';
import { testUpgradeFrom } from './upgrade-stories.ts';

testUpgradeFrom(PIPE_RELEASE);
