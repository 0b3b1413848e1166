// Describes a service as its directory shows it: its name, its priority and its scripts.

import type {
  Action,
  ExtraAction,
  FailurePolicy,
  SameSetting,
  StatusRule,
} from '../base/service-action.ts';
import type { Duration } from '../base/time.ts';

/** The part of a koi-service.yaml that concerns the scripts. */
export interface ScriptSettings {
  /** The agent's directory; empty: there is no agent. */
  readonly agent: string;
  /** Absent: koi ships the agent. */
  readonly isLocalAgent?: boolean | undefined;
  /** The actions for which the agent's scripts are used, since the service has none of its own. */
  readonly shared: readonly Action[];
  /** The environment variables for all scripts. */
  readonly variables: Readonly<Record<string, string>>;
  /** The settings that a running service keeps until its restart: their variables, by their names. Absent: none. */
  readonly restart?: Readonly<Record<string, string>> | undefined;
  /** Whether nothing runs on a standby, so that the settings in `restart` need no restart there. */
  readonly isIdleStandby?: boolean | undefined;
}

/** The place of a service's scripts: a directory with a file for each, or one program for all. */
export type ServicePlace =
  | {
      readonly kind: 'directory';
      readonly directory: string;
      /** Absent: there is no koi-service.yaml. */
      readonly settings?: ScriptSettings | undefined;
    }
  | { readonly kind: 'executable'; readonly file: string };

/** An entry of the services directory. */
export interface ServiceDefinition {
  readonly name: string;
  /** 0 to 99. Absent: it waits for no other service. */
  readonly priority: number | undefined;
  /** Its directory contains a file `disabled`. */
  readonly disabled: boolean;
  /** Changes when the scripts change, so that the change can be logged. */
  readonly fingerprint: string;
  /** Scripts that the service does not have. Absent: none are known to be missing. */
  readonly missing?: readonly Action[] | undefined;
  /** Why none of its scripts may be run, as a sentence. Absent: they may. */
  readonly objection?: string | undefined;
  /**
   * M17: set if it names what another service names, and koi does not know which is the original. It has an objection
   * then. `pending`: the leader may still know.
   */
  readonly contest?: 'pending' | 'contested' | undefined;
  /** Whether its demote and stop scripts may still be run, since nobody has changed them since they were safe. */
  readonly descends?: boolean | undefined;
  /** Its optional scripts. Absent: it has none. */
  readonly extra?: readonly ExtraAction[] | undefined;
  readonly status?: StatusRule | undefined;
  /** Absent: each of its failures fails the host. */
  readonly onFailure?: FailurePolicy | undefined;
  /** Absent: it names no package and no path. */
  readonly same?: SameSetting | undefined;
  /** The timeouts of this service. Other actions use those of the configuration. */
  readonly timeouts?: Readonly<Partial<Record<Action, Duration>>> | undefined;
  /**
   * Why the service is not promoted, as a sentence: its demote or stop script cannot be run, its koi-service.yaml or
   * agent is wrong and the previous settings are in force, another group has it too, or the host has too many services.
   * Absent: it may be promoted. The name has to stay, since the runner's record stores it.
   */
  readonly noWayDown?: string | undefined;
  /**
   * A warning about something in its directory that looks like a mistake, but blocks nothing. Absent: there is none.
   */
  readonly remark?: string | undefined;
  /** Words `NAME=DIGEST` by which hosts compare their settings. Absent: it has no agent. */
  readonly digests?: string | undefined;
  /**
   * S1. `frozen`: its scripts can suspend its primary. `replaced`: they could, but a user's script replaces one.
   * `needless`: a frozen primary above it loses nothing if it is demoted. `demoted`: the same, and its server keeps its
   * data meanwhile. Absent: none of this is known.
   */
  readonly inSuspension?: 'frozen' | 'replaced' | 'needless' | 'demoted' | undefined;
  readonly place?: ServicePlace;
}
