// Decides whether this runner's services may be stopped, started or promoted now, and which environment their scripts
// get.
import type { TakedownReason } from '@koi/lib/base/service-action';
import { earliest, type Instant } from '@koi/lib/base/time';
import type { ProxyOrders } from '@koi/lib/protocol/report';
import type { RunnerParts } from './runner-parts.ts';
import type { Orders } from './service/permission.ts';

const NO_PROXIES: ProxyOrders = {
  announcement: 0,
  awaited: false,
  promoted: [],
  restarting: false,
};

/**
 * Returns the scheduler's current instructions: the state that services should reach, which scripts may start, and
 * their environment. They follow from the lease, the last assignment, failures and a shutdown.
 */
export function ordersNow(parts: RunnerParts, now: Instant): Orders {
  const { options, ownLease, shutdown, subscriber, supervision, declining } = parts;
  const declined = declining.reason(ownLease, now) !== '';
  const { epoch, told, killAt, fenceAt } = ownLease.record;
  const master = told?.master;
  const follows = master === options.name ? undefined : master;
  // M7: the leader asks every other runner to release the epochs before the master's.
  const masterEpoch = follows === undefined ? undefined : (told?.release ?? 0) + 1;
  const isResumed = masterEpoch !== undefined && (told?.resumableFrom ?? masterEpoch) < masterEpoch;
  const rises = ownLease.mayBeMaster(now) && !declined && !parts.failedStops.awaitsEpoch(now);
  const ownCause = stopCauseOf(parts);
  const mayStay = ownLease.holding(now) && ownCause === undefined && !declined;
  // L3: a failed demotion stops all services in their order, even while this host may yet stay master.
  const isHeld = !rises && supervision.services.some((one) => one.heldDemotion !== undefined);
  const stopCause = ownCause ?? (isHeld ? 'failure' : undefined);
  return {
    level: stopCause !== undefined ? 'stopped' : rises ? 'promoted' : 'started',
    stopCause,
    proxies: parts.proxies ?? NO_PROXIES,
    switchover: mayStay ? parts.switchover : undefined,
    suspension: {
      resumableFrom: told?.resumableFrom,
      told: told?.reason ?? 'no leader has responded',
      since: ownLease.demoteAt,
      length: options.suspendFor ?? 0,
    },
    confirms: parts.confirms && parts.electorContact.open,
    scripts: permissionOf(parts),
    holding: ownLease.holding(now),
    leaving: shutdown.begun,
    reason: reasonOf(parts, now),
    timeLeft: earliest(killAt, fenceAt) - now,
    haste: hasteOf(parts),
    declined,
    // D3: until there is a new master, services must not follow the old one, which is silent.
    follows: supervision.replicas.sealing ? undefined : follows,
    values: subscriber.values,
    inSync: subscriber.inSync,
    environment: {
      state: parts.state(now),
      epoch,
      master,
      members: subscriber.members,
      masterEpoch,
      ...(mayStay && parts.switchover && { isSwitchingOver: true }),
      ...(isResumed && { masterPromotedIn: told?.resumableFrom }),
      ...(told &&
        supervision.replicas.sealing && { lastPromotion: told.resumableFrom ?? told.release + 1 }),
    },
  };
}

/** Returns why the services have to be stopped, or undefined if they may run. */
function stopCauseOf({
  shutdown,
  supervision,
  ownLease,
  proxies,
}: RunnerParts): Orders['stopCause'] {
  if (shutdown.begun || supervision.services.some(({ definition }) => definition.disabled))
    return 'order';
  if (ownLease.heard && ownLease.target === 'stopped')
    return proxies?.restarting ? 'restart' : 'order';
  return supervision.failed ? 'failure' : undefined;
}

/** Returns the reason that scripts get if they take a service down now. */
function reasonOf({ shutdown, supervision, ownLease }: RunnerParts, now: Instant): TakedownReason {
  // This comes first, because other hosts take over after a fixed time, even if a service was killed and has failed.
  if (!ownLease.holding(now) && supervision.promoted) return 'lost-lease';
  if (supervision.failed) return 'failure';
  return shutdown.begun ? 'shutdown' : 'planned';
}

/** Returns how urgent it is that nothing stays promoted. */
function hasteOf({ lostLease, supervision }: RunnerParts): Orders['haste'] {
  if (lostLease.isOverdue) return 'overdue';
  return lostLease.isLosing || supervision.failedDatabase.awaitsFailover ? 'urgent' : 'none';
}

/** Returns which scripts may start now. */
function permissionOf({ lostLease, ownLease, shutdown }: RunnerParts): Orders['scripts'] {
  if (shutdown.detached || lostLease.yieldsToDeadman) return 'none';
  if (shutdown.endsHost) return 'all';
  if (ownLease.record.maintenance.on) return 'demotions';
  // M6: until a leader is heard, this runner cannot know whether maintenance is on. Only a shutdown does not wait for
  // one.
  return ownLease.heard || shutdown.begun ? 'all' : 'demotions';
}
