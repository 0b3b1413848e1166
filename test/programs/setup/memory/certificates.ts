// Real certificates for hosts in memory, because koi-setup reads them. Each is made once.
import {
  AUTHORITY_LIFETIME,
  certifyAuthority,
  issueCertificate,
  makeKey,
  validFor,
} from '../../../../services/setup/src/pki/certificate-maker.ts';

export const CLUSTER = 'koi';

const validity = validFor(AUTHORITY_LIFETIME, Date.now());

/** The real keys behind the texts that stand for them: the first one, one that nobody has, and later ones. */
const KEYS = Array.from({ length: 5 }, makeKey);

const ISSUED: { name: string; votes: boolean; authority: string; key: string; pem: string }[] = [];

/** The first CA, and those that replace it, in their order. */
export const AUTHORITIES = [
  await makeAuthority(),
  await makeAuthority(),
  await makeAuthority(),
] as const;

export const [AUTHORITY] = AUTHORITIES;

async function makeAuthority(): Promise<string> {
  const key = makeKey();
  const authority = await certifyAuthority(CLUSTER, key, validity);
  for (const name of 'abcde') {
    for (const votes of [true, false]) {
      const roles = votes ? (['elector', 'runner'] as const) : (['runner'] as const);
      for (const own of KEYS) {
        const request = { cluster: CLUSTER, name, roles, key: own, validity };
        const pem = await issueCertificate({ certificate: authority, key }, request);
        ISSUED.push({ name, votes, authority, key: own, pem });
      }
    }
  }
  return authority;
}

const BY_TEXT = new Map(ISSUED.map((one) => [one.pem, one]));

/** A key is only a text. It follows the certificate that it belongs to, where parsers ignore it. */
export function certificateFor(
  name: string,
  votes: boolean,
  ownKey: string,
  authority = AUTHORITY,
): string {
  const [, count] = /^key (\d+)$/.exec(ownKey) ?? [];
  const key =
    KEYS[count ? 2 + (Number(count) % (KEYS.length - 2)) : Number(ownKey !== 'first key')];
  const issued = ISSUED.find(
    (one) =>
      one.name === name && one.votes === votes && one.authority === authority && one.key === key,
  );
  return `${issued?.pem}${ownKey}`;
}

export function keyOf(certificate: string): string {
  return certificate.slice(certificate.lastIndexOf('\n') + 1);
}

function contentOf(certificate: string) {
  return BY_TEXT.get(certificate.slice(0, certificate.lastIndexOf('\n') + 1));
}

export function letsVote(name: string, certificate: string): boolean {
  const content = contentOf(certificate);
  return content?.name === name && content.votes;
}

/** The CA that has signed a certificate. */
export function signerOf(certificate: string): string {
  return contentOf(certificate)?.authority ?? 'no CA';
}

/** The CAs in a file, the newest first. */
export function authoritiesOf(file: string): readonly string[] {
  return AUTHORITIES.filter((one) => file.includes(one)).toReversed();
}
