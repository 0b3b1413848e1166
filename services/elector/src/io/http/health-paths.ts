// The health checks of load balancers: which path asks which question about which host.
import type { RunnerState } from '@koi/lib/protocol/report';
import type { PublicRole } from '../../core/choice/public-role.ts';

/** The role and state of a host's runner, as this elector knows them. */
export interface HostStanding {
  readonly role: PublicRole;
  readonly state: RunnerState;
}

interface Question {
  readonly path: RegExp;
  readonly holds: (host: HostStanding) => boolean;
  /** Query parameters that Patroni evaluates on this path. It ignores all others. */
  readonly heeds?: RegExp;
}

export type HealthQuestion = NonNullable<ReturnType<typeof readHealthPath>>;

const TAGS = /^tag_/;
const TAGS_AND_LAG = /^(?:tag_|lag$|replication_state$)/;

/**
 * The health checks of load balancers, with the same paths as Patroni's API: a configuration written for Patroni only
 * needs another port.
 */
const QUESTIONS: readonly Question[] = [
  { path: /^(primary|read-write|leader|master|)$/, holds: ({ role }) => role === 'master' },
  {
    // koi does not know how a service replicates, so every standby that could take over counts as synchronous and
    // as asynchronous.
    path: /^(replica|sync|synchronous|quorum|async|asynchronous)$/,
    holds: ({ role }) => role === 'backup',
    heeds: TAGS_AND_LAG,
  },
  {
    path: /^(read-only(-sync|-synchronous|-quorum)?|readiness)$/,
    holds: ({ role }) => role !== 'none',
    heeds: TAGS_AND_LAG,
  },
  {
    // The host's services run, in any role.
    path: /^health$/,
    holds: ({ state }) => ['live', 'standby', 'master'].includes(state),
    heeds: TAGS,
  },
  { path: /^liveness$/, holds: ({ state }) => state !== 'disconnected' },
];

/**
 * Returns the question that a path asks, with its host and service group ('' for services in no group). A prefix
 * selects them: `/groups/NAME`, then `/hosts/NAME`.
 * Undefined if there is no such path.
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
    /** Whether the query asks for something that koi does not know: a tag, or the replication lag. */
    asksMore: ({ role }: HostStanding, parameters: readonly string[]) =>
      parameters.some((one) => heeds?.test(one) && (role !== 'master' || TAGS.test(one))),
  };
}
