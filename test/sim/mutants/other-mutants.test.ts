// Tests that each mutant of the runner, the agent and their library breaks its promise.
import { declareMutants } from './declare-mutants.ts';

declareMutants('others');
