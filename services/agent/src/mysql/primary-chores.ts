// The facts for the chores of a primary, and the work of each. `core/chore-rules.ts` decides which are due.
import type { Follower } from '../core/synchronous/facts/snapshot.ts';
import type { Chore } from '../io/database.ts';
import type { AccountReading } from './core/account-reading.ts';
import type { ChoreName, PrimaryChoreFacts } from './core/chore-rules.ts';
import type { UnseenStandby } from './core/unseen-standbys.ts';
import type { Import } from './import-watch.ts';
import { isBinlogDump, isStalled, type ServerStatus } from './server/questions.ts';
import { literal } from './server/session.ts';
import { synchronousStandbyUser } from './steps/accounts.ts';
import {
  findForeignSemiSyncReplicas,
  type OwnReplication,
  shutOutForeignReplicas,
} from './steps/confirming-accounts.ts';
import type { MysqlServer } from './steps/flavor.ts';
import type { LoggedWrites } from './steps/logged-writes.ts';
import { releaseReceived } from './steps/waiting-commits.ts';

/**
 * After a reset of the binary log, the position continues this many transactions beyond the highest one seen, since koi
 * has not seen those of the last second.
 */
const RESET_MARGIN = 1_000_000n;

/** The result of one observation of a primary. */
export interface PrimaryFacts extends OwnReplication {
  readonly followers: readonly Follower[];
  /** The import that bypasses the binary log, until koi has marked its end. */
  readonly running: Import | undefined;
  /** The accounts of hosts that follow it, but can never get all its transactions. */
  readonly usersWithGaps: readonly string[];
  /** The hosts that cannot get past a place in its present binary log. */
  readonly stuck: readonly string[];
  /** The hosts that follow it without the account with which they should confirm commits. */
  readonly lapsing: readonly string[];
  /** The standbys that may follow it, but do not answer its agent. */
  readonly unseen: readonly UnseenStandby[];
  /** The most transactions that any server has been seen to have. */
  readonly highest: bigint;
  readonly accounts: AccountReading;
}

/** The function that performs each chore, by the chore's name. */
export type ChoreWork = { readonly [Name in ChoreName]?: Chore | undefined };

/**
 * Returns the facts that decide which chores (small corrections) are due on a primary, and a function for each chore.
 * It runs none of them.
 */
export function choresOfPrimary(
  server: MysqlServer,
  writes: LoggedWrites,
  serverStatus: ServerStatus,
  primary: PrimaryFacts,
) {
  const { instance } = server;
  const { connections, followers, highest, running, usersWithGaps, stuck } = primary;
  const { offset, history } = instance.positionOf(serverStatus.logged);
  const sending =
    instance.sending.state === undefined ? server.awaitedCopy(connections) : undefined;
  const isConfirming = (host: string) =>
    connections.some(({ user }) => user === synchronousStandbyUser(host));
  const facts: Omit<PrimaryChoreFacts, 'hasEventWork'> = {
    offset,
    followers,
    confirming: followers.map(({ host }) => host).filter(isConfirming),
    hasStalledCommits: connections.some(isStalled),
    hasForeignSemiSyncReplica: Boolean(findForeignSemiSyncReplicas(primary)?.culprits.length),
    hasStandbysWithGaps: usersWithGaps.length > 0,
    hasStuckStandby: stuck.length > 0,
    import: running && (running.connections.length > 0 ? 'runs' : 'has ended'),
    hasAnchor: instance.dialect.gtids.hasAnchor(serverStatus.logged),
    isLogging: writes.isBusy,
    isCopyAwaited: sending !== undefined,
  };
  const work: ChoreWork = {
    'shuts-out-strangers': (task) => shutOutForeignReplicas(instance, task),
    'releases-commits': () => releaseReceived(server, serverStatus, connections),
    // The primary refuses those that it cannot serve when they log in again. Their agents then order copies.
    async 'refuses-standbys-with-gaps'(task) {
      task.say(
        'disconnecting the standbys that are missing transactions which are not in any binary log',
      );
      const session = await instance.stepSession.get();
      for (const one of connections.filter(isBinlogDump))
        if (usersWithGaps.includes(one.user)) await session.kill(`${one.id}`);
    },
    'leaves-a-damaged-log'(task) {
      task.say(
        `starting a new binary log, because the current one cannot be sent to ${stuck.join(' and ')}`,
      );
      return writes.begin(['flush local binary logs']);
    },
    'ends-the-import'() {
      // The import may have followed a reset.
      const count = offset < highest ? highest + RESET_MARGIN : 1n;
      return writes.begin([`set global gtid_purged = ${literal(`+${running?.mark}:1-${count}`)}`]);
    },
    'anchors-history'(task) {
      const isReset = offset < highest || history === 0;
      if (isReset)
        task.say('the binary log was reset outside of koi, so the standbys may need new copies');
      return writes.begin(
        server.anchorStatements(serverStatus, isReset ? highest + RESET_MARGIN : undefined),
      );
    },
    'sends-copies': sending && (async () => instance.sending.begin('sends', sending)),
  };
  return { facts, work };
}
