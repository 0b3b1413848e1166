// Makes a cluster's CA, and the keys and certificates of its hosts and users, all in memory. Node can read certificates
// but not make them. The library that can takes time to load, so only `koi-setup pki` imports this file.

// @peculiar/x509 does not load without it.
import 'reflect-metadata';
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  webcrypto,
  X509Certificate,
} from 'node:crypto';
import { AUTHORITY_NAME, type Identity, identityUri } from '@koi/lib/base/identity';
import type { Duration, WallTime } from '@koi/lib/base/time';
import { DAY } from '@koi/lib/tls/certificate-expiry';
import * as x509 from '@peculiar/x509';

/** A certificate is valid from this long before it was made, because clocks differ and are sometimes set back. */
export const BACKDATED: Duration = DAY;

/** A hundred years, so that no cluster stops because nobody has renewed a certificate. All end with their CA. */
export const AUTHORITY_LIFETIME: Duration = 36_525 * DAY;

/** The lifetime of a certificate for an administrator or a reader, unless another one was asked for. */
export const PERSON_LIFETIME: Duration = 365 * DAY;

export interface Validity {
  readonly from: WallTime;
  readonly until: WallTime;
}

/** A certificate with its private key, both as PEM. */
export interface CertifiedKey {
  readonly certificate: string;
  readonly key: string;
}

export interface CertificateRequest {
  readonly cluster: string;
  readonly name: string;
  /** One or more of elector, runner and admin, or reader alone. */
  readonly roles: readonly Identity['role'][];
  /** The owner's key as PEM, either the private or the public one. */
  readonly key: string;
  readonly validity: Validity;
}

const SIGNATURE = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;

/** A new private key: EC P-256, PKCS#8 in PEM. */
export function makeKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return privateKey.export({ format: 'pem', type: 'pkcs8' }).toString();
}

/** Returns the validity period of a certificate that is made now: from a day ago until `lifetime` from now. */
export function validFor(lifetime: Duration, now: WallTime): Validity {
  return { from: now - BACKDATED, until: now + lifetime };
}

/** Makes the self-signed certificate of a cluster's CA for this private key. Returns it as PEM. */
export async function certifyAuthority(
  cluster: string,
  key: string,
  validity: Validity,
): Promise<string> {
  const name = [{ CN: [`${AUTHORITY_NAME}${cluster}`] }];
  const usage = x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign;
  return await certify({ subject: name, issuer: name }, key, key, validity, [
    // The CA may sign certificates of hosts and users, but no further CAs.
    new x509.BasicConstraintsExtension(true, 0, true),
    new x509.KeyUsagesExtension(usage, true),
  ]);
}

/** The cluster that a CA certificate belongs to; undefined: this is not the certificate of a koi CA. */
export function clusterOfAuthority({ ca, subject }: X509Certificate): string | undefined {
  const start = `CN=${AUTHORITY_NAME}`;
  return ca && subject.startsWith(start) ? subject.slice(start.length) : undefined;
}

/** Makes a certificate for a host or a user, signed by the CA. Returns it as PEM. */
export async function issueCertificate(
  authority: CertifiedKey,
  { cluster, name, roles, key, validity }: CertificateRequest,
): Promise<string> {
  const issuer = new x509.X509Certificate(authority.certificate);
  const names = { subject: [{ CN: [name] }], issuer: issuer.subjectName };
  const uris = roles.map((role) => ({
    type: 'url' as const,
    value: identityUri(cluster, { role, name }),
  }));
  return await certify(names, key, authority.key, validity, [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    // Electors call each other, so each of them is a server and a client.
    new x509.ExtendedKeyUsageExtension([
      x509.ExtendedKeyUsage.serverAuth,
      x509.ExtendedKeyUsage.clientAuth,
    ]),
    // Also the name as a DNS name: clients in other languages often check only that.
    new x509.SubjectAlternativeNameExtension([...uris, { type: 'dns', value: name }]),
    await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey, false, webcrypto),
  ]);
}

/** Makes a certificate for the owner of `key`, signed with `authorityKey`. */
async function certify(
  names: { readonly subject: x509.JsonName; readonly issuer: x509.JsonName | x509.Name },
  key: string,
  authorityKey: string,
  { from, until }: Validity,
  extensions: readonly x509.Extension[],
): Promise<string> {
  const owner = createPublicKey(key);
  const publicKey = owner.export({ format: 'der', type: 'spki' });
  const certificate = await x509.X509CertificateGenerator.create(
    {
      ...names,
      publicKey,
      signingKey: createPrivateKey(authorityKey).toCryptoKey(SIGNATURE, false, ['sign']),
      signingAlgorithm: SIGNATURE,
      serialNumber: randomBytes(16).toString('hex'),
      notBefore: new Date(from),
      notAfter: new Date(until),
      extensions: [
        ...extensions,
        await x509.SubjectKeyIdentifierExtension.create(publicKey, false, webcrypto),
      ],
    },
    webcrypto,
  );
  const pem = `${certificate.toString('pem').trimEnd()}\n`;
  // Check the library's output with Node's own parser.
  if (!new X509Certificate(pem).publicKey.equals(owner)) {
    throw new Error('the new certificate does not match its key');
  }
  return pem;
}
