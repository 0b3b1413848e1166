// Describes the end of a certificate, from 90 days before it.
import type { X509Certificate } from 'node:crypto';
import type { Duration, WallTime } from '../base/time.ts';

export const DAY: Duration = 86_400_000;

/** How long before its end a certificate is warned about. */
const NOTICE: Duration = 90 * DAY;

/** The same for an administrator or a reader, whose certificate lasts only a year by default. */
const PERSON_NOTICE: Duration = 30 * DAY;

/** Returns how long before its end the certificate of a person or of a host is warned about. */
export function noticeFor(isPerson: boolean): Duration {
  return isPerson ? PERSON_NOTICE : NOTICE;
}

/** Returns the remedy for a certificate of an administrator or a reader that expires. */
export function renewalForPerson(name: string): string {
  return (
    `run \`koi-setup pki bundle ${name} --tls-only --to ${name}.tar\` on a host that has the CA, ` +
    'and unpack that archive over the old files'
  );
}

type Dated = Pick<X509Certificate, 'subject' | 'validToDate' | 'validFromDate' | 'ca'>;

/** Returns a warning if a certificate is not valid yet, has expired, or expires within 90 days. Otherwise undefined. */
export function describeExpiry(certificate: Dated, now: WallTime): string | undefined {
  const from = certificate.validFromDate.getTime();
  const to = certificate.validToDate.getTime();
  const subject = certificate.subject.replaceAll('\n', ', ');
  const what = certificate.ca
    ? `the CA certificate (${subject})`
    : `this host's certificate (${subject})`;
  const fix = 'koi-setup renew-certificates';
  if (now < from) {
    return (
      `${what} is not valid before ${describeMoment(from)}, ` +
      "so other hosts will refuse it: check this host's clock"
    );
  }
  if (now >= to) {
    return `${what} expired on ${describeMoment(to)}, so new connections will be refused: renew it (${fix})`;
  }
  if (to - now > NOTICE) return undefined;
  return `${what} expires in ${describeDays(to - now)}, on ${describeMoment(to)}: renew it (${fix})`;
}

/** Formats a remaining time in whole days, or in hours or minutes if it is short: "12 days", "5 hours". */
export function describeDays(left: Duration): string {
  const days = Math.floor(left / DAY);
  if (days >= 2) return `${days} days`;
  const hours = Math.floor(left / 3_600_000);
  return hours >= 2 ? `${hours} hours` : `${Math.max(1, Math.floor(left / 60_000))} minutes`;
}

/** Formats a time as ISO 8601 in UTC: "2026-12-19T18:00:00Z". */
export function describeMoment(at: WallTime | Date): string {
  return new Date(at).toISOString().replace('.000', '');
}
