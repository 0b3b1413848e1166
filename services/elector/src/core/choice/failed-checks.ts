// Finds the checks of a runner's services that have failed. They never make a runner unelectable: a host that may not
// work is better than none.
import { APPLICATION_CHECKS, type Report, RUNNING_CHECK } from '@koi/lib/protocol/report';
import { type Check, isOfComparison, type Prevented } from '@koi/lib/protocol/service-health';

export type FailedCheck = Check & { readonly service: string };

/**
 * The check of koi's SQL agents that fails if a server may lack commits, or may have commits that the primary lacks.
 */
export const OWN_HISTORY_CHECK = 'own-history';

export function hasFailedCheck({ services }: Report): boolean {
  return services.some(({ checks }) => checks?.some(({ result }) => result === 'failed'));
}

/** Returns the checks that have not passed, including warnings. */
function openChecks({ services }: Pick<Report, 'services'>): readonly FailedCheck[] {
  return services.flatMap(({ name: service, checks = [] }) =>
    checks.filter(({ result }) => result !== 'passed').map((check) => ({ ...check, service })),
  );
}

/** Returns the failed checks of all services in a report, each with the name of its service. */
export function failedChecks(report: Pick<Report, 'services'>): readonly FailedCheck[] {
  return openChecks(report).filter(({ result }) => result === 'failed');
}

/**
 * F4: returns the failed checks of the contained services that are down, or keep failing. A service is contained if its
 * host keeps its role without it.
 */
export function containedOutages(
  report: Pick<Report, 'services'> | undefined,
): readonly FailedCheck[] {
  return failedChecks(report ?? { services: [] }).filter(({ name }) => name === RUNNING_CHECK);
}

/**
 * Returns the first failed check that may explain why a host cannot be master, or undefined if there is none. Only the
 * services count that are not promotable, or if all are, those that replicate data. A host keeps its role without a
 * contained service.
 */
export function explainingCheck({ services }: Report): FailedCheck | undefined {
  const needed = services.filter(({ contained }) => !contained);
  const unready = needed.filter(({ promotable }) => !promotable);
  const causes = unready.length > 0 ? unready : needed.filter(({ replication }) => replication);
  const failed = failedChecks({ services: causes }).filter((check) => !isOfComparison(check));
  // If the primary is lost, other checks fail too, but this one has the cause and the remedy.
  return failed.find(({ name }) => name === OWN_HISTORY_CHECK) ?? failed[0];
}

/**
 * K2, K3: whether a standby's failed check says nothing against moving other services there: `status.standby` of a
 * contained service, or a failure of `status.master` in the past.
 */
export function concernsOnlyItsService(
  { name, service }: FailedCheck,
  { services }: Report,
): boolean {
  if (name !== APPLICATION_CHECKS.standby) return name === APPLICATION_CHECKS.master;
  return services.some((one) => one.name === service && one.contained);
}

/**
 * K2, K3, K6: whether this is an application's check or a comparison that has no result yet, as after a role change.
 */
export function isAwaitedApplication({ name, untried = false }: Check): boolean {
  const isOwn = name === APPLICATION_CHECKS.master || name === APPLICATION_CHECKS.standby;
  return untried && (isOwn || isOfComparison({ name }));
}

/** K2: returns the last answer of an application whose promotion waits for its check, as ": TEXT", or else ''. */
export function awaitedAnswer(report: Report | undefined): string {
  const awaited = failedChecks(report ?? { services: [] }).find(
    (check) => isAwaitedApplication(check) && !isOfComparison(check) && check.text !== '',
  );
  return awaited === undefined ? '' : `: ${awaited.text}`;
}

/**
 * Returns the checks in a report that were tried, have failed, and prevent the action `what`. For `restart`,
 * `restore` and `step-down`, which no takeover needs, warnings count too.
 */
export function checksAgainst(
  what: Prevented,
  report: Pick<Report, 'services'> | undefined,
): readonly FailedCheck[] {
  const find = ['restart', 'restore', 'step-down'].includes(what) ? openChecks : failedChecks;
  return find(report ?? { services: [] }).filter(
    ({ prevents, untried }) => prevents === what && !untried,
  );
}

/**
 * Returns a sentence with the first failed check's text and the names of the others, or undefined if the list is empty.
 */
export function describeFailedChecks(
  host: string,
  [first, ...others]: readonly FailedCheck[],
): string | undefined {
  if (first === undefined) return undefined;
  const { service, name, text, untried } = first;
  const names = others.map((one) =>
    one.service === service ? one.name : `${one.name} of ${one.service}`,
  );
  const more = names.length === 0 ? '' : ` (also failed: ${names.join(', ')})`;
  return `${service} on ${host} ${untried ? 'is waiting for' : 'fails'} the check ${name}${text && `: ${text}`}${more}`;
}

/** Joins the names of the checks with commas. */
export function namesOf(checks: readonly Check[]): string {
  return checks.map(({ name }) => name).join(', ');
}
