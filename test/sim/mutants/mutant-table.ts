// Collects all mutants, which are defined in one file for each group of rules.
import { ADOPTION_MUTANTS } from './adoption-mutants.ts';
import { AGENT_MUTANTS } from './agent-mutants.ts';
import { CANDIDACY_MUTANTS } from './candidacy-mutants.ts';
import { CHARTER_MUTANTS } from './charter-mutants.ts';
import { CHORE_MUTANTS } from './chore-mutants.ts';
import { CONTAINMENT_MUTANTS } from './containment-mutants.ts';
import { CONTRACT_MUTANTS } from './contract-mutants.ts';
import { DATA_MUTANTS } from './data-mutants.ts';
import { DEADMAN_MUTANTS } from './deadman-mutants.ts';
import { ELECTION_MUTANTS } from './election-mutants.ts';
import { FAILED_STOP_MUTANTS } from './failed-stop-mutants.ts';
import { GROUP_MUTANTS } from './group-mutants.ts';
import { LOSS_MUTANTS } from './loss-mutants.ts';
import { MASTERSHIP_MUTANTS } from './mastership-mutants.ts';
import type { Mutant } from './mutant.ts';
import { PAUSE_MUTANTS } from './pause-mutants.ts';
import { POOLER_MUTANTS } from './pooler-mutants.ts';
import { PROXY_MUTANTS } from './proxy-mutants.ts';
import { RARITY_MUTANTS } from './rarity-mutants.ts';
import { REDIS_MUTANTS } from './redis-mutants.ts';
import { REPAIR_MUTANTS } from './repair-mutants.ts';
import { RUNNER_MUTANTS } from './runner-mutants.ts';
import { STALL_MUTANTS } from './stall-mutants.ts';
import { SUSPENSION_MUTANTS } from './suspension-mutants.ts';
import { SWITCHOVER_MUTANTS } from './switchover-mutants.ts';
import { TAKEDOWN_MUTANTS } from './takedown-mutants.ts';

export const MUTANTS: readonly Mutant[] = [
  ...ELECTION_MUTANTS,
  ...CANDIDACY_MUTANTS,
  ...CHARTER_MUTANTS,
  ...MASTERSHIP_MUTANTS,
  ...GROUP_MUTANTS,
  ...DATA_MUTANTS,
  ...STALL_MUTANTS,
  ...LOSS_MUTANTS,
  ...PAUSE_MUTANTS,
  ...SUSPENSION_MUTANTS,
  ...CONTAINMENT_MUTANTS,
  ...TAKEDOWN_MUTANTS,
  ...FAILED_STOP_MUTANTS,
  ...AGENT_MUTANTS,
  ...REPAIR_MUTANTS,
  ...CHORE_MUTANTS,
  ...RUNNER_MUTANTS,
  ...RARITY_MUTANTS,
  ...ADOPTION_MUTANTS,
  ...DEADMAN_MUTANTS,
  ...CONTRACT_MUTANTS,
  ...PROXY_MUTANTS,
  ...SWITCHOVER_MUTANTS,
  ...REDIS_MUTANTS,
  ...POOLER_MUTANTS,
];

export function mutantNamed(name: string): Mutant {
  const found = MUTANTS.find((mutant) => mutant.name === name);
  if (found === undefined) throw new Error(`no mutant is named "${name}"`);
  return found;
}
