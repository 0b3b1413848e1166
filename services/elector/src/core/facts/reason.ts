// A reason against READY. The verdict, the notifications, the metrics and the page are all made from these.
import type { WallTime } from '@koi/lib/base/time';
import type { Impact } from '@koi/lib/protocol/verdict-impact';

/** Programs read these names, so a name never gets another meaning. docs/operation/monitoring.md explains each. */
export type ReasonCode =
  | 'no-leader'
  | 'maintenance'
  | 'manual'
  | 'stopped'
  | 'no-master'
  | 'not-promoted'
  | 'master-unconfirmed'
  | 'not-responding'
  | 'no-standby'
  | 'not-electable'
  | 'not-in-sync'
  | 'service-failed'
  | 'service-missing'
  | 'service-moves'
  | 'stop-failed'
  | 'handed-back'
  | 'check-failed'
  | 'check-unknown'
  | 'slow-takeover'
  | 'election-waits'
  | 'no-majority'
  | 'bad-link'
  | 'no-watchdog';

/** What is wrong, and where. Several consequences can have the same cause. */
export interface Cause {
  readonly code: ReasonCode;
  readonly host?: string | undefined;
  readonly service?: string | undefined;
  /** For `check-failed` and `check-unknown`. */
  readonly check?: string | undefined;
  /** One short sentence. */
  readonly cause: string;
  /** What to do. Absent if the cause says so itself, or if there is nothing to do but wait. */
  readonly remedy?: string | undefined;
  /** Whether an administrator has brought it about on purpose. */
  readonly planned: boolean;
}

/** A cause with one of its consequences. */
export interface Reason extends Cause {
  readonly impact: Impact;
  /** The consequence and its details, as a sentence. */
  readonly text: string;
  /** Absent if the timeline does not show when it began. */
  readonly since?: WallTime | undefined;
}

/** A cause with all of its consequences: see `Reason` in cluster.proto. */
export interface ShownReason extends Omit<Reason, 'text'> {
  readonly group?: string | undefined;
  readonly details: readonly string[];
}

type Particulars = Pick<Cause, 'host' | 'service' | 'check' | 'remedy'>;

/** Creates a cause that no administrator has intended. */
export function unplanned(code: ReasonCode, cause: string, particulars: Particulars = {}): Cause {
  return { code, cause, planned: false, ...particulars };
}

/** Creates a cause that an administrator has brought about on purpose. */
export function planned(code: ReasonCode, cause: string, particulars: Particulars = {}): Cause {
  return { code, cause, planned: true, ...particulars };
}

/** Creates a reason. Without a `text`, the cause says it all. */
export function reasonFrom(impact: Impact, cause: Cause, text = cause.cause): Reason {
  return { ...cause, impact, text };
}

/** Returns the sentences of these reasons, each once. */
export function textsOf(reasons: readonly Reason[]): readonly string[] {
  return [...new Set(reasons.map(({ text }) => text))];
}

/** Merges the reasons that have the same cause. The first one decides the impact and the place in the list. */
export function byCause(reasons: readonly Reason[]): readonly ShownReason[] {
  return [...Map.groupBy(reasons, ({ cause }) => cause).values()].flatMap((same) =>
    same.slice(0, 1).map(({ text: _, ...first }) => ({
      ...first,
      details: textsOf(same),
    })),
  );
}
