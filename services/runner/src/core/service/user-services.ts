// Tells a user's services from those of koi's own agents, and which of them a database may need (S1, F5, F8).
import { NEVER } from '@koi/lib/base/time';
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { Service } from './service.ts';

/**
 * Whether the database with this definition may depend on `other`, such as a mount: a service with a lower priority
 * whose scripts koi does not know. An optional service does not count, since the database would run without it (F2).
 */
export function mayNeed({ priority = 0 }: Service['definition'], other: Service): boolean {
  return (
    hasUserScripts(other) && !other.isOptional && (other.definition.priority ?? NEVER) < priority
  );
}

/** Whether a service has a user's scripts, so that koi does not know what they do. */
export function hasUserScripts({ definition: { inSuspension } }: Service): boolean {
  return inSuspension === undefined || inSuspension === 'replaced';
}

/** K2: whether a service is neither one with data, nor one of koi's addresses and proxies. */
export function isApplication(service: Service): boolean {
  return hasUserScripts(service) && !service.hasData;
}

/** Whether a service has the agent `files`: only that has data, and needs no work after a lost lease. */
export function hasFiles({ definition, hasData }: Service): boolean {
  return definition.inSuspension === 'needless' && hasData;
}

/** Whether a service is Redis. A lost lease demotes a DRBD volume too, but its writes usually wait for the standby. */
export function isRedis({ name, definition }: Service, inSync: readonly InSyncSet[]): boolean {
  const commits = inSync.find(({ service }) => service === name)?.commits;
  return definition.inSuspension === 'demoted' && commits !== 'available';
}
