// The health checks of load balancers: which path asks which question about which host.
import type { RunnerState } from '@koi/lib/protocol/report';
import type { HttpQuery } from '@koi/lib/server/http-server';
import type { PublicRole } from '../../core/choice/public-role.ts';

/** The role and state of a host's runner, as this elector knows them. */
export interface HostStanding {
  readonly role: PublicRole;
  readonly state: RunnerState;
  /** How many bytes of the master's data it has not replayed. Undefined: not known. */
  readonly lag: number | undefined;
  /** Whether an in-sync set of its group lacks it. */
  readonly isOutOfSync?: boolean;
}

interface Question {
  readonly path: RegExp;
  readonly holds: (host: HostStanding) => boolean;
  /** Query parameters that Patroni evaluates on this path. It ignores all others. */
  readonly heeds?: RegExp;
}

export type HealthQuestion = NonNullable<ReturnType<typeof readHealthPath>>;

/** The units of sizes, as in PostgreSQL's settings, and so in Patroni. */
const UNITS = ['B', 'kB', 'MB', 'GB', 'TB'];

const TAGS = /^tag_/;
const TAGS_AND_LAG = /^(?:tag_|lag$|replication_state$)/;

/**
 * The health checks of load balancers, with the same paths as Patroni's API: a configuration written for Patroni only
 * needs another port.
 */
const QUESTIONS: readonly Question[] = [
  { path: /^(primary|read-write|leader|master|)$/, holds: ({ role }) => role === 'master' },
  {
    // A standby in sync counts as asynchronous, too.
    path: /^(sync|synchronous|quorum)$/,
    holds: ({ role, isOutOfSync }) => role === 'backup' && !isOutOfSync,
    heeds: TAGS_AND_LAG,
  },
  {
    path: /^(replica|async|asynchronous)$/,
    holds: ({ role }) => role === 'backup' || role === 'read-replica',
    heeds: TAGS_AND_LAG,
  },
  // Only koi has this path.
  { path: /^read-replica$/, holds: ({ role }) => role === 'read-replica', heeds: TAGS_AND_LAG },
  {
    path: /^read-only-(sync|synchronous|quorum)$/,
    holds: ({ role, isOutOfSync }) => role === 'master' || (role === 'backup' && !isOutOfSync),
    heeds: TAGS_AND_LAG,
  },
  { path: /^(read-only|readiness)$/, holds: ({ role }) => role !== 'none', heeds: TAGS_AND_LAG },
  {
    // The host's services run, in any role.
    path: /^health$/,
    holds: ({ state }) => ['live', 'standby', 'master'].includes(state),
    heeds: TAGS,
  },
  { path: /^liveness$/, holds: ({ state }) => state !== 'disconnected' },
];

/**
 * Parses the path of a load balancer's health check, such as `/primary`. Returns the host and group that it asks about,
 * with the tests that the host must pass, or undefined for an unknown path. The prefixes `/groups/NAME` and then
 * `/hosts/NAME` select them. The defaults are `self`, and '' for the services in no group.
 */
export function readHealthPath(path: string, self: string) {
  const asked = /^(?:\/groups\/([^/]+))?(?:\/hosts\/([^/]+))?(?:\/([a-z-]*))?$/.exec(path);
  const [, group = '', host = self, name = ''] = asked ?? [];
  const question = QUESTIONS.find((one) => asked !== null && one.path.test(name));
  if (question === undefined) return undefined;
  const { holds, heeds } = question;
  return {
    group,
    host,
    holds,
    /** Why the host does not meet what the query asks for. Undefined if it does. */
    objection: (standing: HostStanding, parameters: HttpQuery['parameters']) =>
      parameters
        .filter(([name]) => heeds?.test(name) && (standing.role !== 'master' || TAGS.test(name)))
        .map(([name, value]) =>
          name === 'lag' ? objectionToLag(standing, value) : `koi does not know ${name}`,
        )
        .find(Boolean),
  };
}

/**
 * Returns why a host does not meet the parameter `lag`, or undefined if it does. A load balancer that asks for a
 * maximum lag must not get a host whose lag is unknown.
 */
function objectionToLag({ lag }: HostStanding, limit: string): string | undefined {
  const [, number, unit = 'B'] = /^(\d+(?:\.\d+)?) ?(B|kB|MB|GB|TB)?$/.exec(limit) ?? [];
  if (number === undefined) return 'lag must be a number of bytes, or a size like 16MB';
  if (lag === undefined) return 'the master has not reported the lag of this host recently';
  const most = Number(number) * 1024 ** UNITS.indexOf(unit);
  return lag > most ? `its lag is ${lag} bytes` : undefined;
}
