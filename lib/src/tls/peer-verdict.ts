// Checks the certificate of the other side of a TLS connection. If it is refused, the reason is a sentence, where TLS
// itself has only a code. Both sides use the same sentences.
import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { quoted } from '../base/escape-control-characters.ts';
import { formatIdentity, type Identity, identitiesOf, isPerson } from '../base/identity.ts';
import type { WallTime } from '../base/time.ts';
import { describeMoment, renewalForPerson } from './certificate-expiry.ts';
import { commonName } from './tls-files.ts';

/** A peer with a valid certificate of the cluster. */
export interface ProvenPeer {
  readonly identities: readonly Identity[];
  readonly certificate: X509Certificate;
  readonly expires: WallTime;
}

/** The expected peer. Without a name, any peer of that role is accepted. */
export interface Expected {
  readonly role: Identity['role'];
  readonly name?: string | undefined;
}

/**
 * Checks the certificate of a TLS connection's other side. Returns the proven peer, or a sentence with the reason for
 * refusing it. Without `expected`, any member of the cluster is accepted.
 */
export function judgePeer(
  socket: TLSSocket,
  cluster: string,
  expected?: Expected,
): ProvenPeer | string {
  const { raw } = socket.getPeerCertificate();
  if (raw === undefined) {
    return `it presented no certificate: give it a certificate for cluster "${cluster}" (koi-setup pki)`;
  }
  const certificate = new X509Certificate(raw);
  if (!socket.authorized)
    return describeCode(String(socket.authorizationError), certificate, cluster);
  // A resumed session is not verified again, and its certificate may have expired since.
  if (certificate.validToDate.getTime() < Date.now()) {
    return describeCode('CERT_HAS_EXPIRED', certificate, cluster);
  }
  const { identities, strangers } = identitiesOf(certificate, cluster);
  if (identities.length === 0) {
    const others = strangers.map((one) => quoted(one)).join(', ');
    return others === ''
      ? `its certificate names no elector, runner or admin of cluster "${cluster}"`
      : `its certificate is for cluster ${others}, not for "${cluster}"`;
  }
  const fits = ({ role, name }: Identity) =>
    role === expected?.role && name === (expected.name ?? name);
  if (expected !== undefined && !identities.some(fits)) {
    const carried = identities.map(formatIdentity).join(', ');
    const wanted = `${expected.role}/${expected.name ?? '…'}`;
    return `its certificate is for ${carried}, not for ${wanted}: check whether this address belongs to another host`;
  }
  return { identities, certificate, expires: certificate.validToDate.getTime() };
}

/** Explains an OpenSSL verification code for people, with the remedy. */
function describeCode(code: string, certificate: X509Certificate, cluster: string): string {
  const issuer = quoted(commonName(certificate.issuer));
  const { validToDate, validFromDate } = certificate;
  // TLS has the same code for an expired CA.
  if (code === 'CERT_HAS_EXPIRED' && validToDate.getTime() > Date.now()) {
    return `the CA that signed its certificate, ${issuer}, has expired: renew it (koi-setup renew-certificates)`;
  }
  if (code === 'CERT_HAS_EXPIRED') {
    const { identities } = identitiesOf(certificate, cluster);
    const renewal = isPerson(identities)
      ? renewalForPerson(identities[0]?.name ?? '')
      : 'renew it (koi-setup renew-certificates)';
    const remedy = `${renewal}, or correct the clock if it is wrong`;
    return `its certificate expired on ${describeMoment(validToDate)}: ${remedy}`;
  }
  if (code === 'CERT_NOT_YET_VALID') {
    const from = describeMoment(validFromDate);
    return `its certificate is not valid before ${from}: check the clocks of both hosts`;
  }
  const what = KNOWN_CHAIN_CODES.has(code)
    ? `its certificate is signed by ${issuer}, a CA that is not trusted here`
    : `its certificate, signed by ${issuer}, is not accepted (${code})`;
  return `${what}: both hosts need certificate bundles from the same cluster`;
}

const KNOWN_CHAIN_CODES: ReadonlySet<string> = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'CERT_SIGNATURE_FAILURE',
]);

/** Explains a failed TLS handshake for people, on the client's side. */
export function describeDialError(error: Error): string {
  const code = 'code' in error ? String(error.code) : '';
  if (PLAINTEXT_CODES.has(code)) {
    return 'it does not use TLS: it has no `tls` in its configuration, or is not an elector';
  }
  if (code === 'ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION' || code === 'ERR_SSL_UNSUPPORTED_PROTOCOL') {
    return 'it does not support TLS 1.3';
  }
  if (code === 'ECONNRESET') {
    return 'it closed the connection during the handshake: see its log (it may have reached a limit on connections)';
  }
  return error.message;
}

/** Explains a failed TLS handshake for people, on the server's side, as a clause about the caller. */
export function describeCallerError(error: Error): string {
  const code = 'code' in error ? String(error.code) : '';
  if (code === 'ERR_SSL_UNSUPPORTED_PROTOCOL' || code === 'ERR_SSL_WRONG_VERSION_NUMBER') {
    return 'it does not support TLS 1.3';
  }
  if (code === 'ERR_TLS_HANDSHAKE_TIMEOUT') return 'it did not finish its handshake in time';
  if (code === 'ECONNRESET')
    return 'it disconnected during the handshake: it might not trust this certificate';
  if (/ALERT_(UNKNOWN_CA|BAD_CERTIFICATE|CERTIFICATE)/.test(code)) {
    return `it does not accept this certificate (${code}): both hosts need certificate bundles from the same cluster`;
  }
  return `its handshake failed (${code === '' ? error.message : code})`;
}

const PLAINTEXT_CODES: ReadonlySet<string> = new Set([
  'ERR_SSL_WRONG_VERSION_NUMBER',
  'ERR_SSL_PACKET_LENGTH_TOO_LONG',
  'ERR_SSL_HTTP_REQUEST',
  'ERR_SSL_UNKNOWN_PROTOCOL',
  'ERR_SSL_RECORD_LAYER_FAILURE',
]);
