// Lists the agents that koi ships, with the facts that a program must know from an agent's name alone. All other facts
// are in the agent's traits.yaml. Each table of code for these agents has `ShippedAgent` as its key, so the compiler
// names every place that a new agent needs.

/**
 * The purpose of an agent's services in their group. An `address` leads clients to the master, a `job` runs on a
 * schedule, `files` are copied to the standbys, and a `volume` is a mirrored disk.
 */
export type AgentRole =
  'database' | 'pooler' | 'address' | 'application' | 'job' | 'files' | 'volume' | 'other';

interface ShippedFacts {
  readonly role: AgentRole;
  /** Whether its settings name systemd units. */
  readonly hasUnits: boolean;
  /** Whether it leaves nothing but its own processes on a master. A database's server may have been started by hand. */
  readonly hasOnlyProcesses: boolean;
  /** What the last number of a database's position counts. Absent: nothing that people could compare. */
  readonly positionUnit?: string;
}

const DATABASE = { role: 'database', hasUnits: false, hasOnlyProcesses: false } as const;

export const SHIPPED_AGENTS = {
  postgresql: { ...DATABASE, positionUnit: 'bytes of WAL' },
  mariadb: { ...DATABASE, positionUnit: 'transactions' },
  mysql: { ...DATABASE, positionUnit: 'transactions' },
  redis: DATABASE,
  pgbouncer: { role: 'pooler', hasUnits: false, hasOnlyProcesses: false },
  'virtual-ip': { role: 'address', hasUnits: false, hasOnlyProcesses: false },
  dns: { role: 'address', hasUnits: false, hasOnlyProcesses: true },
  'systemd-unit': { role: 'application', hasUnits: true, hasOnlyProcesses: true },
  command: { role: 'application', hasUnits: false, hasOnlyProcesses: true },
  'systemd-timer': { role: 'job', hasUnits: true, hasOnlyProcesses: false },
  files: { role: 'files', hasUnits: false, hasOnlyProcesses: true },
  drbd: { role: 'volume', hasUnits: false, hasOnlyProcesses: false },
  ocf: { role: 'other', hasUnits: false, hasOnlyProcesses: false },
} as const satisfies Record<string, ShippedFacts>;

export type ShippedAgent = keyof typeof SHIPPED_AGENTS;

export function isShipped(agent: unknown): agent is ShippedAgent {
  return typeof agent === 'string' && Object.hasOwn(SHIPPED_AGENTS, agent);
}

/** Returns the facts about a shipped agent, or undefined for any other value of the key `agent`. */
export function shippedFactsOf(agent: unknown): ShippedFacts | undefined {
  return isShipped(agent) ? SHIPPED_AGENTS[agent] : undefined;
}

/** Whether an agent has one of these roles. Local agents and a user's own scripts have the role `other`. */
export function hasRole(agent: unknown, ...roles: readonly AgentRole[]): boolean {
  return roles.includes(shippedFactsOf(agent)?.role ?? 'other');
}
