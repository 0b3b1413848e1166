// Finds a `first-host` that names no host. It matters only until the cluster has had a primary.
import { type Check, checkOf } from '../facts/check.ts';
import type { Invocation } from '../facts/invocation.ts';

/**
 * Returns a message if `first-host` names no host. Undefined if the name is right, no longer matters, or the hosts are
 * not known yet.
 */
function faultOfFirstHost({ value, firstHost, host, members }: Invocation): string | undefined {
  if (value !== '' || firstHost === '' || members.length === 0) return undefined;
  const names = [...new Set([host, ...members.map(({ name }) => name)])].sort();
  if (names.includes(firstHost)) return undefined;
  const cause = `first-host is ${firstHost}, but the hosts are ${names.join(', ')}`;
  return `${cause}: correct the name in the service file, or start koi-runner on that host`;
}

/**
 * Returns one failed check if the setting `first-host` names an unknown host and there has been no primary yet;
 * otherwise none.
 */
export function firstHostChecks(invocation: Invocation, triedAt: number): readonly Check[] {
  const fault = faultOfFirstHost(invocation);
  return fault === undefined ? [] : [checkOf('first-host', 'failed', fault, triedAt)];
}

/**
 * Returns why a host without koi's mark may not become the first primary. Undefined if it is `first-host`, or the
 * cluster has had a primary.
 */
export function whyNotFirst(invocation: Invocation): string | undefined {
  const { value, firstHost, host } = invocation;
  if (value !== '' || host === firstHost) return undefined;
  return (
    faultOfFirstHost(invocation) ??
    `first-host is ${firstHost}, so that host must become master first`
  );
}

/**
 * Returns advice to name this host as `first-host` if its existing data are the ones to keep. Undefined if it is
 * `first-host` already, or the cluster has had a primary.
 */
export function adviceForOwnData({ value, firstHost, host }: Invocation): string | undefined {
  if (value !== '' || host === firstHost) return undefined;
  return `first-host is ${firstHost}. To keep this host's data instead, set first-host: ${host}`;
}
