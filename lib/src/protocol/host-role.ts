// What koi-runner tells every user of its host: whether the host is master. `koi-admin is-master` reads it.
import * as v from 'valibot';

const HostRole = v.object({
  /** Empty for the services in no group. */
  group: v.string(),
  /** Whether the host holds the lease, and has promoted the services. */
  isMaster: v.boolean(),
  hasServices: v.boolean(),
});

export type HostRole = v.InferOutput<typeof HostRole>;

/**
 * Returns the path of the socket on which koi-runner reports to any user whether the host is master. The socket is next
 * to the state directory, which only koi-runner's user may enter.
 */
export function roleSocketOf(stateDirectory: string): string {
  return `${stateDirectory}.role`;
}

/**
 * Parses the JSON from koi-runner's role socket: whether this host is master, for each group. Throws if it is invalid.
 */
export function parseRoles(text: string): readonly HostRole[] {
  return v.parse(v.array(HostRole), JSON.parse(text));
}
