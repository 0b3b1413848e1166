// Decides whether this runner's services may be stopped, started or promoted now, and what their scripts are told.
import { earliest, type Instant } from '@koi/lib/base/time';
import type { RunnerState } from '@koi/lib/protocol/report';
import type { TakedownReason } from './facts/effect.ts';
import type { Level } from './facts/record.ts';
import type { OwnLease } from './lease/own-lease.ts';
import type { LostLeaseSteps } from './lost-lease/lost-lease-steps.ts';
import type { BulletinSubscriber } from './report/bulletin-subscriber.ts';
import type { Orders } from './service/permission.ts';
import type { Supervision } from './service/supervision.ts';
import type { Shutdown } from './shutdown.ts';

export interface OrderSources {
  /** The name of this runner. */
  readonly name: string;
  readonly state: RunnerState;
  /** Whether the services are left to the next process. */
  readonly detached: boolean;
  /** Why a service wants another host to be master. Empty: none does. */
  readonly declined: string;
  readonly ownLease: OwnLease;
  readonly supervision: Supervision;
  readonly shutdown: Shutdown;
  readonly lostLease: LostLeaseSteps;
  readonly subscriber: BulletinSubscriber;
}

export function ordersNow(sources: OrderSources, now: Instant): Orders {
  const { name, state, ownLease, shutdown, subscriber, supervision } = sources;
  const { epoch, told, killAt, fenceAt } = ownLease.record;
  const master = told?.master;
  const follows = master === name ? undefined : master;
  return {
    level: levelOf(sources, now),
    scripts: permissionOf(sources),
    holding: ownLease.holding(now),
    leaving: shutdown.begun,
    reason: reasonOf(sources, now),
    timeLeft: earliest(killAt, fenceAt) - now,
    declined: sources.declined !== '',
    // D3: until there is a new master, services are not told about the old one, which is silent.
    follows: supervision.replicas.sealing ? undefined : follows,
    values: subscriber.values,
    inSync: subscriber.inSync,
    environment: {
      ...{ state, epoch, master, members: subscriber.members },
      // M7: the leader asks every other runner to release the epochs before the master's.
      masterEpoch: follows === undefined ? undefined : (told?.release ?? 0) + 1,
    },
  };
}

function levelOf({ shutdown, supervision, ownLease, declined }: OrderSources, now: Instant): Level {
  if (shutdown.begun || supervision.failed) return 'stopped';
  if (ownLease.heard && ownLease.target === 'stopped') return 'stopped';
  return ownLease.mayBeMaster(now) && declined === '' ? 'promoted' : 'started';
}

function reasonOf({ shutdown, supervision, ownLease }: OrderSources, now: Instant): TakedownReason {
  // This comes first, because other hosts take over after a fixed time, even if a service was killed and has failed.
  if (!ownLease.holding(now) && supervision.promoted) return 'lost-lease';
  if (supervision.failed) return 'failure';
  return shutdown.begun ? 'shutdown' : 'planned';
}

function permissionOf({
  detached,
  lostLease,
  ownLease,
  shutdown,
}: OrderSources): Orders['scripts'] {
  if (detached || lostLease.yieldsToDeadman) return 'none';
  if (ownLease.record.maintenance.on) return 'demotions';
  // M6: without a leader, nobody knows whether there is maintenance. Only the end of the daemon does not wait for that.
  return ownLease.heard || shutdown.begun ? 'all' : 'demotions';
}
