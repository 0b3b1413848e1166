// Gives every property test the seed of seed.ts. ava loads this file before each test file.
import * as fc from 'fast-check';
import { SEED } from './seed.ts';

fc.configureGlobal({ seed: SEED });
