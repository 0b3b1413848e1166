// What the common rules have to know about a database system. Each one describes itself in its own directory.
import type { Duration } from '@koi/lib/base/time';

export type OffsetUnit = 'bytes' | 'transactions';

export interface Dbms {
  readonly offsetUnit: OffsetUnit;
  /** How much a standby replays in a second, as long as koi has not measured that. */
  readonly usualReplay: Readonly<Partial<Record<OffsetUnit, number>>>;
  /** How long the promotion of a standby takes that has replayed everything. */
  readonly promotionTime: Duration;
  /** The largest size of the in-sync set: the server cannot wait for a majority of more hosts. */
  readonly inSyncMax: number;
  /** Whether the number of a history is koi's epoch. The value in the cluster is then the identity alone. */
  readonly numbersByEpoch: boolean;
  /** Whether `follow`, `fetch` and `promote` do nothing until the standby has replayed all that it has received. */
  readonly stepsAwaitReplay: boolean;
  /** The chores that no takeover needs. If one fails, that is only a warning. */
  readonly housekeeping: readonly string[];
  /** Whether a promotion disconnects all clients, and so frees their connections. */
  readonly promotionEndsSessions?: true;
  /** Whether its mark can be `outdated`. Otherwise data whose log is gone count as broken. */
  readonly keepsOutdated?: true;
  /** For messages: what users call a history and a part of the log, and the setting that keeps that longer. */
  readonly historyName: string;
  readonly logName: string;
  readonly keepingSetting: string;
  /** For the message about foreign databases: the remedy if they are the cluster's, converted to another version. */
  readonly adoption?: string;
}
