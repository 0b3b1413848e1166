// Tells whether a status has news for koi.
import type { End } from '../facts/move.ts';

/**
 * Returns a fingerprint of the significant parts of a status result. When it changes between calls, the agent asks
 * koi-runner for an early status.
 */
export function statusFingerprintOf({ ending, reports = {} }: End): string {
  const { takeover, checks = [] } = reports;
  return JSON.stringify([
    ending,
    reports.durable,
    reports.position,
    reports.replicas,
    reports.isSetInForce,
    reports.keep,
    reports.pending,
    reports.readReplica,
    reports.progress?.activity,
    takeover && Math.round((takeover.backlog + takeover.promotion) / 1_000),
    checks.map(({ name, result, untried }) => `${name} ${result} ${untried}`),
  ]);
}
