// Selects the databases among koi's agents. The tables about databases have these keys.
import { hasRole, SHIPPED_AGENTS, type ShippedAgent } from './shipped-agents.ts';

export type DatabaseAgent = {
  [Name in ShippedAgent]: (typeof SHIPPED_AGENTS)[Name]['role'] extends 'database' ? Name : never;
}[ShippedAgent];

export function isDatabase(agent: string): agent is DatabaseAgent {
  return hasRole(agent, 'database');
}

export const DATABASE_AGENTS: readonly DatabaseAgent[] =
  Object.keys(SHIPPED_AGENTS).filter(isDatabase);
