// Creates the context of a call without a real connection, with the identities that a certificate would have proven.

import { formatIdentity, type Identity } from '@koi/lib/base/identity';
import { koiError } from '@koi/lib/rpc/errors';
import type { CallContext } from '@koi/lib/server/caller';
import { rolesFor } from '@koi/lib/server/rights';
import { Metadata } from 'nice-grpc';

/** The address of every hostile caller. */
const ADDRESS = '192.0.2.66';

/** The context of one call, and a function that ends the call on the caller's side. */
export interface OpenCall {
  readonly context: CallContext;
  hangUp(): void;
}

/** Creates a call from a caller whose certificate has these identities. `entries`: its own metadata. */
export function callBy(
  identities: readonly Identity[],
  entries: Readonly<Record<string, string>> = {},
): OpenCall {
  const caller = { trust: 'certificates', identities, address: ADDRESS } as const;
  const ending = new AbortController();
  return {
    context: { metadata: Metadata(entries), caller, signal: ending.signal },
    hangUp: () => ending.abort(),
  };
}

/** Throws if these identities may not use a service, as a listener does. */
export function requireRight(service: string, identities: readonly Identity[]): void {
  const roles = rolesFor(`/${service}/`);
  if (identities.some(({ role }) => roles.includes(role))) return;
  const who = identities.map(formatIdentity).join(' and ');
  throw koiError('PERMISSION_DENIED', `${who} may not call ${service}: it takes ${roles.join()}`);
}
