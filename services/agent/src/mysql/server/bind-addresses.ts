// The addresses on which MariaDB and MySQL listen.
import { type Dialect, MYSQL } from './dialect.ts';

/** Splits a value of `bind_address`. Without one, the server listens on all addresses. */
export function addressesIn(bind: string, dialect: Dialect): readonly string[] {
  // MySQL's socket for `::` takes IPv4, too.
  return bind === '' || (dialect === MYSQL && bind === '::') ? ['*'] : bind.split(',');
}
