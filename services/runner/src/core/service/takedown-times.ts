// M4, W1: predicts from the measured times of scripts whether a lost lease would reset this host. The demote scripts
// run in the order of their priorities until the kill. A service that consists of more than processes then needs its
// stop script to finish before demoteGrace ends.
import type { Duration } from '@koi/lib/base/time';
import { KILL_SHARE, ORDER_SHARE } from '@koi/lib/config/lost-lease-times';
import type { SlowTakedown } from '@koi/lib/protocol/report';
import type { ScriptEnd } from '../facts/input.ts';
import type { TakedownTimes } from '../facts/record.ts';
import type { Action } from '../facts/service-definition.ts';
import { hasOnlyProcesses } from './only-processes.ts';
import type { Service } from './service.ts';
import { hasUserScripts } from './user-services.ts';

/** A recommended demoteGrace is the needed time multiplied by `RESERVE`, and rounded up to `GRACE_STEP`. */
const RESERVE = 1.2;
const GRACE_STEP: Duration = 500;

/** The share of demoteGrace that the stop script of a killed service can count on. */
const STOP_SHARE = 1 - ORDER_SHARE;

/**
 * Remembers how long a script took to end the promotion of a service. Call it before the result is applied. koi's
 * databases and addresses are left out: they take their time in a switchover, but not after a lost lease.
 */
export function noteTakedown(
  service: Service,
  action: Action,
  took: Duration,
  end: ScriptEnd,
): void {
  if ((action !== 'demote' && action !== 'stop') || !service.promoted) return;
  if (!hasUserScripts(service) || end.kind === 'unknown') return;
  const hasSucceeded = end.kind === 'exited' && end.code === 0;
  const known = service.takedownTimes ?? {};
  // A script that failed or was killed gives only a lower bound. It counts only if it makes the demote look slower.
  if (!hasSucceeded && (action === 'stop' || took <= (known.demote ?? 0))) return;
  service.takedownTimes = { ...known, [action]: Math.round(took) };
}

/** Returns the service that needs the longest demoteGrace, if the present one is too short for it. */
export function slowTakedownOf(
  services: readonly Service[],
  demoteGrace: Duration,
): SlowTakedown | undefined {
  const measured = services.filter(({ takedownTimes, removed }) => takedownTimes && !removed);
  const [slowest] = measured
    .filter((service) => !hasOnlyProcesses(service))
    .map((service) => {
      // Until a stop has been seen to end a promotion, it is assumed to have the same work as the demote.
      const { demote = 0, stop = demote }: TakedownTimes = service.takedownTimes ?? {};
      const demotion = waitOf(service, measured) + demote;
      const needed = Math.round(Math.min(demotion / KILL_SHARE, stop / STOP_SHARE));
      return { service, demotion, needed };
    })
    .toSorted((one, other) => other.needed - one.needed);
  if (slowest === undefined || slowest.needed <= demoteGrace) return undefined;
  const { service, demotion, needed } = slowest;
  const neededGrace = GRACE_STEP * Math.ceil((RESERVE * needed) / GRACE_STEP);
  return { service: service.name, demotion, neededGrace };
}

/** How long the demotion of a service waits for those with higher priorities. Equal ones run at the same time. */
function waitOf({ definition: { priority } }: Service, services: readonly Service[]): Duration {
  if (priority === undefined) return 0;
  const longest = new Map<number, Duration>();
  for (const { definition, takedownTimes } of services) {
    const { priority: level = priority } = definition;
    if (level > priority)
      longest.set(level, Math.max(longest.get(level) ?? 0, takedownTimes?.demote ?? 0));
  }
  return [...longest.values()].reduce((sum, took) => sum + took, 0);
}
