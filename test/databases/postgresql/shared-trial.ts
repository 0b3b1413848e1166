// The cluster of PostgreSQL that the tests of a file share.
import { type Settled, shareTrial } from '../../programs/agents/shared-trial.ts';
import { PostgresTrial } from './postgres-trial.ts';

export type SettledTrial = Settled<PostgresTrial>;

export const settledTrial = shareTrial(PostgresTrial.open);
