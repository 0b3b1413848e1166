// A client that writes to the table `deed` over the socket of one server. A pause of the host does not stop it, so its
// next statement is there when the server wakes.
import { BIN } from './postgres-files.ts';
import { runSql } from './run-sql.ts';

const AS_POSTGRES = ['setpriv', '--reuid=postgres', '--regid=postgres', '--init-groups', '--'];
const WAITING = "select count(*) from pg_stat_activity where wait_event = 'SyncRep'";

export function socketClient(sockets: string) {
  return {
    command: ['env', '-C', '/', ...AS_POSTGRES, `${BIN}/psql`, '-XAtq', '-h', sockets],
    insert: (row: string) => `insert into deed values ('${row}') returning text`,
    countWaiting: () => Number(runSql(sockets, WAITING)),
  };
}
