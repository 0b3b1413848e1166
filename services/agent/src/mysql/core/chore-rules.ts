// Which corrections are due on a server that answers (A3).
import type { Follower } from '../../core/synchronous/facts/snapshot.ts';

/** What a look at a primary shows about its commits. */
interface CommitFacts {
  /** The transactions in its binary log. */
  readonly offset: bigint;
  readonly followers: readonly Follower[];
  /** The hosts that are connected with an account which may confirm. */
  readonly confirming: readonly string[];
  readonly hasStalledCommits: boolean;
}

export interface PrimaryChoreFacts extends CommitFacts {
  /** A foreign replica is known to confirm commits. */
  readonly hasStranger: boolean;
  readonly hasDeadEnds: boolean;
  readonly hasStuckStandby: boolean;
  /** Of an import past the binary log, until koi has marked its end. */
  readonly import: 'runs' | 'has ended' | undefined;
  readonly hasAnchor: boolean;
  readonly hasEventWork: boolean;
  /** An earlier statement of koi still waits for the binary log. */
  readonly isLogging: boolean;
  readonly isCopyAwaited: boolean;
}

interface StandbyChoreFacts {
  /** It has a source, and would wait for confirmations of what it executes. */
  readonly waits: boolean;
  /** koi has told it to follow the present master. */
  readonly shallFollow: boolean;
  readonly needsReconnection: boolean;
  readonly isReceiving: boolean;
  readonly isRelayLogComplete: boolean;
  readonly lacksAccountsOfPrimary: boolean;
}

export interface ChoreFacts {
  readonly hasWrongSettings: boolean;
  readonly hasEarlierLogFormat: boolean;
  readonly isPauseMisnoted: boolean;
  readonly hasPassword: boolean;
  readonly areAccountsSound: boolean;
  readonly hasReadOnlyAdmins: boolean;
  /** Only if koi counts on this server as the primary. */
  readonly primary?: PrimaryChoreFacts;
  readonly standby?: StandbyChoreFacts;
}

/** A standby may have received a commit before it confirmed any. The primary would wait for that for ever. */
export function mayReleaseCommits(facts: CommitFacts): boolean {
  const { offset, followers, confirming, hasStalledCommits } = facts;
  const hasAll = ({ flushed, bytes }: Follower) => flushed >= offset && bytes?.unflushed === 0n;
  return hasStalledCommits && followers.some((one) => confirming.includes(one.host) && hasAll(one));
}

/**
 * I11: the release comes after its look, perhaps after a pause of the host. If the log has grown meanwhile, commits
 * that no standby has may be waiting.
 */
export function isReleaseStillSafe(loggedAtLook: string, logged: string): boolean {
  return logged === loggedAtLook;
}

type IsDue<Facts = ChoreFacts> = (facts: Facts) => boolean;

function ofPrimary(isDue: IsDue<PrimaryChoreFacts>): IsDue {
  return ({ primary }) => primary !== undefined && isDue(primary);
}

/** For work that needs the binary log. */
function logged(isDue: IsDue<PrimaryChoreFacts>): IsDue {
  return ofPrimary((primary) => !primary.isLogging && isDue(primary));
}

function ofFollower(isDue: IsDue<StandbyChoreFacts>): IsDue {
  return ({ standby }) => standby?.shallFollow === true && isDue(standby);
}

/** In the order of their work. If that fails, a check of this name does. */
const CHORE_RULES = {
  'keeps-settings': (facts) => facts.hasWrongSettings,
  'waits-for-nobody': ({ standby }) => standby?.waits === true,
  'restores-log-format': (facts) => facts.hasEarlierLogFormat,
  'notes-the-pause': (facts) => facts.isPauseMisnoted,
  'keeps-accounts': (facts) => facts.hasPassword && !facts.areAccountsSound,
  'shuts-out-strangers': ofPrimary((facts) => facts.hasStranger),
  'releases-commits': ofPrimary(mayReleaseCommits),
  // A copy from the middle of an import would lack its rest.
  'refuses-standbys-with-gaps': ofPrimary((facts) => facts.hasDeadEnds && !facts.import),
  // A server reads a log from its beginning for each standby, so even a new copy would meet the damage.
  'leaves-a-damaged-log': logged((facts) => facts.hasStuckStandby),
  'ends-the-import': logged((facts) => facts.import === 'has ended'),
  'anchors-history': logged((facts) => !facts.hasAnchor),
  'runs-events': logged((facts) => facts.hasAnchor && facts.hasEventWork),
  reconnects: ofFollower((facts) => facts.needsReconnection),
  'catches-up': ofFollower(
    (facts) => !facts.needsReconnection && facts.isReceiving && !facts.isRelayLogComplete,
  ),
  'only-koi-writes-to-standbys': (facts) => facts.hasReadOnlyAdmins,
  'sends-copies': ofPrimary((facts) => facts.isCopyAwaited),
  'prepares-accounts': ({ standby, hasPassword }) =>
    hasPassword && standby?.lacksAccountsOfPrimary === true,
} satisfies Record<string, IsDue>;

export type ChoreName = keyof typeof CHORE_RULES;

/** Not `runs-events`: the next primary enables only the events that this chore has noted. */
export const HOUSEKEEPING: readonly ChoreName[] = ['notes-the-pause', 'sends-copies'];

export function dueChores(facts: ChoreFacts): readonly ChoreName[] {
  return (Object.keys(CHORE_RULES) as ChoreName[]).filter((name) => CHORE_RULES[name](facts));
}
