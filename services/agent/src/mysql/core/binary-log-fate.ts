// When a server's binary log is reset or loses its end. Only MariaDB needs that: MySQL's log stays as it is.
import type { GtidForm, OwnLists, PrimaryList } from './gtid-form.ts';
import { MARIADB_GTIDS } from './mariadb-gtids.ts';

/** Whether koi can adopt a replica that was made without it, or why not. */
export type Adoption =
  | { readonly kind: 'adopt' }
  | { readonly kind: 'no-gtids' }
  | { readonly kind: 'ahead'; readonly lacked: string }
  | { readonly kind: 'has-received-more'; readonly received: string }
  | { readonly kind: 'unread'; readonly why: string };

/** What a replica's relay log has. If koi cannot read it, only the server can tell that it has executed all. */
export type RelayLogContents =
  { readonly received: string } | { readonly unread: string; readonly isExecuted: boolean };

/**
 * Decides whether koi can adopt a replica that was made without it, or returns why not. The primary must have all that
 * the replica has executed or received, since the replica loses its relay log, and in MariaDB its binary log.
 */
export function decideAdoption(
  gtids: GtidForm,
  replica: OwnLists,
  relayLog: RelayLogContents,
  primary: PrimaryList,
): Adoption {
  if (gtids.merge([replica.logged, replica.applied]) === '') return { kind: 'no-gtids' };
  const lacked = gtids.lackedBy(replica, primary);
  if (lacked !== '') return { kind: 'ahead', lacked };
  if ('unread' in relayLog)
    return relayLog.isExecuted ? { kind: 'adopt' } : { kind: 'unread', why: relayLog.unread };
  // The primary's own transactions count too: it may have lost them in a crash.
  return gtids.contains(primary.logged, relayLog.received, 'nobody')
    ? { kind: 'adopt' }
    : { kind: 'has-received-more', received: relayLog.received };
}

/**
 * Returns the GTID list with which MariaDB's new binary log begins on a copy or on an adopted replica. `note` is the
 * text of the file with the backup's position, and counts only for a copy. That file is gone if the step was
 * interrupted at its end, and a replica may have one from the day when it was made.
 */
export function logStartOfAdopted(
  from: 'copy' | 'replica',
  note: string | undefined,
  { logged, applied }: OwnLists,
): string {
  const noted = note?.split('\t')[2];
  return MARIADB_GTIDS.merge(from === 'copy' && noted ? [noted] : [logged, applied]);
}

/**
 * Whether a promotion must reset MariaDB's binary log because it lacks executed transactions, which means that somebody
 * has reset it before. The first primary always keeps its log.
 */
export function resetsLogAtPromotion(logged: string, executed: string, isFirst: boolean): boolean {
  return !isFirst && !MARIADB_GTIDS.contains(logged, executed, 'nobody');
}

/**
 * Whether the server may roll back unconfirmed commits at its start: true for a MariaDB that last ran as the primary
 * and has had no source since. MariaDB sometimes rolls back confirmed commits too, so the caller must also check that
 * another primary takes writes.
 */
export function mayRollBackAtStart(
  database: string,
  last: { readonly role: string; readonly source: string } | undefined,
): boolean {
  return database === 'MariaDB' && last?.role === 'primary' && last.source === '';
}
