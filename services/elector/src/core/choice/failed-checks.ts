// Finds the checks of a runner's services that have failed. They never make a runner unelectable: a host that may not
// work is better than none.
import type { Report } from '@koi/lib/protocol/report';
import { type Check, describeCheck } from '@koi/lib/protocol/service-health';

export type FailedCheck = Check & { readonly service: string };

export function hasFailedCheck({ services }: Report): boolean {
  return services.some(({ checks }) => checks?.some(({ result }) => result === 'failed'));
}

export function failedChecks({ services }: Report): readonly FailedCheck[] {
  return services.flatMap(({ name: service, checks = [] }) =>
    checks.filter(({ result }) => result === 'failed').map((check) => ({ ...check, service })),
  );
}

/** The first check with its text, and the names of the others. Undefined if there is none. */
export function describeFailedChecks([first, ...others]: readonly FailedCheck[]):
  | string
  | undefined {
  if (first === undefined) return undefined;
  const more = others.length === 0 ? '' : ` (also failed: ${namesOf(others)})`;
  return `${first.service}: ${describeCheck(first)}${more}`;
}

export function namesOf(checks: readonly Check[]): string {
  return checks.map(({ name }) => name).join(', ');
}
