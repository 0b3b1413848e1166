// Collects the expiry dates of certificates, for the warnings of `koi-admin get-cluster`: this elector's own,
// and those of connected hosts, and of the people who have connected.
import { formatIdentity, type Identity, isPerson, readIdentity } from '@koi/lib/base/identity';
import type { WallTime } from '@koi/lib/base/time';
import {
  describeDays,
  describeExpiry,
  noticeFor,
  renewalForPerson,
} from '@koi/lib/tls/certificate-expiry';
import type { TlsReload } from '@koi/lib/tls/tls-reload';

export type CertificateDates = ReturnType<typeof createCertificateDates>;

/**
 * Returns functions that look up when certificates expire, and warn of those that expire soon. `own`: this elector's
 * certificate, undefined without TLS. `shown`: the expiry of connected callers' certificates, by identity.
 */
export function createCertificateDates(
  own: Pick<TlsReload, 'current'> | undefined,
  shown: () => ReadonlyMap<string, WallTime>,
) {
  // People connect only for a moment. Without this memory, each of their calls would raise an alarm and end it again.
  const people = new Map<string, WallTime>();
  let material = own?.current;

  function all(): ReadonlyMap<string, WallTime> {
    if (own === undefined) return new Map();
    // After a replacement of the CA, their certificates no longer matter.
    if (material !== own.current) people.clear();
    material = own.current;
    const connected = shown();
    for (const [text, end] of connected) {
      const identity = readIdentity(text);
      if (identity && isPerson([identity]))
        people.set(text, Math.max(end, people.get(text) ?? end));
    }
    for (const [text, end] of people) if (end <= Date.now()) people.delete(text);
    const { identities, validTo } = own.current;
    const mine = identities.map((identity) => [formatIdentity(identity), validTo] as const);
    return new Map([...people, ...connected, ...mine]);
  }

  return {
    /** When the certificate for an identity expires. Undefined if it has not been seen. */
    expiryOf: (identity: Identity) => all().get(formatIdentity(identity)),
    /** Certificates and CAs that must be renewed soon, one sentence each. */
    warnings(): readonly string[] {
      if (own === undefined) return [];
      const now = Date.now();
      const authorities = own.current.authorities.flatMap((one) => describeExpiry(one, now) ?? []);
      // One certificate may contain several identities with the same name.
      const ends = new Map<string, WallTime>();
      for (const [identity, end] of all()) {
        const name = identity.split('/')[1] ?? identity;
        ends.set(name, Math.min(end, ends.get(name) ?? end));
      }
      const identities = [...all().keys()].flatMap((text) => readIdentity(text) ?? []);
      const isOfPerson = (name: string) => isPerson(identities.filter((one) => one.name === name));
      const soon = [...ends]
        .filter(([name, end]) => end - now <= noticeFor(isOfPerson(name)))
        .sort(([, one], [, other]) => one - other)
        .map(([name, end]) => {
          const fix = isOfPerson(name)
            ? renewalForPerson(name)
            : 'renew it with koi-setup renew-certificates';
          const day = new Date(end).toISOString().slice(0, 10);
          if (end <= now) return `the certificate of ${name} expired on ${day}: ${fix}`;
          return `the certificate of ${name} expires in ${describeDays(end - now)}, on ${day}: ${fix}`;
        });
      return [...authorities, ...soon];
    },
  };
}
