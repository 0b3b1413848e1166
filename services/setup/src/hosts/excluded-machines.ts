// P14: finds out whether the cluster refuses a host, or the machine that answers under its name.
import { X509Certificate } from 'node:crypto';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { isExcluded } from '@koi/lib/protocol/exclusion';
import { keyFingerprint } from '@koi/lib/tls/key-fingerprint';
import { certificatesIn, type Facts } from './host-facts.ts';

/** Returns the fingerprints of the keys in a file of certificates. */
export function keysIn(pem: string): readonly string[] {
  return certificatesIn(pem).map((bytes) => keyFingerprint(new X509Certificate(bytes)));
}

/** Whether the cluster refuses this name, because the host was removed. */
export function isRemoved(cluster: Cluster | undefined, name: string): boolean {
  return isExcluded(cluster?.exclusions ?? [], name);
}

/** Returns the key of a machine if the cluster refuses it, otherwise undefined. */
export function excludedKey(
  cluster: Cluster | undefined,
  { name, facts }: { readonly name: string; readonly facts: Facts },
): string | undefined {
  const exclusions = cluster?.exclusions ?? [];
  if (!exclusions.some(({ host }) => host === name)) return undefined;
  return keysIn(facts.certificate).find((key) => isExcluded(exclusions, name, key));
}
