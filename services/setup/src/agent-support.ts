// The code with which koi-setup adds and hands back the services of each shipped agent. The compiler requires a
// complete entry for each. Facts that need no code belong in traits.yaml, where local agents can state them too.
import type { Config } from '@koi/lib/config/config';
import type { InventoryQuestion } from '@koi/lib/services/adding-request';
import type { AgentInventory } from '@koi/lib/services/host-inventory';
import type { DatabaseAgent } from '@koi/lib/settings/databases';
import { isShipped, type ShippedAgent } from '@koi/lib/settings/shipped-agents';
import { addressRecipe } from './adding/address-recipe.ts';
import { DATABASE_KINDS } from './adding/database-kinds.ts';
import { databaseRecipe } from './adding/database-recipe.ts';
import { dnsRecipe } from './adding/dns-recipe.ts';
import { filesInventory } from './adding/files-inventory.ts';
import { filesRecipe } from './adding/files-recipe.ts';
import type { Obstacles } from './adding/obstacles.ts';
import { poolerRecipe } from './adding/pooler-recipe.ts';
import { addressFindings, commandFindings, ocfFindings } from './adding/script-agent-inventory.ts';
import { databaseInventory, poolerInventory } from './adding/server-inventory.ts';
import type { Recipe, Situation } from './adding/service-recipe.ts';
import { timerRecipe } from './adding/timer-recipe.ts';
import { timerFindings } from './adding/timer-takeover.ts';
import { unitFindings } from './adding/unit-inventory.ts';
import { unitRecipe } from './adding/unit-recipe.ts';
import { volumeRecipe } from './adding/volume-recipe.ts';
import { DatabaseRelease } from './leaving/database-release.ts';
import { DNS } from './leaving/dns-release.ts';
import { FILES } from './leaving/files-release.ts';
import type { Release } from './leaving/service-release.ts';
import { SYSTEMD_TIMER } from './leaving/timer-release.ts';
import { SYSTEMD_UNIT, VIRTUAL_IP } from './leaving/unit-release.ts';
import { VOLUME } from './leaving/volume-release.ts';

/** Where a part is undefined, koi-setup goes by the agent's traits.yaml alone. */
interface AgentSupport {
  /** Finds what this host has for a new service. */
  readonly inventory:
    | ((question: InventoryQuestion, config: Config) => AgentInventory | Promise<AgentInventory>)
    | undefined;
  /** Returns the agent's part of the plan of `add-service`. */
  readonly recipe: ((situation: Situation, obstacles: Obstacles) => Recipe) | undefined;
  readonly release: Release | undefined;
}

const TRAITS_ONLY: AgentSupport = { inventory: undefined, recipe: undefined, release: undefined };

function database(agent: DatabaseAgent): AgentSupport {
  const kind = DATABASE_KINDS[agent];
  return {
    inventory: (question, { runner }) =>
      databaseInventory(runner.servicesDirectory, question, kind),
    recipe: (situation, obstacles) => databaseRecipe(situation, kind, obstacles),
    release: new DatabaseRelease(agent),
  };
}

const SUPPORT: Readonly<Record<ShippedAgent, AgentSupport>> = {
  postgresql: database('postgresql'),
  mariadb: database('mariadb'),
  mysql: database('mysql'),
  redis: database('redis'),
  pgbouncer: {
    inventory: (question, { runner }) => poolerInventory(runner.servicesDirectory, question),
    recipe: poolerRecipe,
    release: new DatabaseRelease('pgbouncer'),
  },
  'virtual-ip': { inventory: addressFindings, recipe: addressRecipe, release: VIRTUAL_IP },
  dns: { inventory: undefined, recipe: dnsRecipe, release: DNS },
  'systemd-unit': { inventory: unitFindings, recipe: unitRecipe, release: SYSTEMD_UNIT },
  command: { inventory: commandFindings, recipe: undefined, release: undefined },
  'systemd-timer': { inventory: timerFindings, recipe: timerRecipe, release: SYSTEMD_TIMER },
  files: {
    inventory: ({ settings }, config) => filesInventory(settings, config),
    recipe: filesRecipe,
    release: FILES,
  },
  // The recipe's own survey examines the hosts of a volume.
  drbd: { inventory: undefined, recipe: volumeRecipe, release: VOLUME },
  ocf: { inventory: ocfFindings, recipe: undefined, release: undefined },
};

export function supportFor(agent: string): AgentSupport {
  return isShipped(agent) ? SUPPORT[agent] : TRAITS_ONLY;
}
