// Mixes upgraded hosts with hosts of the last release, which keep no WAL in slots.
import { LAST_RELEASE } from '../../booted/released-programs.ts';
import { testMixedWith } from './mixed-stories.ts';

testMixedWith(LAST_RELEASE);
