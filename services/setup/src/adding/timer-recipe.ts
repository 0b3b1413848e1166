// The recipe for a systemd timer: only koi may start it. It joins the present master, so nothing moves.

import { listIn, textIn, type Written } from '@koi/lib/services/host-inventory';
import { fullTimerName, fullUnitName } from '@koi/lib/services/unit-name';
import { refused } from '@koi/lib/terminal/command-failure';
import { canBeMaster } from './adding-survey.ts';
import { requestStep } from './adding-work.ts';
import { withAgent } from './service-draft.ts';
import { newcomersOf, type Recipe, type Situation, type Target } from './service-recipe.ts';

function timerIn(settings: Written): string {
  return fullTimerName(textIn(settings, 'unit'));
}

/**
 * Throws if the timer starts a unit that one of these services manages. koi would stop that unit together with the
 * timer.
 */
export function requireOwnJob({ draft, targets }: Situation, services: readonly Written[]): void {
  const job = services
    .flatMap((settings) => [...listIn(settings, 'unit'), ...listIn(settings, 'base-unit')])
    .map(fullUnitName)
    .find((unit) => targets.some(({ inventory }) => inventory.timer?.job === unit));
  if (job === undefined) return;
  throw refused(
    `${timerIn(draft.settings)} starts ${job}, which is the unit of another service`,
    "leave the timer out here, and list it in that service's `triggers` setting instead",
  );
}

/** Returns the master or, for the first service of a group, a host on which the timer runs. */
function usualFor({ draft, targets, residents, usual, home, maintenance }: Situation): Target {
  if (residents.length > 0 || maintenance) return usual;
  const runs = (host: Target) => host.inventory.timer?.isActive && canBeMaster(host, draft);
  return [home, ...targets].find(runs) ?? usual;
}

/**
 * Returns the part of the `add-service` plan that is specific to a timer. It disables the timer everywhere, and stops
 * it on the standbys. On the master it keeps running, and so keeps its schedule.
 */
export function timerRecipe(situation: Situation): Recipe {
  const { draft, targets, promoted, firstHost } = situation;
  const unit = timerIn(draft.settings);
  const twin = withAgent(draft.others, draft.agent.name).find(
    ({ written }) => timerIn(written) === unit,
  );
  if (twin !== undefined)
    throw refused(`the service ${twin.name} already manages the timer ${unit}`);
  const units = withAgent(draft.others, 'systemd-unit').map(({ written }) => written);
  requireOwnJob(situation, units);
  const first = promoted ?? targets.find(({ name }) => name === firstHost) ?? usualFor(situation);
  const latest = Math.max(...targets.map(({ inventory }) => inventory.timer?.lastRun ?? 0));
  return {
    first,
    takeover: newcomersOf(situation).map((host) => {
      const { isActive = false, condition, job, isJobEnabled } = host.inventory.timer ?? {};
      const stops = host !== first;
      const lastRun = stops || isActive ? 0 : latest;
      const removal =
        condition === undefined ? '' : `, and removes ${condition}, which is no longer needed`;
      const title = `${stops && isActive ? 'stops and disables' : 'disables'} ${unit} on ${host.name}`;
      const boot = isJobEnabled ? `, and disables its job ${job}` : '';
      return requestStep(
        host,
        { kind: 'take-timer', unit, stops, lastRun },
        title + boot + removal,
      );
    }),
  };
}
