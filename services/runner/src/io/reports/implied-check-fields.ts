// Completes a check that a service has reported. As koi-service(7) promises, some names and texts imply its fields.
import type { Check, Prevented } from '@koi/lib/protocol/service-health';

/** What a check prevents, by its name. */
const PREVENTED_BY_NAME: ReadonlyMap<string, Prevented> = new Map([
  ['disk-takes-writes', 'serving'],
  ['serves-same-clients', 'some-clients'],
  ['configuration-starts', 'restart'],
]);

/** Whether this is PostgreSQL's check for held data. A user's service may have a check of the same name. */
function isUpgradeHold({ name, text }: Check): boolean {
  return name === 'upgrade' && text.includes('koi-setup upgrade-postgresql');
}

/**
 * Returns the check with `prevents` and `untried` inferred from its name and text if they are not set. A check
 * that has passed gets neither field.
 */
export function withInferredFields({ untried, prevents, ...check }: Check): Check {
  if (check.result === 'passed') return check;
  const prevented = prevents ?? (isUpgradeHold(check) ? 'use' : PREVENTED_BY_NAME.get(check.name));
  const isUntried = untried || check.text.startsWith('has not been tried');
  return {
    ...check,
    ...(isUntried && { untried: true }),
    ...(prevented && { prevents: prevented }),
  };
}
