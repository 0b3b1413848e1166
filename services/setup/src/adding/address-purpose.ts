// Decides whether a new virtual address is for the databases of its group, and says what the user has to do for that.
// A server takes an address only at its start. `add-service` leaves that restart to the user: it moves the master.

import { groupOption } from '@koi/lib/base/group-name';
import type { Written } from '@koi/lib/services/host-inventory';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { canBeMaster } from './adding-survey.ts';
import { type Listener, purposeIn, servesDatabases } from './address-listeners.ts';
import {
  namesOf,
  newcomersOf,
  type Recipe,
  type Situation,
  type Target,
} from './service-recipe.ts';

const WEB_PORTS = [80, 443];
const SERVER_PORTS = [...WEB_PORTS, 3306, 5432, 6379];

/**
 * Returns the host on which a group's first service, if that is an address, most likely finds its servers. Undefined
 * if the master has to stay.
 */
export function busiestHostOf(situation: Situation): Target | undefined {
  const { draft, targets, usual, residents, maintenance } = situation;
  if (residents.length > 0 || maintenance || draft.existing !== undefined) return undefined;
  const countOn = ({ inventory }: Target) =>
    SERVER_PORTS.filter((port) => inventory.ports.includes(port)).length;
  return targets
    .filter((host) => canBeMaster(host, draft))
    .reduce((best, one) => (countOn(one) > countOn(best) ? one : best), usual);
}

/**
 * Returns the setting that keeps databases off a new address, if it may be that of a web site which koi does not manage
 * yet. Undefined if there is no sign of one, or if the user has decided.
 */
export function siteOf({ draft, targets, listeners }: Situation) {
  const { settings, existing, described, agent } = draft;
  const isOpen = purposeIn(settings).forDatabases === undefined && !existing && !described;
  const isPublic = listeners.length > 0 && !listeners.some(({ server }) => server.isLocalOnly);
  if (!isOpen || isPublic || !servesDatabases(settings, draft)) return undefined;
  const hosts = targets.filter(({ inventory }) =>
    inventory.ports.some((port) => WEB_PORTS.includes(port)),
  );
  if (hosts.length === 0) return undefined;
  const isKnown = agent.settings.some(({ name }) => name === 'for-databases');
  return {
    settings: isKnown ? { 'for-databases': 'false' } : { 'foreign-listener': 'true' },
    remark:
      `a web server runs on ${namesOf(hosts)}, so koi assumes that the address is for it, ` +
      'and keeps databases off it',
  };
}

/** Returns what is left to do before a server that is configured for localhost listens on the address. */
export function listeningOf(
  { kind: { title } }: Listener,
  settings: Written,
  situation: Situation,
): Pick<Recipe, 'unfinished' | 'advice'> {
  const { draft, master, awaitsRestart } = situation;
  const isNew = newcomersOf(situation).length > 0;
  const restart = `\`koi-admin restart${groupOption(draft.group)}\``;
  const edit = (value: boolean) =>
    `set \`for-databases: ${value}\` in the ${SERVICE_FILE} of ${draft.name} on all hosts`;
  if (!servesDatabases(settings, draft)) {
    if (!isNew || purposeIn(draft.settings).forDatabases === false) return {};
    return {
      advice: [
        `${title} does not listen on this address. If its clients need that, ${edit(true)}, ` +
          `and run \`koi-admin reconfigure --all\` and ${restart}.`,
      ],
    };
  }
  if (!isNew && !awaitsRestart) return {};
  const isStated = purposeIn(settings).forDatabases === true;
  return {
    unfinished: `${title} listens on the address only after a restart`,
    advice: [
      `To finish, run ${restart} on one of the hosts. That takes one switchover, so first put any application ` +
        `under koi that uses ${title} at localhost${master && ` on ${master}`}.`,
      ...(isStated
        ? []
        : [
            `If the address is for an application, do not restart. Add that application to koi, or ${edit(false)}.`,
          ]),
    ],
  };
}
