// Tests that PostgreSQL keeps its sessions through an outage of the network.

import { POSTGRESQL } from '../common/postgresql.ts';
import { testSuspensions } from '../common/suspension-stories.ts';

testSuspensions(POSTGRESQL);
