// L1: how koi reports a service that may still be active on a host because its stop has failed.

/** The check that koi-runner reports as failed for such a service. Its text is the script's error. */
export const DOWN_CHECK = 'is-down';

/** Returns the sentences about a service that a host has left behind, with the remedy. */
export function describeLeftover(service: string, host: string, failure: string): string {
  const remedy = `Fix the cause on ${host}, or reboot that host. koi retries the script until it succeeds`;
  return `${service} may still be active on ${host}: ${failure.replace(/\.$/, '')}. ${remedy}`;
}
