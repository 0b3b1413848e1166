// Tests that PostgreSQL keeps its sessions through an outage of the network.
import { testOutages } from '../databases/outage-stories.ts';
import { POSTGRESQL } from '../databases/postgresql.ts';

testOutages(POSTGRESQL);
