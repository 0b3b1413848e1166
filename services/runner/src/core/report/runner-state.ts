// Describes the state of this runner: in one word for the leader, and in one sentence for people.
import { type Duration, describeDuration } from '@koi/lib/base/time';
import type { RunnerState } from '@koi/lib/protocol/report';
import type { LeaseRecord } from '../facts/record.ts';
import type { OwnLease } from '../lease/own-lease.ts';
import type { Supervision } from '../service/supervision.ts';

export interface StateInput {
  readonly supervision: Pick<Supervision, 'failed' | 'promotable' | 'up'>;
  readonly ownLease: Pick<OwnLease, 'heard' | 'target'>;
  /** Whether the runner has a lease, and the target master or a switchover that may still be given up (M15). */
  readonly master: boolean;
  /** Whether the daemon is shutting down. */
  readonly leaving: boolean;
  /** Whether any elector was heard recently. */
  readonly inTouch: boolean;
}

/** Returns the state that this runner reports to the leader, such as `master`, `standby` or `failed`. */
export function stateOf(input: StateInput): RunnerState {
  const { supervision, ownLease, master, leaving, inTouch } = input;
  if (supervision.failed) return 'failed';
  if (leaving) return 'stopped';
  // A new master is `live` until all its services have started.
  if (master) return supervision.up ? 'master' : 'live';
  if (!ownLease.heard || !inTouch) return 'disconnected';
  if (ownLease.target === 'stopped') return 'stopped';
  return supervision.promotable ? 'standby' : 'live';
}

/**
 * Returns one line for people with the runner's state and, if they apply, its lease, maintenance and the leader's
 * reason.
 */
export function describeRunnerState(
  state: RunnerState,
  { epoch, maintenance, told }: LeaseRecord,
  leaseLeft: Duration | undefined,
): string {
  const lease =
    leaseLeft === undefined ? '' : `, lease of epoch ${epoch} for ${describeDuration(leaseLeft)}`;
  const quiet = maintenance.on ? ', in maintenance' : '';
  return `${state}${lease}${quiet}${told?.reason ? `: ${told.reason}` : ''}`;
}
