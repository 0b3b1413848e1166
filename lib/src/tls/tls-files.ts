// Reads a daemon's certificate, its key and the trusted CAs from PEM files, and checks that they belong together
// before any connection uses them.
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import { quoted } from '../base/escape-control-characters.ts';
import { type Identity, identitiesOf, identityUri } from '../base/identity.ts';
import type { WallTime } from '../base/time.ts';
import type { TlsFiles } from '../config/config.ts';

/** The only accepted version of TLS. */
export const TLS_VERSION = 'TLSv1.3';

/** The only accepted protocol inside TLS: HTTP/2. */
export const ALPN_PROTOCOLS = ['h2'];

/** The certificate files are unreadable or wrong. The message names the file and the remedy. */
export class TlsFileError extends Error {
  override name = 'TlsFileError';
}

/** A daemon's certificate and the CAs that it trusts. */
export interface TlsMaterial {
  readonly authorities: readonly X509Certificate[];
  readonly leaf: X509Certificate;
  /** The identities in the certificate that belong to this cluster. */
  readonly identities: readonly Identity[];
  /** For servers. It contains the private key. */
  readonly options: SecureContextOptions;
  /** For outgoing connections. */
  readonly context: SecureContext;
  readonly validTo: WallTime;
}

/**
 * Reads a certificate, its key and the trusted CAs, and checks that they belong together and to this cluster. Throws a
 * `TlsFileError` if not, or if the certificate lacks the `wanted` identity.
 */
export function readTlsMaterial(files: TlsFiles, cluster: string, wanted?: Identity): TlsMaterial {
  const [ca, cert, key] = [read(files.ca), read(files.certificate), read(files.key)];
  const authorities = certificatesIn(ca, files.ca);
  const stray = authorities.find((authority) => !authority.ca);
  if (stray !== undefined) {
    const name = commonName(stray.subject);
    throw new TlsFileError(`${files.ca} contains a certificate that is not a CA: ${name}`);
  }
  const [leaf] = certificatesIn(cert, files.certificate);
  if (leaf === undefined) throw new TlsFileError(`${files.certificate} contains no certificate`);
  checkKey(leaf, key, files);
  if (!signedByAny(leaf, authorities)) {
    throw new TlsFileError(
      `${files.certificate} is signed by "${commonName(leaf.issuer)}", ` +
        `but ${files.ca} does not contain that CA: copy all files from the same bundle`,
    );
  }
  const { identities, strangers } = identitiesOf(leaf, cluster);
  if (identities.length === 0) {
    const names = strangers.map((one) => quoted(one)).join(', ') || 'no cluster';
    throw new TlsFileError(
      `${files.certificate} is for ${names}, but the configuration is for "${cluster}": copy this cluster's bundle`,
    );
  }
  if (
    wanted &&
    !identities.some(({ role, name }) => role === wanted.role && name === wanted.name)
  ) {
    const carried = identities.map((one) => identityUri(cluster, one)).join(', ');
    throw new TlsFileError(
      `${files.certificate} is for ${carried}, but ${identityUri(cluster, wanted)} is needed here: ` +
        "copy this host's own bundle, or correct `name`",
    );
  }
  const options = { ca, cert, key, minVersion: TLS_VERSION } as const;
  const context = contextOf(options, files);
  return { authorities, leaf, identities, options, context, validTo: leaf.validToDate.getTime() };
}

/** Whether one of the CAs has signed a certificate. Dates are not checked. */
export function signedByAny(leaf: X509Certificate, authorities: readonly X509Certificate[]) {
  return authorities.some((ca) => leaf.checkIssued(ca) && leaf.verify(ca.publicKey));
}

/**
 * Creates the TLS context. Files that pass the checks above may still fail here: the key is too short, or a chain is
 * incomplete.
 */
function contextOf(options: SecureContextOptions, files: TlsFiles): SecureContext {
  try {
    return createSecureContext(options);
  } catch (error) {
    const why = error instanceof Error && 'reason' in error ? error.reason : error;
    throw new TlsFileError(
      `${files.certificate} and ${files.key} cannot be used: ${why}: copy both from the same bundle`,
      { cause: error },
    );
  }
}

function checkKey(leaf: X509Certificate, key: Buffer, files: TlsFiles): void {
  let matches: boolean;
  try {
    matches = leaf.checkPrivateKey(createPrivateKey(key));
  } catch (error) {
    // The parser's message might quote the file, so it is not shown.
    throw new TlsFileError(`${files.key} contains no private key in PEM format`, { cause: error });
  }
  if (matches) return;
  throw new TlsFileError(
    `${files.key} is not the key of ${files.certificate}: copy both from the same bundle`,
  );
}

function certificatesIn(pem: Buffer, file: string): readonly X509Certificate[] {
  const blocks = pem
    .toString('latin1')
    .match(/-----BEGIN CERTIFICATE-----[\s\S]*?-----END CERTIFICATE-----/g);
  if (blocks === null) throw new TlsFileError(`${file} contains no certificate in PEM format`);
  try {
    return blocks.map((block) => new X509Certificate(block));
  } catch (error) {
    throw new TlsFileError(`${file} contains a damaged certificate`, { cause: error });
  }
}

const UNREADABLE: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file: create it with `koi-setup pki`',
  EACCES: "this user does not have permission to read it: it must belong to the daemon's user",
};

/** Size of a file with certificates or a key. The daemons parse it on the thread that renews the lease. */
export const TLS_FILE_BYTES_MAX = 64 * 1024;

function read(file: string): Buffer {
  try {
    if (statSync(file).size <= TLS_FILE_BYTES_MAX) return readFileSync(file);
  } catch (error) {
    const code = String((error as NodeJS.ErrnoException).code);
    throw new TlsFileError(`${file} cannot be read: ${UNREADABLE[code] ?? code}`, { cause: error });
  }
  throw new TlsFileError(
    `${file} is larger than 64 KiB: it should contain only this cluster's certificates`,
  );
}

/** The common name in the subject or the issuer of a certificate. */
export function commonName(fields: string): string {
  return /(?:^|\n)CN=(.*)/.exec(fields)?.[1] ?? fields.replaceAll('\n', ', ');
}
