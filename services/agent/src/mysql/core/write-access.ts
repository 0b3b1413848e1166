// Who can write to a server. `read_only` alone does not tell its role: backups set it on a primary, and clear it later.
import { type Invocation, isMaster } from '../../core/facts/invocation.ts';

/**
 * Whether a read-only server is still koi's primary. If it counted as a standby, another host could take over, and the
 * backup would then make this server a second writable one. `writableIn`: the epoch in which koi has made it writable.
 */
export function staysPrimary(writableIn: number | undefined, invocation: Invocation): boolean {
  return isMaster({ invocation }) && writableIn === invocation.epoch;
}

/** The bits of MariaDB's rights in `mysql.global_priv`. */
const SUPER = 1n << 15n;
const READ_ONLY_ADMIN = 1n << 33n;

/**
 * The version since which READ_ONLY ADMIN is separate. In a row that an earlier version has written, SUPER includes it.
 */
const SEPARATE_SINCE = 101_100n;

/**
 * Whether a MariaDB role itself has READ_ONLY ADMIN, the right to write to a read-only server. A role that only
 * inherits the right loses it together with the role that has it.
 */
export function hasReadOnlyAdmin(role: {
  readonly rights: bigint;
  readonly version: bigint;
}): boolean {
  const bits = role.version < SEPARATE_SINCE ? SUPER | READ_ONLY_ADMIN : READ_ONLY_ADMIN;
  return (role.rights & bits) !== 0n;
}
