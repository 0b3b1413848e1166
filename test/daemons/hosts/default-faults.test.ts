// Tests the faults of networks and hosts with the times that users get. It needs an idle machine.
import { testHostFaults } from './fault-stories.ts';

testHostFaults({});
