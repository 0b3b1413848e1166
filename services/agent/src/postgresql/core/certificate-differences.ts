// How a standby's TLS files differ from those of the primary (T5). Each host may have a certificate of its own.
import { type Difference, shortened } from '../../core/rules/differences.ts';
import type { ProfilePair } from './server-profile.ts';

const NAME_MAX = 120;

function certificateDifference({ here, primary }: ProfilePair): Difference | undefined {
  const [own, wanted] = [here.certificate, primary.certificate];
  if (own === null || wanted === null) return undefined;
  const { name: host, address } = primary.host;
  const difference = (turnsAway: boolean, fault: string): Difference => ({
    name: 'ssl_cert_file',
    turnsAway,
    text: `the certificate ${own.file} ${fault}`,
    remedy: 'Replace it, and reload the server',
  });
  // If the primary's has expired or has signed itself, its clients hardly verify it.
  const isVerified = wanted.authority !== null && !wanted.isExpired;
  if (own.isExpired) return difference(isVerified, 'has expired');
  if (!isVerified) return undefined;
  if (own.authority !== wanted.authority) {
    const from = (authority: string | null) => shortened(authority ?? 'no CA', NAME_MAX);
    return difference(
      true,
      `was issued by ${from(own.authority)}, but the one on ${host} by ${from(wanted.authority)}`,
    );
  }
  const firstLabel = (name: string) => name.toLowerCase().split('.')[0];
  const ownNames = new Set(own.names.map((name) => name.toLowerCase()));
  const isCovered = (name: string) =>
    [name, name.replace(/^[^.]+/, '*')].some((one) => ownNames.has(one.toLowerCase()));
  const lacking = wanted.names.find(
    (name) => name !== address && firstLabel(name) !== firstLabel(host) && !isCovered(name),
  );
  if (lacking === undefined) return undefined;
  // With as many names here, it may be a name of that host alone. Otherwise it is that of the service.
  const isShared = own.names.length < wanted.names.length;
  return difference(
    isShared,
    `does not include the name ${shortened(lacking)}, unlike the one on ${host}`,
  );
}

function authorityDifference({ here, primary }: ProfilePair): Difference | undefined {
  const lacking = primary.clientAuthorities.find(
    ({ key }) => !here.clientAuthorities.some((one) => one.key === key),
  );
  if (lacking === undefined || here.certificate === null) return undefined;
  const checksClients = primary.access.loaded.some(
    ({ method, options }) =>
      method === 'cert' || options.some((option) => option.startsWith('clientcert=')),
  );
  return {
    name: 'ssl_ca_file',
    turnsAway: checksClients,
    text: `only ${primary.host.name} trusts client certificates from ${shortened(lacking.name, NAME_MAX)}`,
    remedy: "Add that CA to this host's ssl_ca_file, and reload the server",
  };
}

/**
 * Returns how this standby's TLS files fall short of the primary's: a certificate that has expired, has another CA or
 * lacks a name, and a missing CA for clients' certificates.
 */
export function certificateDifferences(pair: ProfilePair): readonly Difference[] {
  return [certificateDifference(pair), authorityDifference(pair)].filter(
    (one) => one !== undefined,
  );
}
