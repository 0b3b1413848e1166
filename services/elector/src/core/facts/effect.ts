// The effects: everything that the elector core can ask its surroundings to do, in the order of the list it returns.

import type { Assignment } from '@koi/lib/protocol/report';
import type { Charter } from './charter.ts';
import type { GrantReach } from './lease-lengths.ts';
import type { Body, Message, OfGroup, RunnerSession } from './message.ts';

/** What an elector keeps on its disk (P2, C3). */
export interface ElectorRecord {
  readonly grantedTerm: number;
  /** Undefined: this term is granted to nobody any more. */
  readonly grantedTo: string | undefined;
  readonly charter: Charter | undefined;
  /** The longest reach of all grants that may still matter. Undefined if it never granted anything. */
  readonly reach?: GrantReach | undefined;
}

/** Why an administrator's order was not carried out. `lib/src/rpc/errors.ts` maps each reason to a gRPC status. */
export type CommandRefusal =
  | 'NO_LEADER'
  | 'NO_QUORUM'
  | 'GROUP_UNKNOWN'
  | 'RUNNER_UNKNOWN'
  | 'SERVICE_UNKNOWN'
  | 'RUNNER_NOT_ELECTABLE'
  | 'RUNNER_HELD'
  | 'RUNNER_IN_USE'
  | 'TOO_MANY_EXCLUSIONS'
  | 'RESTART_REFUSED'
  | 'LOSS_UNDECIDED'
  | 'LOSS_REFUSED'
  | 'MAINTENANCE'
  | 'OUTCOME_UNKNOWN';

/** The answer to an order that leaves the choice of a runner to the leader (D11, F7). */
export interface OrderChoice {
  readonly runner: string;
  /** The choice with its reason, as a sentence. */
  readonly text: string;
  /** F7: the service's group, and the number that the runner reports when it has the order. */
  readonly restart?: { readonly group: string; readonly number: number };
}

export type Effect =
  /** Write the record, without blocking. `persisted` reports that this record and all earlier ones are on disk. */
  | { readonly kind: 'persist'; readonly number: number; readonly record: ElectorRecord }
  /** Send a message to an elector: a request on our own stream, a reply on the other elector's stream. */
  | { readonly kind: 'send'; readonly to: string; readonly message: Message }
  | ({
      readonly kind: 'assign';
      readonly runner: string;
      readonly assignment: Assignment;
    } & OfGroup)
  /** Acknowledge a runner's report without an assignment. `fewer`: this elector needs fewer reports (P11). */
  | ({
      readonly kind: 'heard';
      readonly number: number;
      readonly fewer: boolean;
    } & RunnerSession)
  /** Refuse a runner's stream: another session of that name is open and heard (M7). */
  | ({ readonly kind: 'refuse-runner'; readonly reason: string } & RunnerSession)
  /** An order is committed. `held`: its result was already in place before. */
  | {
      readonly kind: 'answer';
      readonly id: number;
      readonly revision: number;
      readonly held: boolean;
      readonly choice?: OrderChoice;
    }
  | {
      readonly kind: 'refuse';
      readonly id: number;
      readonly reason: CommandRefusal;
      readonly text: string;
    }
  /** The view that `cluster()` gives has changed, and not only in the ages that it shows. */
  | { readonly kind: 'changed' }
  | { readonly kind: 'log'; readonly level: 'info' | 'warn'; readonly text: string };

/** Collects the effects of the current step. */
export class Outputs {
  #effects: Effect[] = [];
  /** Whether the view that `cluster()` gives has changed in this step. Reported once, at the end of the step. */
  changed = false;
  readonly #envelope: () => { readonly term: number; readonly hasCharter: boolean };

  /** `envelope` returns the fields that every message has about its sender (C4). */
  constructor(envelope: () => { readonly term: number; readonly hasCharter: boolean }) {
    this.#envelope = envelope;
  }

  add(effect: Effect): void {
    this.#effects.push(effect);
  }

  send(to: string, body: Body): void {
    this.#effects.push({ kind: 'send', to, message: { ...this.#envelope(), body } });
  }

  log(level: 'info' | 'warn', text: string): void {
    this.#effects.push({ kind: 'log', level, text });
  }

  markChanged(): void {
    this.changed = true;
  }

  /** Returns the collected effects, and clears them for the next step. */
  take(): readonly Effect[] {
    if (this.changed) this.#effects.push({ kind: 'changed' });
    this.changed = false;
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }
}
