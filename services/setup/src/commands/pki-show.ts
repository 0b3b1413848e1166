// `koi-setup pki show`: lists the CA and all certificates, with their expiry dates.
import { existsSync } from 'node:fs';
import { formatIdentity, isPerson } from '@koi/lib/base/identity';
import type { WallTime } from '@koi/lib/base/time';
import { isWide, printAnswer } from '@koi/lib/terminal/answer';
import { line, type Page, type Row, type Span, span, tree } from '@koi/lib/terminal/page';
import { DAY, describeDays, noticeFor } from '@koi/lib/tls/certificate-expiry';
import {
  type Authority,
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
    authorities: authorities.map((one) => ({
      subject: one.x509.subject,
      ...described(one, now),
      keyPresent: existsSync(one.keyFile),
    })),
    certificates: nodes.map((node) => ({
      name: node.name,
      identities: node.identities.map(formatIdentity),
      ...described(node, now),
      keyPresent: false,
      authority: authorityOf(node, authorities)?.x509.fingerprint256 ?? null,
    })),
  };
}

function described({ x509 }: StoredCertificate, now: WallTime): object {
  return {
    serial: x509.serialNumber,
    fingerprint: x509.fingerprint256,
    notBefore: x509.validFromDate.toISOString(),
    notAfter: x509.validToDate.toISOString(),
    daysLeft: Math.floor((x509.validToDate.getTime() - now) / DAY),
  };
}

function pkiPage({ cluster, authorities, nodes }: Pki, now: WallTime, wide: boolean): Page {
  const row = (certificate: Authority | CertifiedNode, names: string[], below: Page): Row => {
    const { x509 } = certificate;
    const fingerprint = wide ? x509.fingerprint256 : `${x509.fingerprint256.slice(0, 23)}…`;
    return {
      cells: [...names, expiry(certificate, now), span(fingerprint, 'quiet')],
      below,
    };
  };
  const authorityRow = (one: Authority) =>
    row(
      one,
      [one.x509.subject.replace(/^CN=/, '')],
      [!existsSync(one.keyFile) && span(`its key is missing: ${one.keyFile}`, 'warning')],
    );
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
    tree(authorities.map(authorityRow)),
    nodes.length > 0 && 'certificates',
    tree(nodes.map(nodeRow)),
  ];
}

/** The expiry date, in colour if the certificate should be renewed. */
function expiry(certificate: Authority | CertifiedNode, now: WallTime): Span {
  const left = certificate.x509.validToDate.getTime() - now;
  if (left <= 0) return span(`expired on ${expiryDateOf(certificate)}: renew it`, 'bad');
  const soon = left <= noticeFor('identities' in certificate && isPerson(certificate.identities));
  const text = `valid until ${expiryDateOf(certificate)} (${describeDays(left)}${soon ? ': renew it' : ''})`;
  return span(text, soon ? 'warning' : 'plain');
}
