// Refuses hosts whose release of koi is too old to work with this one.
import { refused } from '@koi/lib/terminal/command-failure';
import type { Facts } from './host-facts.ts';

const OLDEST = '0.3.0';
const TOO_OLD = /^0\.[012]\./;

/** Throws if one of these hosts has a release before 0.3.0. */
export function requireSupportedRelease(
  hosts: readonly { readonly name: string; readonly facts: Facts }[],
): void {
  const names = hosts.filter(({ facts }) => TOO_OLD.test(facts.version)).map(({ name }) => name);
  if (names.length === 0) return;
  throw refused(
    `koi on ${names.join(', ')} is older than ${OLDEST}, and cannot work with this release`,
    `upgrade to ${OLDEST} first, and restart the services once with \`koi-admin restart\``,
    'or stop koi on all hosts, and upgrade directly',
  );
}
