// Asks running daemons which certificates they use and accept.
import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { Health } from '@koi/gen/grpc/health/v1/health_pb';
import { LocalService } from '@koi/gen/koi/local/v1/local_service_pb';
import { asError, messageOf } from '@koi/lib/base/caught-error';
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Duration, WallTime } from '@koi/lib/base/time';
import type { ElectorEntry } from '@koi/lib/config/config';
import { Connection, SilentServer } from '@koi/lib/rpc/client-connection';
import { koiReason } from '@koi/lib/rpc/errors';
import { DAY } from '@koi/lib/tls/certificate-expiry';
import { TLS_VERSION, type TlsMaterial } from '@koi/lib/tls/tls-files';
import { replacedAuthorities } from '../pki/ca-replacement.ts';
import { issueCertificate, makeKey, validFor } from '../pki/certificate-maker.ts';
import { type Authority, type Pki, readKeyFile } from '../pki/pki-directory.ts';

const ANSWERS_WITHIN: Duration = 5_000;

/** The name in the certificates of the trials. The electors' logs show it. */
const VISITOR = 'replace-ca';

/** `outdated`: it has a release that does not report its certificates. */
type Loading = 'current' | 'previous' | 'outdated' | 'silent' | 'stopped';

/** SHA-256 fingerprints. Without `certificate`, any will do. */
interface Wanted {
  readonly authorities: readonly string[];
  readonly certificate: string | undefined;
}

/** Asks the daemon at a socket whether it uses these certificates. */
export async function loadingOf(socket: string, wanted: Wanted): Promise<Loading> {
  const connection = await Connection.dial(`unix:${socket}`, { within: ANSWERS_WITHIN }).catch(
    asError,
  );
  if (connection instanceof Error) return connection instanceof SilentServer ? 'silent' : 'stopped';
  try {
    const signal = AbortSignal.timeout(ANSWERS_WITHIN);
    const local = await connection.client(LocalService).getLocal({}, { signal }).catch(asError);
    if (local instanceof Error) return 'silent';
    if (local.certificateFingerprint === '') return 'outdated';
    const isCurrent =
      local.certificateFingerprint === (wanted.certificate ?? local.certificateFingerprint) &&
      deepEqual(local.authorityFingerprints, wanted.authorities);
    return isCurrent ? 'current' : 'previous';
  } finally {
    connection.close();
  }
}

/**
 * Calls an elector with a certificate from the new CA, and with one from each replaced CA whose key is here. They
 * differ only in their CA, so that is the reason if the elector serves the first and rejects the others. Returns
 * undefined if it does, and otherwise what has happened instead.
 */
export async function whyNotLockedOut(
  pki: Pki,
  elector: Pick<ElectorEntry, 'name' | 'address'>,
  now: WallTime,
): Promise<string | undefined> {
  const subject = `the elector ${elector.name}`;
  const replaced = replacedAuthorities(pki).filter(({ keyFile }) => existsSync(keyFile));
  if (replaced.length === 0)
    return `${subject} cannot be tested, because the old CA's key is missing`;
  const control = await visit(pki, pki.authorities[0], elector, now);
  if (control !== undefined)
    return `${subject} cannot be tested, because a call with a new certificate fails: ${control.message}`;
  for (const signer of replaced) {
    const error = await visit(pki, signer, elector, now);
    if (error === undefined) return `${subject} still accepts a certificate from the old CA`;
    if (koiReason(error)?.reason !== 'PEER_UNAUTHENTICATED')
      return `${subject} has not answered a call with an old certificate: ${messageOf(error)}`;
  }
  return undefined;
}

/** Calls an elector as a reader, with a new certificate from `signer`. Returns the error, if any. */
async function visit(
  { cluster, authorities }: Pki,
  signer: Authority,
  { name, address }: Pick<ElectorEntry, 'name' | 'address'>,
  now: WallTime,
): Promise<Error | undefined> {
  const key = makeKey();
  const validity = validFor(DAY, now);
  const cert = await issueCertificate(
    { certificate: signer.pem, key: readKeyFile(signer.keyFile) },
    { cluster, name: VISITOR, roles: ['reader'], key, validity },
  );
  // The elector has to prove itself with a certificate from the new CA.
  const [{ pem: ca, x509 }] = authorities;
  const options = { ca, cert, key, minVersion: TLS_VERSION } as const;
  const material: TlsMaterial = {
    authorities: [x509],
    leaf: new X509Certificate(cert),
    identities: [{ role: 'reader', name: VISITOR }],
    options,
    context: createSecureContext(options),
    validTo: validity.until,
  };
  const tls = { cluster, material: () => material, expected: { role: 'elector', name } } as const;
  const connection = await Connection.dial(address, { tls, within: ANSWERS_WITHIN }).catch(asError);
  if (connection instanceof Error) return connection;
  try {
    const signal = AbortSignal.timeout(ANSWERS_WITHIN);
    return await connection
      .client(Health)
      .list({}, { signal })
      .then(() => undefined, asError);
  } finally {
    connection.close();
  }
}
