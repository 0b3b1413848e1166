// What the agent has to know about lists of GTIDs, which name transactions. MariaDB and MySQL each have their own form.
import type { Position } from '../../core/facts/position.ts';

/** The transactions that a standby has written itself. They are no part of the cluster's history. */
export interface LocalTransactions {
  /** The server's name in GTIDs. */
  readonly writer: string;
  /** The last number that it has written as a primary under this name. */
  readonly after: bigint;
}

/** The transactions in a server's binary log, and those that it has executed for a source. */
export interface OwnLists {
  readonly logged: string;
  readonly applied: string;
}

/** The GTIDs in a primary's binary log, and the name under which it writes. */
export interface PrimaryList {
  readonly logged: string;
  /** The server's name in GTIDs. */
  readonly writer: string;
}

/** The operations on lists of GTIDs, in the format of MariaDB or of MySQL. */
export interface GtidForm {
  /**
   * Returns one list with all these transactions, except those of `local`. It throws on any text that is not a list of
   * GTIDs, so the result may be part of a statement.
   */
  merge(lists: readonly string[], local?: LocalTransactions): string;
  /** The epoch in which the last transaction was written, and how many there are. */
  positionOf(list: string, cluster: string): Position;
  /**
   * Whether the server named `writer`, with the list `whole`, has all transactions of `part`. MySQL assumes that the
   * server has all of its own. MariaDB compares only the last transaction of each domain in `part`.
   */
  contains(whole: string, part: string, writer: string): boolean;
  /** Names what a replica that was made without koi has, and the primary lacks. Empty if there is nothing. */
  lackedBy(replica: OwnLists, primary: PrimaryList): string;
  /** The highest number that a server has written; 0 if there is none. */
  lastOf(list: string, writer: string): bigint;
  /**
   * Whether the list contains an anchor: a transaction with a random name, which changes nothing. After a reset of its
   * binary log, a server uses the same GTIDs again. Only the missing anchor then shows that they name other
   * transactions.
   */
  hasAnchor(list: string): boolean;
}

/** Returns the greatest of the numbers, and at least 0. */
export function highest(numbers: readonly bigint[]): bigint {
  return numbers.reduce((one, other) => (other > one ? other : one), 0n);
}

/** Returns the servers that have written the transactions in a merged list of either form. */
export function writersIn(list: string): string {
  return list.replace(/(:[^,]*|-\d+)(?=,|$)/g, '');
}
