// `koi-setup pki show`: lists the CA and all certificates, with their expiry dates.
import { existsSync } from 'node:fs';
import { formatIdentity } from '@koi/lib/base/identity';
import type { WallTime } from '@koi/lib/base/time';
import { isWide, printAnswer } from '@koi/lib/terminal/answer';
import { line, type Page, type Row, type Span, span, tree } from '@koi/lib/terminal/page';
import { DAY, describeDays, NOTICE } from '@koi/lib/tls/certificate-expiry';
import {
  authorityOf,
  type CertifiedNode,
  expiryDateOf,
  type Pki,
  readPki,
  type StoredCertificate,
} from '../pki/pki-directory.ts';
import { pkiRun } from '../pki/pki-session.ts';

/** Runs `koi-setup pki show`: prints the CAs and all certificates, with their expiry dates. */
export const run = pkiRun(async ({ directory }, _args, _options, session) => {
  const pki = readPki(directory);
  const now = session.terminal.wall();
  printAnswer(session, describePki(pki, now), pkiPage(pki, now, isWide(session)));
});

/** The JSON output. */
function describePki({ cluster, directory, authorities, nodes }: Pki, now: WallTime): object {
  return {
    cluster,
    directory,
    authorities: authorities.map((one) => ({ subject: one.x509.subject, ...described(one, now) })),
    certificates: nodes.map((node) => ({
      name: node.name,
      identities: node.identities.map(formatIdentity),
      ...described(node, now),
      authority: authorityOf(node, authorities)?.x509.fingerprint256 ?? null,
    })),
  };
}

function described({ x509, keyFile }: StoredCertificate, now: WallTime): object {
  return {
    serial: x509.serialNumber,
    fingerprint: x509.fingerprint256,
    notBefore: x509.validFromDate.toISOString(),
    notAfter: x509.validToDate.toISOString(),
    daysLeft: Math.floor((x509.validToDate.getTime() - now) / DAY),
    keyPresent: existsSync(keyFile),
  };
}

function pkiPage({ cluster, authorities, nodes }: Pki, now: WallTime, wide: boolean): Page {
  const row = (certificate: StoredCertificate, names: string[], notes: Page = []): Row => {
    const { x509, keyFile } = certificate;
    const fingerprint = wide ? x509.fingerprint256 : `${x509.fingerprint256.slice(0, 23)}…`;
    return {
      cells: [...names, expiry(certificate, now), span(fingerprint, 'quiet')],
      below: [...notes, !existsSync(keyFile) && span(`its key is missing: ${keyFile}`, 'warning')],
    };
  };
  const nodeRow = (node: CertifiedNode) => {
    const by = authorityOf(node, authorities);
    const note =
      by === undefined
        ? span('signed by a CA that is no longer trusted', 'bad')
        : by !== authorities[0] && span('signed by the old CA', 'warning');
    return row(node, [node.name, node.identities.map(({ role }) => role).join(', ')], [note]);
  };
  return [
    line('cluster ', span(cluster, 'heading')),
    authorities.length > 1 ? 'CAs (the newest one signs new certificates)' : 'CA',
    tree(authorities.map((one) => row(one, [one.x509.subject.replace(/^CN=/, '')]))),
    nodes.length > 0 && 'certificates',
    tree(nodes.map(nodeRow)),
  ];
}

/** The expiry date, in colour if the certificate should be renewed. */
function expiry(certificate: StoredCertificate, now: WallTime): Span {
  const left = certificate.x509.validToDate.getTime() - now;
  if (left <= 0) return span(`expired on ${expiryDateOf(certificate)}: renew it`, 'bad');
  const soon = left <= NOTICE;
  const text = `valid until ${expiryDateOf(certificate)} (${describeDays(left)}${soon ? ': renew it' : ''})`;
  return span(text, soon ? 'warning' : 'plain');
}
