// L1: how koi reports a service that may still be active on a host because its stop has failed.

/** The check that koi-runner reports as failed for such a service. Its text is the script's error. */
export const DOWN_CHECK = 'is-down';

/** Describes a service that a host could not stop, and what to do about it. */
export function describeLeftover(service: string, host: string, failure: string): string {
  const remedy = `Fix the cause on ${host}, or reboot that host. koi retries the script until it succeeds`;
  return `${service} may still be active on ${host}: ${failure.replace(/\.$/, '')}. ${remedy}`;
}
