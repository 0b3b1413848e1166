// Reads a caught value, which may be anything: as an error, its message, its code, and whether a retry may succeed.

/** Returns the caught value if it is an `Error`, and otherwise a new `Error` with the value as its message. */
export function asError(caught: unknown): Error {
  return caught instanceof Error ? caught : new Error(String(caught));
}

/** Returns the message of a caught `Error`, or any other caught value as a string. */
export function messageOf(caught: unknown): string {
  return caught instanceof Error ? caught.message : String(caught);
}

/** Whether the caught value is a system error with this code, such as `ENOENT`. */
export function hasCode(caught: unknown, code: string): boolean {
  return caught instanceof Error && 'code' in caught && caught.code === code;
}

/** Error codes of the system and the resolver after which the same attempt may succeed later. */
const TEMPORARY_CODES: ReadonlySet<unknown> = new Set([
  // The network is not up yet (DHCP has not assigned an address), or another process uses the port for a moment.
  'EADDRNOTAVAIL',
  'EADDRINUSE',
  'ENETDOWN',
  'ENETUNREACH',
  'ENOTFOUND',
  'EAI_AGAIN',
  // The disk is full, or another resource is used up.
  'ENOSPC',
  'EDQUOT',
  'EMFILE',
  'ENFILE',
  'ENOMEM',
  'ENOBUFS',
  'EAGAIN',
  // A file system is not mounted yet, not writable yet, or its server is away.
  'ENOENT',
  'EROFS',
  'EIO',
  'ESTALE',
  'ETIMEDOUT',
  'EHOSTDOWN',
  'ENOTCONN',
  'EBUSY',
]);

/** Whether the same attempt may succeed later, judged by the error and its causes. */
export function isTemporary(caught: unknown): boolean {
  for (let at = caught; at instanceof Error; at = at.cause) {
    if ('code' in at && TEMPORARY_CODES.has(at.code)) return true;
  }
  return false;
}
