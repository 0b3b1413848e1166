// Mixes upgraded hosts with hosts of the last release.
import { LAST_RELEASE } from '../../booted/released-programs.ts';
import { testMixedWith } from './mixed-stories.ts';

testMixedWith(LAST_RELEASE);
