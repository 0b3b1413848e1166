// The checks for a service that `apply` adds. Its file comes from the user's directory, so `add-service` can neither
// complete it nor ask what to write into it.
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { refused } from '@koi/lib/terminal/command-failure';
import { stringify } from 'yaml';
import { describeData, hasUserData } from './first-server.ts';
import type { Recipe, Situation } from './service-recipe.ts';
import { textInForce } from './typed-settings.ts';

/** Throws if the file lacks a setting that koi has found on the hosts, and would otherwise write itself. */
function requireFoundSettings({ draft, targets }: Situation, { found = {} }: Recipe): void {
  const { agent, settings, name } = draft;
  // Without that setting, the agent takes the server `main`.
  const isOnlyServer = (key: string) =>
    key === 'cluster' &&
    String(found[key]).endsWith('/main') &&
    targets.every(({ inventory }) =>
      (inventory.servers ?? []).every((one) => one.key === found[key]),
    );
  const missing = Object.entries(found).filter(
    ([key]) =>
      !(key in settings) &&
      !isOnlyServer(key) &&
      textInForce(agent, found, key) !== textInForce(agent, {}, key),
  );
  if (missing.length === 0) return;
  throw refused(
    `the ${SERVICE_FILE} of ${name} lacks settings that the hosts need`,
    ...missing.map(
      ([key, value]) =>
        `add this line to it: ${key}: ${stringify(value, { collectionStyle: 'flow', schema: 'failsafe' }).trim()}`,
    ),
  );
}

/** Throws if the service would get an empty database, although the hosts have a server with data. */
function requireNoNeighbour({ draft, targets }: Situation, { database }: Recipe): void {
  if (database === undefined || database.hasUserData) return;
  const filled = targets
    .flatMap((host) => (host.inventory.servers ?? []).map((server) => ({ host, server })))
    .filter(({ server }) => hasUserData(server));
  if (filled.length === 0) return;
  throw refused(
    [
      `${draft.name} would start with an empty database, next to one that has data`,
      ...filled.map(describeData),
    ].join('\n'),
    `to protect that data, correct the ${SERVICE_FILE} of ${draft.name}. To have both, add --create ${draft.name}`,
  );
}

/** Throws if a described service would lose or leave behind anything that the user has not named. */
export function requireDescribed(situation: Situation, recipe: Recipe): void {
  const { described, name } = situation.draft;
  if (described === undefined) return;
  const { risks = [], losses = [] } = recipe;
  const setting = `may-lose: [${risks.map(({ kind }) => kind).join(', ')}]`;
  if (risks.length > 0)
    throw refused(
      risks.map(({ text }) => text).join('\n'),
      ...risks.map(({ remedy }) => `to keep that data, ${remedy}`),
      `or accept the loss for good, with \`${setting}\` in its ${SERVICE_FILE}`,
    );
  requireFoundSettings(situation, recipe);
  if (described.mayCreate) return;
  requireNoNeighbour(situation, recipe);
  if (losses.length > 0) throw refused(losses.join('\n'), `to accept that, add --create ${name}`);
}
