// The warnings of a database server that listens on more addresses than it will after its next start. The leader
// compares them between the hosts.

export const LISTENING_CHECKS = {
  /** The server listens on an address of its group that is not meant for the databases. */
  open: 'stays-private',
  /** Clients have connected to an address that the next start will close. */
  clients: 'keeps-clients',
} as const;
