// What MariaDB and MySQL do for hosts that still run the scripts of 05514e2, and for servers of earlier releases.
import type { Duration } from '@koi/lib/base/time';

/** The options in the first lines of the file `places`, in their order. 05514e2 wrote only the first five. */
export const PLACE_OPTIONS = [
  'datadir',
  'socket',
  'log-error',
  'bind-address',
  'log-bin',
  'relay-log',
  'init-file',
];

/** The grant for a MySQL table that 05514e2 reads on other hosts. */
export const EARLIER_PEER_GRANT =
  "grant select on performance_schema.replication_connection_status to koi@'%'";

/**
 * The time that 05514e2 needs to notice the end of a copy that it receives. It polls for the last file twice a second,
 * and gives up when its request ends.
 */
export const EARLIER_RECEIVER_WAIT: Duration = 1_000;

/**
 * An SQL condition that recognises MariaDB's accounts koi-HOST as c33d94e created them, without options. They have
 * koi's password, and only REPLICATION SLAVE.
 */
export const EARLIER_STANDBY_ACCOUNT = `json_value(priv, '$.access') = 1 << 19
  and json_value(priv, '$.authentication_string') = (select json_value(priv, '$.authentication_string')
    from mysql.global_priv where host = 'localhost' and user = 'koi')`;
