// Which corrections are due on a server that answers (A3).
import type { Follower } from '../../core/synchronous/facts/snapshot.ts';

/** The observed facts about a primary's commits. */
interface CommitFacts {
  /** The number of transactions in its binary log. */
  readonly offset: bigint;
  readonly followers: readonly Follower[];
  /** The hosts that are connected with an account which may confirm. */
  readonly confirming: readonly string[];
  readonly hasStalledCommits: boolean;
}

export interface PrimaryChoreFacts extends CommitFacts {
  /** A foreign replica is known to confirm commits. */
  readonly hasForeignSemiSyncReplica: boolean;
  /** A connected standby lacks transactions that no binary log has. */
  readonly hasStandbysWithGaps: boolean;
  /** A standby cannot get past a place in the present binary log. */
  readonly hasStuckStandby: boolean;
  /** The state of an import that bypasses the binary log, until koi has marked its end. */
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
  /** The file koi.paused disagrees with the state of the SQL thread. */
  readonly isPauseMisnoted: boolean;
  readonly hasPassword: boolean;
  readonly areAccountsSound: boolean;
  readonly hasReadOnlyAdmins: boolean;
  /** Only if koi counts on this server as the primary. */
  readonly primary?: PrimaryChoreFacts;
  readonly standby?: StandbyChoreFacts;
}

/**
 * Whether koi may end the wait of stalled commits, because a synchronous standby has the whole binary log. A standby
 * may have received a commit before it began to confirm any. The primary would wait for that confirmation for ever.
 */
export function mayReleaseCommits(facts: CommitFacts): boolean {
  const { offset, followers, confirming, hasStalledCommits } = facts;
  const hasAll = ({ flushed, bytes }: Follower) => flushed >= offset && bytes?.unflushed === 0n;
  return hasStalledCommits && followers.some((one) => confirming.includes(one.host) && hasAll(one));
}

/**
 * Whether waiting commits may still be released: true if the binary log's GTIDs are the same as when koi decided that
 * (I11). The host may have paused since. If the log has grown, commits that no standby has may be waiting.
 */
export function isReleaseStillSafe(loggedAtDecision: string, logged: string): boolean {
  return logged === loggedAtDecision;
}

type IsDue<Facts = ChoreFacts> = (facts: Facts) => boolean;

function ofPrimary(isDue: IsDue<PrimaryChoreFacts>): IsDue {
  return ({ primary }) => primary !== undefined && isDue(primary);
}

/** Like `ofPrimary`, for a chore that needs the binary log: it is not due while an earlier statement of koi waits. */
function logged(isDue: IsDue<PrimaryChoreFacts>): IsDue {
  return ofPrimary((primary) => !primary.isLogging && isDue(primary));
}

function ofFollower(isDue: IsDue<StandbyChoreFacts>): IsDue {
  return ({ standby }) => standby?.shallFollow === true && isDue(standby);
}

/**
 * The condition for each chore, in the order in which the chores run. If a chore fails, so does a check of its name.
 */
const CHORE_RULES = {
  'keeps-settings': (facts) => facts.hasWrongSettings,
  'waits-for-nobody': ({ standby }) => standby?.waits === true,
  'notes-the-pause': (facts) => facts.isPauseMisnoted,
  'keeps-accounts': (facts) => facts.hasPassword && !facts.areAccountsSound,
  'shuts-out-strangers': ofPrimary((facts) => facts.hasForeignSemiSyncReplica),
  'releases-commits': ofPrimary(mayReleaseCommits),
  // A copy from the middle of an import would lack its rest.
  'refuses-standbys-with-gaps': ofPrimary((facts) => facts.hasStandbysWithGaps && !facts.import),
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

/**
 * The chores that no takeover depends on. `runs-events` is not among them: the next primary enables only the events
 * that this chore has noted.
 */
export const HOUSEKEEPING: readonly ChoreName[] = ['notes-the-pause', 'sends-copies'];

/** Returns the names of the chores (small corrections of the server) that are due, in the order in which they run. */
export function dueChores(facts: ChoreFacts): readonly ChoreName[] {
  return (Object.keys(CHORE_RULES) as ChoreName[]).filter((name) => CHORE_RULES[name](facts));
}

/** Whether a server takes writes, and which ones it has taken as a standby. */
export interface WriteFacts {
  /** koi counts on this server as the primary. */
  readonly isMaster: boolean;
  readonly isReadOnly: boolean;
  /** A standby's own transactions that koi.role does not record yet, with the number of the last one. */
  readonly ownWrites?: { readonly last: bigint; readonly areHarmless: boolean } | undefined;
}

export type WriteChore =
  | { readonly name: 'takes-writes' }
  | { readonly name: 'notes-harmless-statements'; readonly last: bigint };

/**
 * Returns the chore that a server's writes call for, if any. Unlike those of `dueChores`, it needs no comparison of
 * settings and accounts, and is due even if that has failed.
 */
export function dueWriteChore({
  isMaster,
  isReadOnly,
  ownWrites,
}: WriteFacts): WriteChore | undefined {
  if (isMaster) return isReadOnly ? { name: 'takes-writes' } : undefined;
  return ownWrites?.areHarmless
    ? { name: 'notes-harmless-statements', last: ownWrites.last }
    : undefined;
}
