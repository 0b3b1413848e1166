// The recipe for a systemd unit: only koi may start it, and a host on which it runs alone keeps it.

import { textIn } from '@koi/lib/services/host-inventory';
import { fullUnitName } from '@koi/lib/services/unit-name';
import { refused } from '@koi/lib/terminal/command-failure';
import { requestStep } from './adding-work.ts';
import { withAgent } from './service-draft.ts';
import { newcomersOf, type Recipe, type Situation } from './service-recipe.ts';

/**
 * Returns the part of the `add-service` plan that is specific to a systemd unit. It prefers a first master on which the
 * unit runs, disables the unit and its triggers everywhere, and stops them on the other hosts except in maintenance.
 */
export function unitRecipe(situation: Situation): Recipe {
  const { draft, targets, promoted, usual, maintenance, firstHost } = situation;
  const unit = fullUnitName(textIn(draft.settings, 'unit'));
  const twin = withAgent(draft.others, draft.agent.name).find(
    ({ written }) => fullUnitName(textIn(written, 'unit')) === unit,
  );
  if (twin !== undefined)
    throw refused(`the service ${twin.name} already manages the unit ${unit}`);
  const active = targets.filter(({ inventory }) => inventory.unit?.isActive);
  const first =
    promoted ??
    targets.find(({ name }) => name === firstHost) ??
    active.find((host) => host === usual) ??
    active[0] ??
    usual;
  const { triggers = [] } = first.inventory.unit ?? {};
  return {
    first,
    found: triggers.length === 0 ? {} : { triggers },
    remarks:
      active.includes(first) && !first.hasService
        ? [`${unit} may restart once on ${first.name}`]
        : [],
    takeover: newcomersOf(situation).flatMap((host) => {
      const { isActive = false, isEnabled, triggers: own = [] } = host.inventory.unit ?? {};
      const mayStop = host !== first && !maintenance;
      const disable = (one: string, stops: boolean) => {
        const title = `${stops ? 'stops and disables' : 'disables'} ${one} on ${host.name}`;
        return requestStep(host, { kind: 'disable-unit', unit: one, stops }, title);
      };
      const stops = isActive && mayStop;
      return [
        ...own.map((one) => disable(one, mayStop)),
        ...(stops || isEnabled ? [disable(unit, stops)] : []),
      ];
    }),
  };
}
