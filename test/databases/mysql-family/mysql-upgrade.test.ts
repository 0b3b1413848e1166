// Upgrades a MySQL cluster whose agents are scripts.
import { SCRIPT_RELEASE } from '../../booted/released-programs.ts';
import { testUpgrade } from './release-stories.ts';
import { MYSQL } from './server-kind.ts';

testUpgrade(MYSQL, SCRIPT_RELEASE);
