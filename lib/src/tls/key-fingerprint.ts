// Identifies a machine by its key, which stays the same when its certificate is renewed.
import { hash, type X509Certificate } from 'node:crypto';

/** Returns the SHA-256 of the public key in a certificate, in hexadecimal. */
export function keyFingerprint({ publicKey }: X509Certificate): string {
  return hash('sha256', publicKey.export({ format: 'der', type: 'spki' }));
}
