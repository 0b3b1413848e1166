// The recipe for a DNS name: the key comes from the user, and each host proves it before the service starts on any.

import { textIn } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import { withAgent } from './service-draft.ts';
import { installSteps, newcomersOf, type Recipe, type Situation } from './service-recipe.ts';
import { missingSetting } from './typed-settings.ts';

/**
 * Returns the part of the `add-service` plan that is specific to a DNS name. Throws if a setting or the key is missing,
 * or another service has that name.
 */
export function dnsRecipe(situation: Situation): Recipe {
  const { draft, targets, isDryRun } = situation;
  const missing = ['name', 'server'].find((one) => textIn(draft.settings, one) === '');
  if (missing !== undefined) throw missingSetting(draft.agent, missing);
  const file = textIn(draft.settings, 'key-file');
  // Another key may lead to another view of the zone.
  const twin = withAgent(draft.others, 'dns').find(({ written }) =>
    ['name', 'server', 'key-file'].every((one) => written[one] === draft.settings[one]),
  );
  const name = textIn(draft.settings, 'name');
  if (twin !== undefined)
    throw refused(`the service ${twin.name} already manages the name ${name}`);
  const holders = targets.filter(({ inventory }) => file in inventory.passwords);
  const newcomers = newcomersOf(situation);
  if (holders.length === 0 && newcomers.length > 0) {
    throw refused(
      `no host has the key file ${file}, and koi cannot create a key that your name server would accept`,
      'put the key there on one host (see guides/dns.md), or name its file with key-file=FILE',
    );
  }
  return {
    preparation: newcomers.flatMap((host) => installSteps(host)),
    // A dry run copies no key.
    tried: isDryRun ? holders : targets,
    connection: name,
  };
}
