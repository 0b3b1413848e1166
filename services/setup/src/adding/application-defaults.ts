// Decides the keys that keep an application's failure from its database (F1, F2), and explains the choice in the plan.
import { parseBoolean } from '@koi/lib/config/config-value';
import type { Written } from '@koi/lib/services/host-inventory';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { hasRole } from '@koi/lib/settings/shipped-agents';
import { type Draft, HOW_TO_CHANGE } from './service-draft.ts';
import { namesOf } from './service-recipe.ts';
import { type GroupMember, rolesIn, startsAfter } from './start-order.ts';

const USUAL_KEYS = { restarts: '3', failover: 'false' };
const USUAL_LINE = `\`failed: { restarts: ${USUAL_KEYS.restarts}, failover: ${USUAL_KEYS.failover} }\``;

function failedIn(written: Written): Partial<typeof USUAL_KEYS> {
  return Object(written['failed']);
}

/** Whether the settings have `failed.restarts` or `failed.failover`. */
function hasKeys(written: Written): boolean {
  return Object.keys(USUAL_KEYS).some((key) => key in failedIn(written));
}

/** The roles in the group once it has the new service, which is `own`. */
function rolesWith({ name, priority, agent, settings, group, others }: Draft) {
  const own: GroupMember = { name, priority, written: { ...settings, agent: agent.name } };
  return { own, ...rolesIn([own, ...others.filter((one) => one.group === group)]) };
}

/**
 * Returns the draft with defaults for `failed.restarts` and `failed.failover` if it is a new timer, or a new
 * application next to a database. Any other new unit gets the restarts, since an upgrade of its package stops it.
 */
export function withFailureKeys(draft: Draft): Draft {
  const { agent, settings, existing } = draft;
  if (existing !== undefined || draft.described !== undefined) return draft;
  const { own, applications } = rolesWith(draft);
  const isContained = hasRole(agent.name, 'job') || applications.includes(own);
  if (!isContained && agent.name !== 'systemd-unit') return draft;
  const usual = isContained ? USUAL_KEYS : { restarts: USUAL_KEYS.restarts };
  return { ...draft, settings: { ...settings, failed: { ...usual, ...failedIn(settings) } } };
}

/** Returns a sentence on what a failure of the application means for the databases. */
function describeKeys({ name, written }: GroupMember, databases: string): string {
  const { restarts = '0', failover } = failedIn(written);
  if (parseBoolean(failover) === false)
    return `if ${name} fails, koi restarts it in place, without failing over ${databases}`;
  const often = restarts === '1' ? 'once' : `${restarts} times`;
  return `if ${name} fails${restarts === '0' ? '' : ` more than ${often}`}, koi also fails over ${databases}`;
}

/**
 * Returns advice for the applications in `bare`, which lack the keys, so that their failure takes the databases down.
 */
function keyAdvice(bare: readonly GroupMember[], databases: string) {
  if (bare.length === 0) return [];
  return [
    ...bare.map(({ name }) => `a failure of ${name} takes ${databases} down too`),
    `to prevent that, add ${USUAL_LINE} to the ${SERVICE_FILE} of ${namesOf(bare)}`,
  ];
}

/** Returns advice if the application does not start after all services in `needed`. */
function orderAdvice(application: GroupMember, needed: readonly GroupMember[]): readonly string[] {
  const { name } = application;
  const late = namesOf(needed.filter((one) => !startsAfter(application, one)));
  if (late === '') return [];
  const remedy = `renumber the service directories so that ${name} has the highest number, and starts last`;
  return [`${name} does not wait for ${late} to start. If that matters, ${remedy}`];
}

/**
 * Returns remarks for the user on the applications that the new service affects: their start order, and whether their
 * failure takes a database down.
 */
export function applicationRemarks(draft: Draft): readonly string[] {
  const { own, databases, addresses, applications } = rolesWith(draft);
  const needed = [...databases, ...addresses];
  const isApplication = applications.includes(own);
  if (!isApplication && !needed.includes(own)) return [];
  const concerned = isApplication ? [own] : applications;
  const bare = addresses.includes(own) ? [] : concerned.filter(({ written }) => !hasKeys(written));
  const advice = [
    ...keyAdvice(bare, namesOf(databases)),
    ...concerned.flatMap((one) => orderAdvice(one, needed)),
  ];
  const order = concerned.flatMap((one) => {
    const earlier = namesOf(needed.filter((other) => startsAfter(one, other)));
    return earlier === '' ? [] : `${one.name} starts after ${earlier}`;
  });
  return [
    ...order,
    ...(isApplication && hasKeys(own.written) ? [describeKeys(own, namesOf(databases))] : []),
    ...advice,
    ...(advice.length === 0 ? [] : [`to change a service, ${HOW_TO_CHANGE}`]),
  ];
}
