// Tests that PostgreSQL keeps its sessions through an outage of the network.

import { POSTGRESQL } from '../databases/postgresql.ts';
import { testSuspensions } from '../databases/suspension-stories.ts';

testSuspensions(POSTGRESQL);
