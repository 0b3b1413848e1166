// Mixes upgraded hosts with hosts whose agent is a set of scripts.
import { SCRIPT_RELEASE } from '../../booted/released-programs.ts';
import { testMixedWith } from './mixed-stories.ts';

testMixedWith(SCRIPT_RELEASE);
