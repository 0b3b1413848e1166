// The recipe for PgBouncer. A configuration that somebody has written is never replaced.
import { refused } from '@koi/lib/terminal/command-failure';
import type { AddingStep } from './adding-work.ts';
import { loginOf } from './database-kinds.ts';
import { pooledService, withAgent } from './service-draft.ts';
import {
  installSteps,
  namesOf,
  newcomersOf,
  type Recipe,
  type Situation,
} from './service-recipe.ts';
import { textInForce } from './typed-settings.ts';

const USUAL_PORT = 6432;

/**
 * Returns the part of the `add-service` plan that is specific to PgBouncer: it installs the package, writes a
 * configuration if no host has one, and copies it to the unconfigured hosts.
 */
export function poolerRecipe(situation: Situation): Recipe {
  const { draft, targets, usual } = situation;
  const { agent, settings, others } = draft;
  const pooled = pooledService(settings, others);
  const file = textInForce(agent, settings, 'configuration');
  const twin = withAgent(others, agent.name).find(
    ({ written }) => textInForce(agent, written, 'configuration') === file,
  );
  if (twin !== undefined)
    throw refused(`the service ${twin.name} already runs PgBouncer with ${file}`);
  const configured = targets.filter(({ inventory }) => inventory.pooler?.isConfigured);
  const source = configured.find((host) => host === usual) ?? configured[0] ?? usual;
  const configure: AddingStep = {
    kind: 'pipe',
    from: { host: usual, request: { kind: 'pack-logins', database: pooled.written } },
    to: { host: usual, request: { kind: 'configure-pooler', file } },
    title: `configures PgBouncer on ${usual.name} for all databases, and for the current users of ${pooled.name}`,
  };
  const newcomers = newcomersOf(situation);
  const blank = newcomers.filter((host) => host !== source && !configured.includes(host));
  const restarted = newcomers.filter((host) => configured.includes(host));
  const { user, database } = loginOf(usual.inventory.servers?.[0]?.databases ?? []);
  const port = source.inventory.pooler?.port ?? USUAL_PORT;
  return {
    found: pooled.name === textInForce(agent, {}, 'service') ? {} : { service: pooled.name },
    remarks:
      restarted.length === 0
        ? []
        : [`PgBouncer keeps its configuration on ${namesOf(restarted)}, and restarts once`],
    preparation: newcomers.flatMap((host) => installSteps(host)),
    configuration: configured.length === 0 && !usual.hasService ? [configure] : [],
    blank: { source, hosts: blank },
    connection: `postgresql://${user}@localhost:${port}/${database}`,
    advice: [
      "When you create more users, add them to PgBouncer's auth_file on the master, and run `koi-setup copy-config`.",
    ],
  };
}
