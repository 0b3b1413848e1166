// Who a peer is: the roles and names that its certificate contains, as URIs.
import { NAME_PATTERN } from './name-pattern.ts';

/** The roles of a peer. `root` is a user who can open a daemon's own socket; no certificate grants it. */
export const ROLES = ['elector', 'runner', 'admin', 'reader', 'root'] as const;

export type IdentityRole = (typeof ROLES)[number];

/** A role and a name: `elector/a`. A certificate may contain several. */
export interface Identity {
  readonly role: IdentityRole;
  readonly name: string;
}

/** Whether a certificate with these identities can only read. */
export function onlyReads(identities: readonly Identity[]): boolean {
  return identities.length > 0 && identities.every(({ role }) => role === 'reader');
}

/** Whether a certificate with these identities belongs to an administrator or a reader, and not to a host. */
export function isPerson(identities: readonly Pick<Identity, 'role'>[]): boolean {
  return (
    identities.length > 0 && identities.every(({ role }) => role === 'admin' || role === 'reader')
  );
}

/** The identity as a URI of a certificate: `spiffe://shop/elector/a`. */
export function identityUri(cluster: string, { role, name }: Identity): string {
  return `spiffe://${cluster}/${role}/${name}`;
}

/** Formats an identity for people: `elector/a`. */
export function formatIdentity({ role, name }: Identity): string {
  return `${role}/${name}`;
}

/** Parses a text such as `elector/a`. Returns undefined if it is not an identity. */
export function readIdentity(text: string): Identity | undefined {
  const [written = '', name = '', ...rest] = text.split('/');
  const role = ROLES.find((one) => one === written);
  if (role === undefined || rest.length > 0 || !NAME_PATTERN.test(name)) return undefined;
  return { role, name };
}

/**
 * Returns the identities of this cluster in a certificate's alternative names, and as `strangers` the other clusters
 * that the certificate names. The input is as Node formats it: entries separated by commas, in quotes if they contain a
 * comma. Entries that are not exactly a URI of koi are skipped.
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

/** The start of the name of a CA that koi-setup has made. The cluster's name follows. */
export const AUTHORITY_NAME = 'koi CA of ';

/** The names in a certificate, as Node formats them. */
interface CertificateNames {
  readonly issuer: string;
  readonly subject: string;
  readonly subjectAltName: string | undefined;
}

/**
 * Returns a certificate's identities in this cluster, and the other clusters that it names. A certificate from the
 * cluster's own CA with nothing but its owner's name is a reader's: koi-setup of commit cfa68852 and older left out a
 * reader's URI when it renewed the certificate.
 */
export function identitiesOf(
  { issuer, subject, subjectAltName = '' }: CertificateNames,
  cluster: string,
): ReturnType<typeof certifiedNames> {
  const name = /^DNS:(.*)$/.exec(subjectAltName)?.[1] ?? '';
  const isBare = NAME_PATTERN.test(name) && subject === `CN=${name}`;
  if (isBare && issuer === `CN=${AUTHORITY_NAME}${cluster}`) {
    return { identities: [{ role: 'reader', name }], strangers: [] };
  }
  return certifiedNames(subjectAltName, cluster);
}

/** The URIs among the entries. URIs of koi contain nothing that needs quotes, so entries with quotes are skipped. */
function urisIn(alternativeNames: string): readonly string[] {
  const unquoted = alternativeNames.replaceAll(/"(?:[^"\\]|\\.)*"?/g, '"');
  return unquoted.split(',').flatMap((entry) => /^ ?URI:([^"]*)$/.exec(entry)?.[1] ?? []);
}
