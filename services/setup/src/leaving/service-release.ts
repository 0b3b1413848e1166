// What a hand-back needs of each kind of service, on its own host.
import type { Findings, Handover } from '@koi/lib/services/hand-back';
import type { LeavingRole } from '@koi/lib/services/server-release';

/** One host's copy of a service that leaves koi. */
export interface LeavingService extends Handover {
  readonly cluster: string;
  readonly host: string;
  readonly role: LeavingRole;
  /** The path at which the agent keeps its state until the next boot, as in agents/command/basics. */
  readonly record: string;
  /** The units of the other services that leave koi on this host, except for addresses. */
  readonly otherUnits: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
  /** A setting of its agent. Empty: it is not set. */
  setting(name: string): string;
}

/** The operations that hand one kind of service back to systemd on this host. */
export interface Release {
  /**
   * Returns the units and settings that the later steps need. Runs while koi has the service, and changes nothing.
   * Throws if systemd could not take koi's place.
   */
  inspect(leaver: LeavingService): Findings | Promise<Findings>;
  /** The last work on the primary before koi stops the service. It does no harm if koi keeps the service after all. */
  prepare?(leaver: LeavingService): Promise<void>;
  /**
   * Makes the commits of a primary wait for nobody, once no other host can replace it: koi is about to stop all servers
   * at the same time.
   */
  endWaiting?(leaver: LeavingService, findings: Findings): Promise<void>;
  /**
   * Gives the service to systemd, once koi has stopped it for good. The files come first, so that no boot starts a
   * server in the wrong role. Resolves with sentences for the user.
   */
  release(leaver: LeavingService, findings: Findings): Promise<readonly string[]>;
  /** Does the remaining work, for which no client waits. It runs when all services of this host have started. */
  finish?(leaver: LeavingService, findings: Findings): Promise<readonly string[]>;
  /** Returns why a kept standby is not connected to its primary, or undefined if it is. */
  whyNotFollowing?(leaver: LeavingService, findings: Findings): Promise<string | undefined>;
}
