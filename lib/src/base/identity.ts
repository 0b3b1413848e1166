// Who a peer is: the roles and names that its certificate contains, as URIs.
import { NAME_PATTERN } from './name-pattern.ts';

/** The roles of a peer. `root` is a user who can open a daemon's own socket; no certificate grants it. */
export const ROLES = ['elector', 'runner', 'admin', 'root'] as const;

export type IdentityRole = (typeof ROLES)[number];

/** A role and a name: `elector/a`. A certificate may contain several. */
export interface Identity {
  readonly role: IdentityRole;
  readonly name: string;
}

/** The identity as a URI of a certificate: `spiffe://shop/elector/a`. */
export function identityUri(cluster: string, { role, name }: Identity): string {
  return `spiffe://${cluster}/${role}/${name}`;
}

/** The identity as people read it: `elector/a`. */
export function writeIdentity({ role, name }: Identity): string {
  return `${role}/${name}`;
}

/** The inverse of `writeIdentity`; undefined: the text is not an identity. */
export function readIdentity(text: string): Identity | undefined {
  const [written = '', name = '', ...rest] = text.split('/');
  const role = ROLES.find((one) => one === written);
  if (role === undefined || rest.length > 0 || !NAME_PATTERN.test(name)) return undefined;
  return { role, name };
}

/**
 * Reads a certificate's alternative names as Node formats them: entries separated by commas, in quotes if they
 * contain a comma. Entries that are not exactly a URI of koi are skipped. `strangers` are the other clusters that the
 * certificate names.
 */
export function certifiedNames(alternativeNames: string, cluster: string) {
  const identities: Identity[] = [];
  const strangers = new Set<string>();
  for (const uri of urisIn(alternativeNames)) {
    const [, owner = '', written = ''] = /^spiffe:\/\/([^/]+)\/(.+)$/.exec(uri) ?? [];
    const found = readIdentity(written);
    if (found === undefined || found.role === 'root') continue;
    if (owner === cluster) identities.push(found);
    else strangers.add(owner);
  }
  return { identities, strangers: [...strangers] };
}

/** The URIs among the entries. URIs of koi contain nothing that needs quotes, so entries with quotes are skipped. */
function urisIn(alternativeNames: string): readonly string[] {
  const unquoted = alternativeNames.replaceAll(/"(?:[^"\\]|\\.)*"?/g, '"');
  return unquoted.split(',').flatMap((entry) => /^ ?URI:([^"]*)$/.exec(entry)?.[1] ?? []);
}
