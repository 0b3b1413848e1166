// Chooses a host's watchdog among its devices. Punctual hardware comes before softdog, since it also resets a host
// whose kernel hangs.
import type { Duration } from '@koi/lib/base/time';
import { formatDuration } from '@koi/lib/config/config-duration';
import { isNumbered, SOFTDOG } from '@koi/lib/config/watchdog-device';
import * as v from 'valibot';

/** What softdog calls itself. Its device's number can change with each boot, so it is never chosen by its path. */
const SOFTDOG_IDENTITY = 'Software Watchdog';

/** The answer of `koi-watchdog probe`. */
export const Probe = v.union([
  v.object({ problem: v.string() }),
  v.object({ identity: v.string(), lastingName: v.optional(v.string()), shortest: v.number() }),
]);
export type Probe = v.InferOutput<typeof Probe>;

/** A host's watchdogs. */
export interface Devices {
  readonly paths: readonly string[];
  probe(device: string): Probe;
}

/** The answer of `choose-watchdog`. */
export const Choice = v.object({
  /** Absent: no device is usable. */
  chosen: v.optional(v.object({ device: v.string(), identity: v.string(), shortest: v.number() })),
  /** Whether the person or koi.yaml has named the chosen device. */
  wasNamed: v.optional(v.boolean()),
  /** The devices that were tried before. `shortest`: only if its timeout is the reason. */
  rejected: v.array(
    v.object({ device: v.string(), reason: v.string(), shortest: v.optional(v.number()) }),
  ),
});
export type Choice = v.InferOutput<typeof Choice>;

interface Wish {
  readonly demoteGrace: Duration;
  /** The only device that may be chosen. */
  readonly named?: string | undefined;
  /** The device in koi.yaml, which is tried first. */
  readonly present?: string | undefined;
}

/**
 * Returns the device's name for koi.yaml. A numbered name is replaced, since the number may change at a boot. A
 * symbolic link is kept, because the administrator has chosen it.
 */
export function nameToStore(device: string, lastingName = ''): string {
  return lastingName !== '' && isNumbered(device) ? lastingName : device;
}

/** Probes one device after the other until one is usable, so that softdog is loaded only if it is needed. */
export function chooseWatchdog(devices: Devices, { demoteGrace, named, present }: Wish): Choice {
  const order = named === undefined ? [present ?? [], devices.paths, SOFTDOG].flat() : [named];
  const rejected: Choice['rejected'] = [];
  for (const device of new Set(order)) {
    const found = devices.probe(device);
    if ('problem' in found) {
      rejected.push({ device, reason: found.problem });
      continue;
    }
    const { identity, shortest } = found;
    if (identity === SOFTDOG_IDENTITY && device !== SOFTDOG) {
      if (named)
        rejected.push({
          device,
          reason: 'it is softdog, whose device number can change: use the name softdog instead',
        });
    } else if (shortest > demoteGrace) {
      const grace = `timing.demoteGrace is only ${formatDuration(demoteGrace)}`;
      const reason = `its shortest timeout is ${formatDuration(shortest)}, but ${grace}`;
      rejected.push({ device, reason, shortest });
    } else
      return {
        chosen: { device: nameToStore(device, found.lastingName), identity, shortest },
        wasNamed: device === (named ?? present),
        rejected,
      };
  }
  return { rejected };
}

/** Says which device a host gets and why, to follow the host's name. */
export function describeChoice({ chosen, wasNamed, rejected }: Choice): string {
  const reasons = rejected.map(({ device, reason }) => `${device}: ${reason}`).join('; ');
  if (chosen === undefined) return `has no usable watchdog (${reasons})`;
  const { device, identity, shortest } = chosen;
  const name = device.endsWith(identity) ? device : `${device} (${identity})`;
  if (device !== SOFTDOG)
    return `will use ${name}, which is free and supports a timeout of ${formatDuration(shortest)}`;
  if (wasNamed) return 'will use softdog, as requested';
  const lack = reasons ? `usable device (${reasons})` : 'device that is known to fire on time';
  return `will use softdog, because it has no ${lack}`;
}
