// Reads a server's certificate and the CAs that it trusts, for the comparison with the primary (T5).
import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { Certificates } from '../core/facts/server-certificates.ts';

export interface TlsFacts extends Certificates {
  /** When the certificate expires, in milliseconds by the wall clock. */
  readonly endsAt: number;
}

/**
 * Returns the certificates in a PEM file, or none if it is unreadable or invalid. The check configuration-starts
 * reports a file that the server cannot use.
 */
async function certificatesIn(file: string | undefined): Promise<readonly X509Certificate[]> {
  if (file === undefined) return [];
  try {
    const text = await readFile(file, 'latin1');
    const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
    return blocks.map((block) => new X509Certificate(block));
  } catch {
    return [];
  }
}

function oneLine(name: string | undefined): string {
  return (name ?? '').replaceAll('\n', ', ');
}

/**
 * Returns the names, issuer and expiry of the server certificate in `file`, and the client CAs in the file
 * `authorities`. The result's `certificate` is null if none can be read.
 */
export async function readTlsFiles(
  file: string | undefined,
  authorities: string | undefined,
): Promise<TlsFacts> {
  const chain = await certificatesIn(file);
  const [own] = chain;
  if (own === undefined || file === undefined)
    return { certificate: null, clientAuthorities: [], endsAt: Number.POSITIVE_INFINITY };
  const endsAt = own.validToDate.getTime();
  // Clients use the common name only if there is no other one.
  const names =
    own.subjectAltName?.matchAll(/(?:DNS|IP Address):([^,]+)/g) ??
    (own.subject ?? '').matchAll(/^CN=(.+)$/gm);
  return {
    endsAt,
    certificate: {
      file,
      isExpired: Date.now() > endsAt,
      authority: own.subject === own.issuer ? null : oneLine(chain.at(-1)?.issuer),
      names: [...names].map(([, name = '']) => name),
    },
    clientAuthorities: (await certificatesIn(authorities)).map(({ subject, publicKey }) => ({
      name: oneLine(subject),
      key: publicKey.export({ type: 'spki', format: 'der' }).toString('base64'),
    })),
  };
}
