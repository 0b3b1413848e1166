// What a hand-back needs of each kind of service, on its own host.
import type { Findings, Handover } from '@koi/lib/services/hand-back';
import type { LeavingRole } from '@koi/lib/services/server-release';
import type { AgentTraits } from '@koi/lib/settings/agent-traits';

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

/** What the plan of a hand-back says about one service. */
export interface DepartureFacts extends Handover {
  /** The hosts besides the primary, separated by commas. */
  readonly standbys: string;
}

/** Returns the sentence about a server that restarts under systemd. */
export function describeRestart({ primary }: Handover): string {
  return `restarts on ${primary} under systemd. Clients have to reconnect`;
}

/** Returns the warning about an address or a name that stays with koi. */
export function describeMovingAddress(service: string): string {
  return (
    `risk: koi still manages ${service}, and moves it with its master, ` +
    'even away from a server that was handed back'
  );
}

/** The operations that hand one kind of service back to systemd on this host, and their description. */
export interface Release {
  /**
   * Where systemd starts the service. `kept-standbys`: on the primary, and on standbys that are kept. `standby-units`:
   * on the primary, while a standby that is kept runs only the units that the service has for standbys.
   */
  readonly runsOn: 'nowhere' | 'primary' | 'standby-units' | 'kept-standbys' | 'everywhere';
  /** Returns the sentences for the plan. Each follows the name of the service. */
  describe(departure: DepartureFacts): readonly string[];
  /** Returns a warning about a service of this kind that stays with koi. */
  describeStaying?(service: string): string;
  /** A warning for the services that stay with koi when this one leaves. */
  readonly riskToOthers?: string;
  /**
   * Returns the units and settings that the later steps need. Runs while koi has the service, and changes nothing.
   * Throws if systemd could not take koi's place. `declared`: the key `hand-back` of the agent's traits.yaml.
   */
  inspect(leaver: LeavingService, declared: AgentTraits['hand-back']): Findings | Promise<Findings>;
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
