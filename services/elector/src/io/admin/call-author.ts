// Finds out which administrator or reader has made a call, also if another elector has relayed it.
import { formatIdentity, readIdentity } from '@koi/lib/base/identity';
import { koiError } from '@koi/lib/rpc/errors';
import { type CallContext, mayActAs } from '@koi/lib/server/caller';

/** Metadata key of a relayed call. Its value is the name of the elector that relayed it. */
export const RELAYED_KEY = 'koi-relayed-by';

/** Metadata key for the original caller of a relayed call: `admin/alice`, or `root/a` for root on host a. */
export const AUTHOR_KEY = 'koi-asker';

/**
 * Returns the caller as `role/name`, or undefined without certificates, when callers cannot be told apart.
 * Throws if the caller may not use the admin API. Only `electors` may relay a call to `self`.
 */
export function callAuthorOf(
  context: CallContext,
  {
    self,
    electors,
  }: { readonly self: { readonly name: string }; readonly electors: readonly string[] },
): string | undefined {
  const { caller, metadata } = context;
  if (caller.trust === 'open') return undefined;
  if (caller.trust === 'socket') return `root/${self.name}`;
  if (metadata.has(RELAYED_KEY)) return relayedAuthor(context, electors);
  const admin = caller.identities.find(({ role }) => role === 'admin');
  if (admin !== undefined) return formatIdentity(admin);
  // The table of rights keeps a reader from commands, unless it is also an elector.
  const reader = caller.identities.find(({ role }) => role === 'reader');
  if (reader !== undefined && !mayActAs(caller, 'elector')) return formatIdentity(reader);
  throw koiError(
    'PERMISSION_DENIED',
    "the admin API needs an administrator's certificate, " +
      `but this one is for ${caller.identities.map(formatIdentity).join(', ')}: ` +
      'create one with `koi-setup pki issue NAME --admin`, or with --reader for read-only access',
  );
}

function relayedAuthor({ caller, metadata }: CallContext, electors: readonly string[]): string {
  const relayedBy = String(metadata.get(RELAYED_KEY));
  if (!electors.includes(relayedBy) || !mayActAs(caller, 'elector', relayedBy)) {
    throw koiError(
      'PERMISSION_DENIED',
      'only an elector in the elector list may relay calls, and only under its own name',
    );
  }
  const orderedBy = readIdentity(String(metadata.get(AUTHOR_KEY)));
  const believed =
    orderedBy?.role === 'admin' || (orderedBy?.role === 'root' && orderedBy.name === relayedBy);
  if (orderedBy !== undefined && believed) return formatIdentity(orderedBy);
  throw koiError(
    'PERMISSION_DENIED',
    `elector ${relayedBy} relayed a call without saying who made it: install the same version of koi on both hosts`,
  );
}
