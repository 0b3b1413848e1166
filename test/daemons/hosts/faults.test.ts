// Tests the faults of networks and hosts in the gate, which must pass on a busy machine. The default lease has only
// 0.4 s to spare when a leader is replaced, so this one is longer. default-faults.test.ts has the default.
import { testHostFaults } from './fault-stories.ts';

testHostFaults({ times: { masterLease: 3_000 } });
