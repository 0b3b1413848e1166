// The recipe for a systemd unit: only koi may start it, and a host on which it runs alone keeps it.

import { textIn } from '@koi/lib/services/host-inventory';
import { fullUnitName } from '@koi/lib/services/unit-name';
import { refused } from '@koi/lib/terminal/command-failure';
import { words } from '../hosts/shell-host.ts';
import { type AddingStep, requestStep } from './adding-work.ts';
import { withAgent } from './service-draft.ts';
import {
  namesOf,
  newcomersOf,
  type Recipe,
  type Situation,
  type Target,
} from './service-recipe.ts';
import { promotionOf } from './settled-master.ts';

/** Returns the hosts on which the unit runs. If there are none, a socket may be waiting to start it. */
function liveHostsOf({ targets }: Situation): readonly Target[] {
  const active = targets.filter(({ inventory }) => inventory.unit?.isActive);
  if (active.length > 0) return active;
  return targets.filter(({ inventory }) => (inventory.unit?.triggers?.length ?? 0) > 0);
}

/** Returns the steps that disable the unit and its triggers on a host. `mayStop`: they also stop them. */
function disableSteps(host: Target, unit: string, mayStop: boolean): readonly AddingStep[] {
  const { isActive = false, isEnabled, triggers = [] } = host.inventory.unit ?? {};
  const disable = (one: string, stops: boolean) => {
    const title = `${stops ? 'stops and disables' : 'disables'} ${one} on ${host.name}`;
    return requestStep(host, { kind: 'disable-unit', unit: one, stops }, title);
  };
  const stops = isActive && mayStop;
  return [
    ...triggers.map((one) => disable(one, mayStop)),
    ...(stops || isEnabled ? [disable(unit, stops)] : []),
  ];
}

function howToStop(unit: string, hosts: readonly Target[]): string {
  const triggers = new Set(hosts.flatMap(({ inventory }) => inventory.unit?.triggers ?? []));
  const command = words('systemctl', 'disable', '--now', ...triggers, unit);
  return `if nobody uses it on ${namesOf(hosts)}, run \`${command}\` there, and then this command again`;
}

/**
 * Returns the part of the `add-service` plan that is specific to a systemd unit. Its first master is a host on which it
 * runs. The plan disables the unit and its triggers everywhere. It stops them on the other hosts only once the service
 * works on the first, since a package starts its unit on each host, and koi cannot see which one serves the clients.
 */
export function unitRecipe(situation: Situation): Recipe {
  const { draft, targets, promoted, usual, home, maintenance, firstHost } = situation;
  const unit = fullUnitName(textIn(draft.settings, 'unit'));
  const twin = withAgent(draft.others, draft.agent.name).find(
    ({ written }) => fullUnitName(textIn(written, 'unit')) === unit,
  );
  if (twin !== undefined)
    throw refused(`the service ${twin.name} already manages the unit ${unit}`);
  const live = liveHostsOf(situation);
  const first =
    promoted ??
    targets.find(({ name }) => name === firstHost) ??
    [home, ...targets].find((host) => live.includes(host)) ??
    usual;
  const others = newcomersOf(situation).filter((host) => host !== first);
  const rivals = others.filter((host) => live.includes(host));
  if (rivals.length > 0 && !live.includes(first) && !first.hasService)
    throw refused(
      `${unit} runs on ${namesOf(rivals)}, but not on ${first.name} with the other units`,
      howToStop(unit, rivals),
      'otherwise add it by itself, with --group NAME',
    );
  const { isActive, triggers = [] } = first.inventory.unit ?? {};
  const [rival] = rivals;
  return {
    first,
    ...(live.includes(first) && {
      whyFirst: `${unit} runs on ${namesOf(live)}`,
      otherwise: howToStop(unit, live),
    }),
    found: triggers.length === 0 ? {} : { triggers },
    remarks: [
      ...(isActive && !first.hasService ? [`${unit} may restart once on ${first.name}`] : []),
      ...(rival && !maintenance
        ? [
            `${unit} also runs on ${namesOf(rivals)}, where koi stops it once it works on ${first.name}`,
          ]
        : []),
    ],
    takeover: first.hasService ? [] : disableSteps(first, unit, false),
    lateTakeover: {
      steps: others.flatMap((host) => disableSteps(host, unit, !maintenance)),
      fallback:
        rival &&
        `${unit} still runs on ${namesOf(rivals)}. If the application is there, ` +
          `${promotionOf(rivals.length === 1 ? rival.name : 'HOST', situation)}, and then this command again`,
    },
  };
}
