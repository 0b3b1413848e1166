// Keeps `add-service` from moving a master. An application that koi does not manage yet may depend on the services
// there, such as a database at localhost, and would be down after a switchover.

import { groupOption } from '@koi/lib/base/group-name';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Recipe, Situation, Target } from './service-recipe.ts';

/** Returns the remedy that makes a host the master of the service's group. */
export function promotionOf(host: string, { draft }: Pick<Situation, 'draft'>): string {
  return `run \`koi-admin promote ${host} --wait${groupOption(draft.group)}\``;
}

/**
 * Throws if the new service has to start on `first`, and the master's role cannot go there. It can while the group has
 * no other service, because nothing moves with it then.
 */
export function requireSettledMaster(situation: Situation, recipe: Recipe, first: Target): void {
  const { draft, master, residents, promoted, maintenance } = situation;
  if (promoted !== undefined || recipe.volume?.isDemoted || first.name === master) return;
  const cause = `${recipe.whyFirst ?? `${draft.name} has to start on ${first.name}`}, but`;
  const alternative = recipe.otherwise === undefined ? [] : [recipe.otherwise];
  if (residents.length === 0) {
    // A database chooses its own primary when maintenance ends. Any other service would start on the master.
    if (!maintenance || master === '' || recipe.database !== undefined) return;
    throw refused(
      `${cause} ${master} is the master, and koi cannot change that in maintenance`,
      'run `koi-admin maintenance off`, and then this command again',
      ...alternative,
    );
  }
  if (master === '')
    throw refused(
      `nobody is master now, so koi cannot tell where ${draft.name} would run`,
      'run `koi-admin why` to see the cause, and run this command again when there is a master',
    );
  throw refused(
    `${cause} ${master} is the master, with ${residents.join(', ')}. koi does not move services to add another one`,
    `to move them to ${first.name}, ${maintenance ? 'turn maintenance off, ' : ''}` +
      `${promotionOf(first.name, situation)}, and then this command again`,
    ...alternative,
    `if ${draft.name} does not need these services, ` +
      (draft.described
        ? 'put it into a group of its own'
        : 'add --group NAME to give it a master of its own'),
  );
}
