// The recipe for a systemd unit: only koi may start it, and a host on which it runs alone keeps it.

import { textIn } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import { requestStep } from './adding-work.ts';
import { withAgent } from './service-draft.ts';
import { newcomersOf, type Recipe, type Situation } from './service-recipe.ts';

/**
 * Returns the part of the `add-service` plan that is specific to a systemd unit. It prefers a first master on which the
 * unit runs, disables the unit everywhere, and stops it on the other hosts except in maintenance.
 */
export function unitRecipe(situation: Situation): Recipe {
  const { draft, targets, promoted, usual, maintenance } = situation;
  const unit = textIn(draft.settings, 'unit');
  const twin = withAgent(draft.others, draft.agent.name).find(
    ({ written }) => written['unit'] === unit,
  );
  if (twin !== undefined) throw refused(`the service ${twin.name} has the unit ${unit} already`);
  const active = targets.filter(({ inventory }) => inventory.unit?.isActive);
  const first = promoted ?? active.find((host) => host === usual) ?? active[0] ?? usual;
  return {
    first,
    remarks:
      active.includes(first) && !first.hasService
        ? [`${unit} may restart once on ${first.name}`]
        : [],
    takeover: newcomersOf(situation).flatMap((host) => {
      const stops = active.includes(host) && host !== first && !maintenance;
      if (!stops && !host.inventory.unit?.isEnabled) return [];
      const title = `${stops ? 'stops and disables' : 'disables'} ${unit} on ${host.name}`;
      return requestStep(host, { kind: 'disable-unit', unit, stops }, title);
    }),
  };
}
