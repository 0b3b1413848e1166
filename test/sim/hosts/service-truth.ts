// The real state of a simulated service, which its scripts and the core may see differently.
import type { Action } from '@koi/lib/base/service-action';
import { ADDRESS, MOUNT } from '../plan/plan.ts';

/** The scripts of a service that go wrong each time. */
export type Defect = Readonly<Partial<Record<Action, 'fails' | 'hangs' | 'does nothing'>>>;

/** How long the slow scripts of a service take each time. */
export interface Slowness extends Readonly<Partial<Record<Action, number>>> {
  /** Whether its stop only waits for its processes, and so is quick after a kill. */
  readonly waitsForProcesses?: boolean;
}

/** An address and a mount have no process that a kill could end. Only their `demote` or `stop` takes them down. */
export function outlivesKill(service: string): boolean {
  return service === ADDRESS || service === MOUNT;
}

export function newTruth(): Truth {
  return { up: false, promoted: false, promotions: 0, broken: false, kills: [], startsUntil: 0 };
}

export interface Truth {
  up: boolean;
  promoted: boolean;
  /** The scripts of the group that has promoted it last. A service that has moved is known to two groups. */
  promotedBy?: object;
  isMoving?: boolean;
  /** The end of a start by hand. A status waits for that, as the agent of a systemd unit does. */
  startsUntil: number;
  /** Number of promotions, so that a late kill does not end a newer one. */
  promotions: number;
  /** The service has failed, even if its start script succeeded. */
  broken: boolean;
  /** The effects of the SIGKILLs that have been sent to the service's processes, until they take place. */
  kills: (() => void)[];
  /** No script has run since the last kill, so another one finds no process. */
  isKilled?: boolean;
}

/** The state of a service as checkers see it. */
export interface Standing {
  readonly up: boolean;
  readonly promoted: boolean;
  /** The service is up, and its status reports that. */
  readonly works: boolean;
  /** A SIGKILL has been sent to all of its processes. */
  readonly dying: boolean;
  /** Its directory has moved from one group to another, and it has not come up there yet. */
  readonly isMoving: boolean;
}
