// The values of `runner.watchdog`, and the times that a watchdog needs.
import type { Duration } from '../base/time.ts';

/** The kernel's own timer, which needs no hardware. */
export const SOFTDOG = 'softdog';

/** Timers take whole seconds, so no device has a shorter timeout. */
export const WATCHDOG_TIMEOUT_MIN: Duration = 1_000;

/** Names a device by its driver's identity, of up to 32 characters. Unlike its number, that survives a reboot. */
const BY_IDENTITY = /^identity:[!-~](?:[ -~]{0,30}[!-~])?$/;

/** Whether a text can name a watchdog. A relative path cannot, so that `off` is not taken for a device. */
export function isWatchdogDevice(written: string): boolean {
  return written === SOFTDOG || BY_IDENTITY.test(written) || /^\/[\w./:@+-]{1,255}$/.test(written);
}

/** Whether a device is named by its number, which depends on the order in which the kernel has loaded its drivers. */
export function isNumbered(device: string): boolean {
  return /^\/dev\/watchdog\d*$/.test(device);
}
