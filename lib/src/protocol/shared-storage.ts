// The warnings about storage that the kernel keeps in use, such as a mount. A kill of processes does not release it,
// so only a reset of the host guarantees that it is free before the next master takes it.

/** The check that a service passes if it has such storage. The elector knows whether its host has a fence. */
export const OUTLASTS_KILL_CHECK = 'outlasts-kill';

/** The check that warns if a service's data are on DRBD. */
export const DRBD_CHECK = 'drbd-data';

/** Returns the warning about a service with such storage, on `hosts` that nothing would reset. */
export function describeMissingFence(service: string, hosts: readonly string[]): string {
  const cause = `killing ${service} cannot release its storage`;
  const lack = `there is no working fence hook or watchdog on ${hosts.join(', ')}`;
  const remedy =
    'Run `koi-setup watchdog`, and make sure that demoteGrace is long enough for unmounting';
  return `${cause}, and ${lack}: after a lost lease, two hosts could write to it. ${remedy}`;
}

/** Returns the warning about a service whose data are on DRBD. */
export function describeDrbd(service: string): string {
  const cause = `koi does not protect the DRBD data of ${service}`;
  const remedy = "Use DRBD's own quorum, or a service whose replication koi manages";
  return `${cause}: a stale secondary still reports UpToDate, so koi might promote it. ${remedy}`;
}
