// Real certificates for hosts in memory, because koi-setup reads them. Each is made once.
import {
  AUTHORITY_LIFETIME,
  certifyAuthority,
  issueCertificate,
  makeKey,
  validFor,
} from '../../../../services/setup/src/pki/certificate-maker.ts';

export const CLUSTER = 'koi';

const key = makeKey();
const validity = validFor(AUTHORITY_LIFETIME, Date.now());

export const AUTHORITY = await certifyAuthority(CLUSTER, key, validity);

const OF_VOTERS = await issueAll(['elector', 'runner']);
const OF_OTHERS = await issueAll(['runner']);

async function issueAll(roles: readonly ('elector' | 'runner')[]) {
  const issued = new Map<string, string>();
  for (const name of 'abcde') {
    const request = { cluster: CLUSTER, name, roles, key, validity };
    issued.set(name, await issueCertificate({ certificate: AUTHORITY, key }, request));
  }
  return issued;
}

/** A key is only a text. It follows the certificate that it belongs to, where parsers ignore it. */
export function certificateFor(name: string, votes: boolean, ownKey: string): string {
  return `${(votes ? OF_VOTERS : OF_OTHERS).get(name)}${ownKey}`;
}

export function keyOf(certificate: string): string {
  return certificate.slice(certificate.lastIndexOf('\n') + 1);
}

export function letsVote(name: string, certificate: string): boolean {
  return certificate === certificateFor(name, true, keyOf(certificate));
}
