// P14: the hosts and machines that the cluster refuses, because they were removed or replaced.

/** A host that is refused, or one machine that has had its name. */
export interface Exclusion {
  readonly host: string;
  /** The fingerprint of the machine's public key. Empty: the exclusion is for every machine of that name. */
  readonly key: string;
}

/** How many exclusions a charter may have. A removed host needs two. */
export const EXCLUSIONS_MAX = 500;

/** The form of a key's fingerprint: a SHA-256 in hexadecimal. */
export const FINGERPRINT_PATTERN = /^[0-9a-f]{64}$/;

/** Whether the list excludes the machine with this key or, without a key, the host's name. */
export function isExcluded(exclusions: readonly Exclusion[], host: string, key = ''): boolean {
  return exclusions.some((one) => one.host === host && one.key === key);
}
