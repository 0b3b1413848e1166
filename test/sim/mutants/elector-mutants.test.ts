// Tests that each mutant of the elector breaks its promise.
import { declareMutants } from './declare-mutants.ts';

declareMutants('elector');
